// Shutdown state: the data that a vhost's classic queues wrote to recovery.dets at a clean
// shutdown. It serves only as evidence, and corrupt parts are ignored.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <map>

namespace hot_backup::classic_salvage {

// Begins a clean.dot that a restore wrote. The node's other files are still those of a crash.
inline constexpr std::string_view restored_shutdown_comment = "% Written by rabbitmq-hot-backup.\n";

// Whether the file is a clean.dot that RabbitMQ wrote. The shared store deletes it when it starts,
// and writes it after the queues stopped.
bool proves_clean_shutdown(DataDirectory& data, const DataFile& file);

struct ShutdownState {
    std::uint64_t persistent_messages = 0;
    // The unacknowledged entries of each index segment, including those of transient messages.
    std::map<std::uint64_t, std::uint64_t> segments;
    bool is_version_2 = false;
};

// The states by queue directory name. Empty unless the vhost was shut down cleanly.
std::map<std::string, ShutdownState> read_shutdown_states(DataDirectory& data,
                                                          const std::string& vhost_directory);

}  // namespace hot_backup::classic_salvage
