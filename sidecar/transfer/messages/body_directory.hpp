// Bodies of messages as files of a directory, one each: what `messages --body-dir` makes and
// `import --body-dir` reads.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

class BodyDirectory {
public:
    explicit BodyDirectory(Path path) : path_(std::move(path)) {}

    // Makes the directory where it is missing. Error failed: there are files in it already.
    void make() const;
    // A new file, which only its owner may read.
    void write(const std::string& name, std::string_view body) const;
    // Error failed: there is none, or the name leads elsewhere.
    std::string read(const std::string& name) const;

private:
    Path path_;
};

}  // namespace hot_backup
