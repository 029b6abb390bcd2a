// Classic queue index: lists the unacknowledged entries of one queue directory.
#pragma once

#include "sidecar/rabbitmq/queue/classic_format.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <functional>

namespace hot_backup {

struct ClassicIndexEntry {
    enum class Store {
        none,    // the message was only in memory, or its .qs file is absent
        index,   // version 1: a term within `file`
        queue,   // version 2: a record of the .qs `file`
        shared,  // the message `id` of the vhost's store, which the index `file` names
    };
    Store store = Store::none;
    const DataFile* file = nullptr;  // valid during the callback
    std::uint64_t offset = 0;
    std::uint32_t size = 0;  // without the header of a record
    ClassicMessageId id = {};
    std::uint64_t sequence = 0;
    bool is_persistent = true;
    std::uint64_t expiry = 0;  // microseconds since 1970; 0: never
};

// Calls `consume`, which may read from `data`, in the order of the sequence numbers. Throws
// UnsupportedQueue, and Error damaged. Transient entries may be left over from before a restart.
void read_classic_index(DataDirectory& data, const std::string& vhost_directory,
                        const std::string& queue_directory,
                        const std::function<void(const ClassicIndexEntry&)>& consume,
                        bool with_transient = false);

}  // namespace hot_backup
