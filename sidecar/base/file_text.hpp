// File text: reads a small file whose absence is not an error.
#pragma once

#include <fstream>
#include <sstream>

namespace hot_backup {

// Empty if the file cannot be read.
inline std::string text_of_file(const std::string& path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
}

}  // namespace hot_backup
