// Coverage: which messages a backup lacks or may lack, by the queues' own counts.
// docs/internals/format.md, "coverage". statistics/queues has the details of every queue.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct TransientBacklog {
    std::string vhost;
    std::string name;
    std::uint64_t messages = 0;
    bool operator==(const TransientBacklog&) const = default;
};

struct Coverage {
    bool transient_requested = false;      // by --transient or its setting
    std::uint64_t transient_included = 0;  // messages
    std::uint64_t transient_omitted = 0;   // messages
    std::uint64_t transient_omitted_queues = 0;
    std::vector<TransientBacklog> largest_omitted = {};  // at most ten, largest first
    std::uint64_t unflushed_queues = 0;                  // they did not respond in time
    // Hibernating queues on a node that collects no statistics. They may hold transient messages.
    std::uint64_t uncounted_queues = 0;
    // Dead-lettered at most once between the flush and the pause: each may be in neither queue.
    std::uint64_t dead_letters_at_risk = 0;
    bool dead_letters_validated = false;  // the pause has proven that there are none
    std::uint64_t non_durable = 0;        // messages in non-durable or exclusive queues
    std::uint64_t in_transit = 0;         // those of them that are no backlog, such as RPC requests
    // The messages in the backup. Unlike the statistics, this does not lag. None: unknown.
    std::optional<std::uint64_t> included = {};
    // When the export of transient messages began. Those that arrived later may be missing.
    std::optional<Timestamp> transient_read = {};

    // Whether the backup lacks transient messages although they were requested.
    bool omits_requested() const { return transient_requested && transient_omitted_queues > 0; }
    // Whether it omits, or may omit, messages that it was meant to contain.
    bool lacks_messages() const { return omits_requested() || unflushed_queues > 0; }

    void add_omitted(const TransientBacklog& queue);
    // Adds another node of the same cluster backup.
    void add(const Coverage& other);
    bool operator==(const Coverage&) const = default;
};

}  // namespace hot_backup
