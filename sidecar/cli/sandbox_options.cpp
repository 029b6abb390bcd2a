#include "sidecar/cli/sandbox_options.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/rabbitmq/queue/queue_members.hpp"
#include "sidecar/repository/maintenance/bootable.hpp"
#include "sidecar/sandbox/own_files.hpp"

#include <set>

namespace hot_backup {
namespace {

// Nothing when it does not run on this machine, or this user may not talk to it.
std::optional<NodeLimits> ask_for_limits(const NodeCredentials& credentials,
                                         const std::string& node) {
    try {
        if (const auto access = local_node_access(credentials, node)) {
            return parse_node_limits(ask_for_node_limits(*access));
        }
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
    }
    return std::nullopt;
}

// Of the node that has started this program. Else of `nodes` and those that the command names, as
// far as they run here.
std::vector<NodeLimits> limits_of_running_nodes(const NodeArguments& live_node,
                                                std::set<std::string> nodes) {
    if (const auto told =
            parse_node_limits(environment_value("HOT_BACKUP_NODE_LIMITS").value_or(""))) {
        return {*told};
    }
    nodes.insert({default_node(), live_node.name});
    nodes.erase("");
    std::vector<NodeLimits> limits;
    for (const auto& node : nodes) {
        if (auto answer = ask_for_limits(live_node.credentials, node)) {
            limits.push_back(std::move(*answer));
        }
    }
    return limits;
}

}  // namespace

Path scratch_parent(const SandboxArguments& arguments) {
    return arguments.scratch ? Path(*arguments.scratch) : default_scratch_parent();
}

SandboxOptions sandbox_options(const SandboxArguments& wanted, std::string_view rabbitmq_version,
                               std::set<std::string> nodes, const NodeArguments& live_node) {
    SandboxOptions options;
    options.rabbitmq = find_rabbitmq(wanted.rabbitmq_home, rabbitmq_version);
    throw_unless_bootable(options.rabbitmq, rabbitmq_version, wanted.any_version);
    options.plugins = own_plugins_directory();
    options.preloaded = own_preloaded_library();
    options.scratch_parent = scratch_parent(wanted);
    options.boot_timeout = wanted.boot_timeout;
    options.running_nodes = limits_of_running_nodes(live_node, std::move(nodes));
    return options;
}

SandboxOptions sandbox_options(const SandboxArguments& wanted, const BackupSet& backup,
                               const NodeArguments& live_node) {
    const auto members = backup.nodes.size() + backup.unavailable.size() + backup.missing.size();
    // The metadata store of a minority may be outdated, or may not start.
    if (!backup.unavailable.empty() && !is_majority(backup.nodes.size(), members)) {
        const auto& reason = backup.unavailable.front().reason;
        throw Error(reason.code(),
                    std::string("a boot needs a majority of the nodes, but ") + reason.what(),
                    reason.hint());
    }
    std::set<std::string> nodes;
    for (const auto& node : backup.nodes) {
        require_bootable(*node.repository, node.backup, node.summary);
        nodes.insert(node.summary.node);
    }
    return sandbox_options(wanted, backup.rabbitmq_version, std::move(nodes), live_node);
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
