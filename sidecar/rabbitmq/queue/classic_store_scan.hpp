// Shared store scan: lists the messages in the files of a vhost's message store, which has no index
// on disk. After an upgrade, one store has files of both versions.
#pragma once

#include "sidecar/rabbitmq/queue/classic_format.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <functional>

namespace hot_backup {

struct SharedRecord {
    ClassicMessageId id;
    std::uint64_t offset;  // of the term
    std::uint32_t size;
    std::uint32_t trailer;  // the bytes of the record that follow the term
    std::uint64_t end() const { return offset + size + trailer; }
};

// Calls `consume` for each file of the store in `directory`, until it returns false. A message may
// have several copies, which are equal. Throws UnsupportedQueue.
void scan_shared_store(
    DataDirectory& data, const std::string& directory,
    const std::function<bool(const DataFile&, std::span<const SharedRecord>)>& consume);

}  // namespace hot_backup
