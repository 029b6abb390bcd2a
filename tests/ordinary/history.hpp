// What has happened to the broker and its queues, for the report of a failure. Not thread-safe.
#pragma once

#include <string>
#include <vector>

namespace ordinary {

class History {
public:
    // Without a queue, the step concerns all of them.
    void add(const std::string& step, const std::string& queue = {});
    void clear() { entries_.clear(); }

    // One line for each step, with its time in UTC.
    std::string of(const std::string& queue) const;

private:
    struct Entry {
        std::string queue;
        std::string line;
    };

    std::vector<Entry> entries_;
};

}  // namespace ordinary
