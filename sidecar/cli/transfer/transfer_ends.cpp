#include "sidecar/cli/transfer/transfer_ends.hpp"

#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/standby/standby_operations.hpp"
#include "sidecar/transfer/amqp/amqp_target.hpp"
#include "sidecar/transfer/target/plugin_target.hpp"

#include <memory>

namespace hot_backup {

std::unique_ptr<TransferTarget> connect_to_target(const TargetArguments& target) {
    if (target.amqp) {
        return make_amqp_target(*target.amqp, throw_if_interrupted);
    }
    auto node = std::make_unique<PluginTarget>(
        std::make_unique<erlang::NodeChannel>(node_access(target.credentials, target.node().name)),
        throw_if_interrupted);
    if (const auto standby = find_active_standby(*node->plugin()); standby && standby->state) {
        throw Error(
            ErrorCode::usage,
            node->identity().node + " is a standby, whose follower would remove the messages again",
            "Restore into the primary, or promote the standby first.");
    }
    return node;
}

std::unique_ptr<BootedBackup> boot_backup(const BackupSet& backup, const SandboxArguments& sandbox,
                                          Output& output, const Poll& poll) {
    auto callbacks = boot_callbacks(backup, output);
    callbacks.interrupt = poll;
    return std::make_unique<BootedBackup>(backup, sandbox_options(sandbox, backup), callbacks);
}

QueueName find_queue(BackupQueues& files, const std::string& name,
                     const std::optional<std::string>& vhost) {
    auto snapshot = files.metadata();
    return choose_queue(snapshot, name, QueueHome::backup, vhost);
}

OpenedQueue open_from_files(BackupQueues& files, const QueueName& queue, bool boot,
                            Output& output) {
    if (boot && !files.lacks_part(queue)) {
        return {nullptr, "--boot was given"};
    }
    try {
        auto opened = files.open(queue);
        print_incomplete(queue, opened->counts(), output);
        return {std::move(opened)};
    } catch (const UnsupportedQueue& unsupported) {
        print_fallback(queue, unsupported.what(), output);
        return {nullptr, unsupported.what()};
    } catch (const Error& error) {
        throw Error(error, describe(queue) + " of the backup cannot be read: " + error.what(),
                    error.hint());
    }
}

}  // namespace hot_backup
