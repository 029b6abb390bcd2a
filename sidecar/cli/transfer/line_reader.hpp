// Line reader: reads lines as they arrive, while the caller keeps attending to other work.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

namespace hot_backup {

class LineReader {
public:
    // `while_waiting` is called whenever nothing has come for half a second, and whenever some
    // megabytes have; what it throws ends the wait. `path`: empty for standard input. Error failed:
    // it cannot be opened.
    LineReader(const std::string& path, std::function<void()> while_waiting);
    ~LineReader();
    LineReader(const LineReader&) = delete;
    LineReader& operator=(const LineReader&) = delete;

    // Without its line feed, which the last one need not have; nothing at the end. Error failed: it
    // cannot be read. std::length_error: the line is longer than any message.
    std::optional<std::string> next();

private:
    bool read_more();

    int fd_ = 0;
    std::function<void()> while_waiting_;
    std::string buffer_;
    std::size_t begin_ = 0;     // of the next line
    std::size_t searched_ = 0;  // up to here there is no line feed behind that
    bool ended_ = false;
};

}  // namespace hot_backup
