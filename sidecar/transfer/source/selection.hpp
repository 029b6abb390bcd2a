// Which queues of a backup are meant: `--queue V/NAME`, `--vhost V`, `--all`.
#pragma once

#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

struct Selection {
    // VHOST/NAME, each; the default vhost's are //NAME, or NAME alone. Shell patterns (* ? [a-z])
    // choose all that match, a backslash takes their meaning away. A queue whose name is a pattern,
    // to the letter, is chosen alone. What matches nothing is tried as a percent-encoded name.
    std::vector<std::string> queues;
    // Where `queues` are looked for first, also by NAME alone. If none of them is in these vhosts,
    // all queues of these are chosen besides.
    std::vector<std::string> vhosts;
    bool all = false;  // all queues of the backup
};

// A queue that was chosen and cannot be restored.
struct LeftOutQueue {
    QueueName queue;
    std::string reason;
};

enum class QueueHome { backup, node, directory };

struct ChosenQueues {
    std::vector<QueueName> queues;          // by vhost and name
    std::vector<LeftOutQueue> left_out;     // names that definitions JSON cannot hold
    std::vector<std::string> whole_vhosts;  // of the selection's: all of their queues are chosen
};

// All queues that a selection can choose from.
std::set<QueueName> restorable_queues(Snapshot& snapshot);

// Exclusive and non-durable queues are never among them: backups do not bring them back. Error
// usage: a part of the selection matches nothing. `home` is for its words.
ChosenQueues choose_queues(Snapshot& snapshot, const Selection& selection,
                           QueueHome home = QueueHome::backup);
// The same among `queues`.
ChosenQueues choose_queues(const std::set<QueueName>& queues, const Selection& selection,
                           QueueHome home);

// The one queue that this names, as in a Selection. Error usage: none, or several.
QueueName choose_queue(Snapshot& snapshot, const std::string& name, QueueHome home,
                       const std::optional<std::string>& vhost = {});
// The same among `queues`.
QueueName choose_queue(const std::set<QueueName>& queues, const std::string& name, QueueHome home,
                       const std::optional<std::string>& vhost);

}  // namespace hot_backup
