// Findings: the corruption in a stopped node's files, and the resulting loss for each queue.
//
// The effects of an ordinary crash, such as a torn last record, do not count as corruption.
#pragma once

#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct FileDamage {
    std::string path;                     // relative to the data directory
    std::optional<std::uint64_t> offset;  // none: the file is missing, or unusable as a whole
    std::string reason;                   // "checksum mismatch"
    std::string repair;                   // "skipped 212 bytes and read on"
};

struct QueueLoss {
    // The files prove that at least this many messages were in the queue and cannot be read.
    std::uint64_t known = 0;
    // The damaged bytes may have held more of its messages.
    bool possible = false;
    // Acknowledgements may be lost, so consumed messages may be among the recovered ones.
    bool duplicates = false;
};

// A queue as its own files describe it.
struct FoundQueue {
    QueueName name;
    QueueType type = QueueType::classic;
    // No file has its exact name, so `name` is made from that of its directory.
    bool name_is_derived = false;
    QueueLoss loss = {};

    std::optional<std::int64_t> max_priority = {};  // classic
    bool index_version_2 = false;                   // classic
    std::string server = {};                        // quorum: the name of its Ra server, in UTF-8
    std::vector<std::string> members = {};          // quorum: the nodes in its `config`
    std::string stream = {};                        // stream: the name of its directory
};

struct Findings {
    std::vector<FileDamage> damage;
    std::vector<FoundQueue> queues;
    // Users, vhosts, exchanges, bindings, policies or the arguments of queues may be lost.
    bool metadata_loss = false;
};

}  // namespace hot_backup
