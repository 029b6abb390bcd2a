#include "sidecar/cli/restore/first_start.hpp"

#include "erlang_port/tcp.hpp"
#include "sidecar/base/file_text.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/rabbitmq/node_name.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/restore/restore.hpp"
#include "sidecar/standby/wanted_definitions.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A loopback address proves nothing: a clone gets one for the original's host name.
bool is_host_of_this_machine(const std::string& host) try {
    const auto short_name = [](const std::string& name) { return name.substr(0, name.find('.')); };
    const auto is_own_address = [](const std::string& address) {
        return !address.starts_with("127.") && address != "::1" &&
               erlang::is_local_address(address);
    };
    const auto& own = this_process().host;
    return host == own || host == short_name(own) || short_name(host) == own ||
           std::ranges::any_of(erlang::resolve_host(host, host_lookup()), is_own_address);
} catch (const Error&) {
    throw_if_interrupted();
    return false;
}

bool is_in_place(const Summary& backup, const Path& target, const RestoreArguments& arguments) {
    const auto directory = absolute_directory(target);
    std::error_code error;
    const bool is_same_directory = std::filesystem::weakly_canonical(directory, error) ==
                                       std::filesystem::weakly_canonical(backup.data_dir, error) &&
                                   !error;
    const bool is_renamed = !arguments.as_node.empty() && arguments.as_node != backup.node;
    if (!is_same_directory || is_renamed) {
        return false;
    }
    const std::string host(host_of(backup.node));
    if (host != "localhost" && !host.starts_with("127.")) {
        return is_host_of_this_machine(host);
    }
    // Such a name fits any machine, so the node must have run on this one.
    const auto identity = text_of_file(directory.string() + std::string(identity_suffix));
    return !backup.identity.id.empty() && identity.contains(backup.identity.id);
}

bool has_link_plugin(const Summary& backup) {
    return std::ranges::any_of(backup.plugins, [](const PluginVersion& plugin) {
        return plugin.name == "rabbitmq_shovel" || plugin.name.ends_with("_federation");
    });
}

}  // namespace

HeldLinks links_to_hold(const Summary& backup, const Path& target,
                        const RestoreArguments& arguments) {
    if (arguments.hold_links) {
        return *arguments.hold_links ? HeldLinks::all : HeldLinks::none;
    }
    const bool may_be_clone = !arguments.if_lost && !is_in_place(backup, target, arguments);
    return may_be_clone ? HeldLinks::naming_host : HeldLinks::none;
}

PreparedStart prepare_or_warn(const Repository& repository, const Summary& backup,
                              const PendingPreparation& request) {
    const std::string consequence = "the node may lack transient or overdue messages";
    PreparedStart prepared;
    try {
        prepared = prepare_first_start(repository, request);
        for (auto& problem : prepared.problems) {
            problem = consequence + " of " + problem + ". Its `check` says how to restore them";
        }
    } catch (const Error& error) {
        throw_if_interrupted();
        const bool has_transient = backup.coverage && backup.coverage->transient_included > 0;
        if (has_transient || backup.part) {
            prepared.problems.push_back(consequence + ": " + error.what() +
                                        ". See docs/reference/restore-node-rules.md, \"The first "
                                        "start\"");
        }
        if (request.held != HeldLinks::none && has_link_plugin(backup)) {
            throw Error(
                error, "cannot hold the node's shovels and upstreams: " + std::string(error.what()),
                "If the original node is gone, add --no-hold-links.");
        }
    }
    return prepared;
}

std::string start_links_command(const Repository& repository, const std::string& backup,
                                const std::string& node, const RestoreArguments& arguments) {
    auto location = arguments.repository;
    location.path = absolute_directory(repository.directory());
    location.given = true;
    return "rabbitmq-hot-backup restore " + backup +
           " --everything --definitions-only --no-hold-links" + into_options(node) +
           repository_options(location);
}

void print_held_links(const std::vector<DefinitionKey>& links, const std::string& command,
                      OrderedJson& summary, Output& output) {
    if (links.empty()) {
        return;
    }
    std::vector<std::string> names;
    for (const auto& link : links) {
        const auto key = as_exported(link);
        names.push_back(describe(key));
        summary["held_links"].push_back(
            {{"vhost", key.vhost}, {"component", key.qualifier}, {"name", parameter_name(key)}});
    }
    summary["start_links"] = command;
    output.line("");
    output.line("Held, so that the node takes no messages from other brokers: " +
                printable(abridged(names)) +
                ". The plugin removes them before they start, so it must be enabled at the first "
                "start. If the original is gone, start them once the node runs:");
    output.line("");
    output.command(command);
}

void throw_if_held_unasked(const std::vector<DefinitionKey>& links,
                           const RestoreArguments& arguments) {
    if (!links.empty() && !arguments.hold_links) {
        throw Error(ErrorCode::failed,
                    "the node was restored as a clone, with " +
                        plural(links.size(), "shovel or upstream", "shovels and upstreams") +
                        " held",
                    "Start the node, and run the printed command if the original is gone. To "
                    "choose in advance, add --hold-links or --no-hold-links.");
    }
}

}  // namespace hot_backup
