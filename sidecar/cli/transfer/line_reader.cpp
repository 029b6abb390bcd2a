#include "sidecar/cli/transfer/line_reader.hpp"

#include "sidecar/base/error.hpp"

#include <utility>

namespace hot_backup {

std::optional<std::string> LineReader::next() {
    constexpr std::size_t longest_line = std::size_t{1} << 30U;
    std::string line;
    while (!ended_) {
        const auto end = rest_.find('\n');
        line += rest_.substr(0, end);
        if (end != std::string_view::npos) {
            rest_.remove_prefix(end + 1);
            return line;
        }
        if (line.size() > longest_line) {
            throw Error(ErrorCode::failed, "a line of standard input is too long");
        }
        rest_ = input_.read();
        ended_ = rest_.empty();
    }
    return line.empty() ? std::nullopt : std::optional(std::move(line));
}

}  // namespace hot_backup
