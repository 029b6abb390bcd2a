// Lasting bindings: proves from the metadata of two backups whether a binding was deleted that an
// undo could restore.
//
// The counts of a summary cannot tell. They include the bindings of exclusive queues, which come
// and go with RPC and MQTT clients, and those of queues in `undo_log.exclude`.
#pragma once

#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/repository/repository.hpp"

#include <functional>
#include <map>
#include <set>

namespace hot_backup {

// The bindings between durable exchanges and lasting queues, as hashes.
struct LastingBindings {
    std::map<QueueName, std::set<std::size_t>> of_queues;  // has every lasting queue
    std::set<std::size_t> of_exchanges;
};

// Nothing if a record cannot be interpreted.
std::optional<LastingBindings> lasting_bindings(Snapshot& snapshot);

// The bindings of a deleted queue do not count: the undo log knows whether its deletion does.
bool has_lost_bindings(const LastingBindings& earlier, const LastingBindings& later,
                       const std::string& exclusion);

// Compares stored backups. Going from the newest to the oldest reads each of them once.
class BindingComparison {
public:
    using Manifests = std::vector<std::string>;  // of a backup, or of its parts in the repository
    using ReadExclusion = std::function<std::string(const std::string& manifest)>;

    BindingComparison(const Repository& repository, ReadExclusion read_exclusion)
        : repository_(repository), read_exclusion_(std::move(read_exclusion)) {}

    // Nothing if either backup's metadata cannot be read.
    std::optional<bool> has_lost(const Manifests& earlier, const Manifests& later);

private:
    std::optional<LastingBindings> read(const Manifests& manifests) const;

    const Repository& repository_;
    ReadExclusion read_exclusion_;
    Manifests last_read_;
    std::optional<LastingBindings> last_bindings_;
};

}  // namespace hot_backup
