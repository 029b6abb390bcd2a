#include "sidecar/base/text_file.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/base/unicode.hpp"

#include <array>
#include <cerrno>
#include <fstream>
#include <system_error>

namespace hot_backup {

std::string read_text_file(const std::string& path, std::size_t largest) {
    // A pipe has no size.
    std::ifstream file(path, std::ios::binary);
    std::string bytes;
    for (std::array<char, 65536> buffer{}; file && bytes.size() <= largest;) {
        file.read(buffer.data(), std::ssize(buffer));
        bytes.append(buffer.data(), static_cast<std::size_t>(file.gcount()));
    }
    if (bytes.size() > largest) {
        throw UnreadableText("it is larger than " + format_bytes(largest));
    }
    if (!file.eof()) {
        throw UnreadableText(std::generic_category().message(errno));
    }
    return decode_text_file(bytes);
}

}  // namespace hot_backup
