// Queue result: what a read or a restore has proven about one queue. Its closing line, its JSON and
// the exit status all come from this value.
#pragma once

#include "sidecar/base/plural.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// A time for which messages may be missing or repeated.
struct ResultGap {
    Timestamp from;
    Timestamp to;
    std::string cause;
};

struct QueueResult {
    enum class Source { backup, backups, message_log, raft_log, undo_log };

    QueueName queue;
    Source source = Source::backup;
    Timestamp from = {};  // the period of the request
    Timestamp to = {};
    std::vector<ResultGap> gaps = {};  // the parts of it that are not proven
    // Messages that this kind of request never includes. They do not change the exit status.
    std::vector<std::string> not_covered = {};

    bool is_complete() const noexcept { return gaps.empty() && not_covered.empty(); }
};

inline std::string omitted_transient(std::uint64_t messages) {
    return plural(messages, "transient message", "transient messages");
}

}  // namespace hot_backup
