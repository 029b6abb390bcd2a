// Known files: every name that RabbitMQ gives to a file in the directory of a queue or a store. Any
// other file may hold messages in a newer format, so the readers must not skip it.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"

namespace hot_backup {

enum class DirectoryKind {
    classic_queue,
    shared_store,
    raft_member,
    raft_system,  // without its subdirectories, which belong to the members
    raft_wal,     // `wal_data_dir`, which other programs may use: only numbered files count
    stream,
};

// `path` is relative to the data directory. False outside the directories of queues and stores.
bool is_unknown_queue_file(std::string_view path);

// Throws UnsupportedQueue, which names the first unknown file.
void require_known_files(const DataDirectory& data, std::string_view directory, DirectoryKind kind);

}  // namespace hot_backup
