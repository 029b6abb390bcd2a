// Text file: reads a file that a user has written.
#pragma once

#include <cstddef>
#include <stdexcept>
#include <string>

namespace hot_backup {

// Has only the reason, such as "it is larger than 65.5 kB". The caller knows how to name the file.
class UnreadableText : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// The text of a file or a pipe, by decode_text_file(). Throws UnreadableText, also if the file has
// more than `largest` bytes.
std::string read_text_file(const std::string& path, std::size_t largest);

}  // namespace hot_backup
