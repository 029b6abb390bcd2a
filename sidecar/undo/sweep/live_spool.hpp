// Live spool: the undo spool of a running node. Only a sweep changes it, besides the plugin.
#pragma once

#include "sidecar/contents/node/live_directory.hpp"
#include "sidecar/undo/log/undo_spool.hpp"

namespace hot_backup {

// The complete files at one time. They stay readable while a sweep replaces them.
class LiveSpool {
public:
    // Error failed: the directory is missing or unreadable.
    LiveSpool(const std::string& directory, Timestamp started);

    const UndoSpool& contents() const { return spool_.value(); }

private:
    std::optional<LiveDirectory> files_;
    std::optional<UndoSpool> spool_;
};

// A file that replaces another one atomically. A directory has one at a time, so one that a killed
// sweep has left is overwritten by the next.
class SpoolReplacement {
public:
    explicit SpoolReplacement(const std::string& directory);

    void append(std::string_view bytes);
    std::uint64_t size() const noexcept { return written_ + buffer_.size(); }
    void commit(std::string_view name);

private:
    void flush();

    std::filesystem::path temporary_;
    Descriptor file_;
    std::string buffer_;
    std::uint64_t written_ = 0;
};

void replace_spool_file(const std::string& directory, std::string_view name,
                        std::string_view bytes);
// Sorted. None if there is no such directory.
std::vector<std::string> names_in_directory(const std::string& directory);

}  // namespace hot_backup
