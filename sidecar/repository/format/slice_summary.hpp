// Slice summary: what a manifest says about its slice of the message log, so that retention and
// monitoring need not read the slice. docs/internals/format.md, "message_log".
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// A period in which messages may have entered a queue without being logged.
struct LogGap {
    std::string node;
    std::string vhost;
    std::string queue;  // empty: any classic queue of the node
    Timestamp from;
    Timestamp to;
    std::string cause;
    std::vector<std::string> other_members = {};  // of a quorum queue; they may have the messages
    bool operator==(const LogGap&) const = default;
};

struct SliceSummary {
    static constexpr std::size_t max_listed_gaps = 50;

    std::string pattern;
    std::chrono::seconds keep{0};
    // The start of the slice: the timestamp of the previous slice's backup, or the start of the
    // log. The slice ends at the timestamp of its own backup.
    Timestamp from;
    std::uint64_t queues = 0;
    std::uint64_t bytes = 0;    // before compression
    bool has_restores = false;  // messages were restored or imported meanwhile
    std::vector<LogGap> gaps = {};
    std::uint64_t unlisted_gaps = 0;

    void add_gap(LogGap gap);
    bool operator==(const SliceSummary&) const = default;
};

}  // namespace hot_backup
