#include "sidecar/cli/transfer/line_reader.hpp"

#include "sidecar/base/error.hpp"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <stdexcept>
#include <system_error>
#include <utility>

namespace hot_backup {
namespace {

constexpr int wait_ms = 500;
constexpr std::size_t portion = std::size_t{1} << 20U;
// A body has half of it at the most, before it is encoded.
constexpr std::size_t longest_line = std::size_t{1} << 30U;

[[noreturn]] void fail_to(const std::string& action) {
    throw Error(ErrorCode::failed,
                "cannot " + action + ": " + std::system_category().message(errno),
                "Name a file with messages, or send them to standard input.");
}

}  // namespace

LineReader::LineReader(const std::string& path, std::function<void()> while_waiting)
    : while_waiting_(std::move(while_waiting)) {
    fd_ = path.empty() ? ::dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd_ < 0) {
        fail_to("open " + (path.empty() ? "standard input" : path));
    }
}

LineReader::~LineReader() {
    ::close(fd_);
}

std::optional<std::string> LineReader::next() {
    for (;;) {
        const auto end = buffer_.find('\n', searched_);
        if (end != std::string::npos) {
            auto line = buffer_.substr(begin_, end - begin_);
            begin_ = searched_ = end + 1;
            return line;
        }
        searched_ = buffer_.size();
        if (ended_) {
            return begin_ == buffer_.size()
                       ? std::nullopt
                       : std::optional(buffer_.substr(std::exchange(begin_, buffer_.size())));
        }
        if (!read_more()) {
            ended_ = true;
        }
    }
}

bool LineReader::read_more() {
    buffer_.erase(0, begin_);
    searched_ -= std::exchange(begin_, 0);
    if (buffer_.size() > longest_line) {
        throw std::length_error("longer than any message");
    }
    pollfd input{fd_, POLLIN, 0};
    while (::poll(&input, 1, wait_ms) <= 0) {
        while_waiting_();
    }
    const auto size = buffer_.size();
    buffer_.resize(size + portion);
    const auto got = ::read(fd_, buffer_.data() + size, portion);
    buffer_.resize(size + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (got < 0 && errno != EINTR) {
        fail_to("read the messages");
    }
    return got != 0;
}

}  // namespace hot_backup
