// Body directory: stores each message body in its own file. `messages --body-dir` writes it, and
// `import --body-dir` reads it.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

class BodyDirectory {
public:
    explicit BodyDirectory(Path path) : path_(std::move(path)) {}

    // Creates the directory if it is missing. Error failed: it already contains files.
    void make() const;
    // Creates a file that only its owner can read.
    void write(const std::string& name, std::string_view body) const;
    // Error failed: the file does not exist, or `name` is not a plain file name.
    std::string read(const std::string& name) const;

private:
    Path path_;
};

}  // namespace hot_backup
