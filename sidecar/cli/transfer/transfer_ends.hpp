// Transfer endpoints: the live node and the booted backup between which messages are transferred.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/transfer/restore/transfer.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"

#include <string>

namespace hot_backup {

// A session with a running node. Errors as of NodeChannel and Broker; usage: it is a standby.
std::unique_ptr<TransferTarget> connect_to_target(const TargetArguments& target);

// Prints the progress. Errors as of sandbox_options() and BootedBackup.
std::unique_ptr<BootedBackup> boot_backup(const BackupSet& backup, const SandboxArguments& sandbox,
                                          Output& output, const Poll& poll);

// The one queue that VHOST/NAME means. Errors as of choose_queue().
QueueName find_queue(BackupQueues& files, const std::string& name,
                     const std::optional<std::string>& vhost = {});

struct OpenedQueue {
    std::unique_ptr<BackupQueue> from_files;  // null if a booted broker has to read it
    std::string boot_reason = {};
};
// `boot`: --boot was given. Warns of any other reason to boot. Errors name the queue.
OpenedQueue open_from_files(BackupQueues& files, const QueueName& queue, bool boot, Output& output);

}  // namespace hot_backup
