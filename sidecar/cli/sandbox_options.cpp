#include "sidecar/cli/sandbox_options.hpp"

#include "sidecar/rabbitmq/queue/queue_members.hpp"
#include "sidecar/repository/maintenance/bootable.hpp"
#include "sidecar/sandbox/own_files.hpp"

namespace hot_backup {

Path scratch_parent(const SandboxArguments& arguments) {
    return arguments.scratch ? Path(*arguments.scratch) : default_scratch_parent();
}

SandboxOptions sandbox_options(const SandboxArguments& wanted, std::string_view rabbitmq_version) {
    SandboxOptions options;
    options.rabbitmq = find_rabbitmq(wanted.rabbitmq_home, rabbitmq_version);
    throw_unless_bootable(options.rabbitmq, rabbitmq_version, wanted.any_version);
    options.plugins = own_plugins_directory();
    options.preloaded = own_preloaded_library();
    options.scratch_parent = scratch_parent(wanted);
    options.boot_timeout = wanted.boot_timeout;
    return options;
}

SandboxOptions sandbox_options(const SandboxArguments& wanted, const BackupSet& backup) {
    const auto members = backup.nodes.size() + backup.unavailable.size() + backup.missing.size();
    // The metadata store of a minority may be outdated, or may not start.
    if (!backup.unavailable.empty() && !is_majority(backup.nodes.size(), members)) {
        const auto& reason = backup.unavailable.front().reason;
        throw Error(reason,
                    std::string("a boot needs a majority of the nodes, but ") + reason.what(),
                    reason.hint());
    }
    for (const auto& node : backup.nodes) {
        require_bootable(*node.repository, node.backup, node.summary);
    }
    return sandbox_options(wanted, backup.rabbitmq_version);
}

BootCallbacks boot_callbacks(const BackupSet& backup, Output& output) {
    BootCallbacks callbacks;
    callbacks.progress = [&](const std::string& node, std::uint64_t done, std::uint64_t total) {
        output.progress(
            "restore " + backup.id + (backup.of_cluster ? " of " + printable(node) : ""), done,
            total);
    };
    callbacks.restored = [&](const std::vector<RestoredNode>&) {
        output.progress("boot " + backup.id, 0, 0);
    };
    return callbacks;
}

}  // namespace hot_backup
