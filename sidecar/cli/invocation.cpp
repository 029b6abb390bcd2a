#include "sidecar/cli/invocation.hpp"

#include "erlang_port/shared_port.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/broker/store_environment.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/recovery_file_option.hpp"
#include "sidecar/repository/encryption/key_ring.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/scratch_cache.hpp"
#include "sidecar/storage/store_address.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Or may have one: nobody can tell when the store does not answer.
bool has_repository(const Path& place) {
    try {
        return storage_of(place).status(place / "repository.json").has_value();
    } catch (const Error&) {
        return true;
    }
}

ExitCode run_in_node_repository(const Invocation& invocation, Output& output) {
    const auto& node = invocation.traits.node;
    const auto chosen = choose_repository(node.credentials, node.name);
    refuse_unknown_scheme(chosen.path);
    invocation.repository->path = chosen.path;
    use_key_of(chosen);
    output.name_repository(chosen.path, chosen.reason);
    try {
        return invocation.run(output);
    } catch (const Error& error) {
        if (has_repository(chosen.path) || (chosen.sure && error.code() != ErrorCode::not_found)) {
            throw;
        }
        throw Error(error, error.what(), chosen.hint);
    }
}

bool key_opens(const std::string& key_file, const std::string& location) try {
    if (key_file.empty()) {
        return false;
    }
    const auto directory = absolute_directory(location);
    open_ring(KeyRing(storage_of(location), directory / "keys"), directory, {key_file, {}, {}});
    return true;
} catch (const Error&) {
    throw_if_interrupted();  // the command itself reports any other problem
    return false;
}

// A repository given by name may be the node's own, or a copy of it. Any other is opened as if the
// node had no key.
void use_node_key_if_it_opens(const std::string& location) {
    const auto configured = configured_repository();
    for (const auto& key_file : {configured.key_file, configured.copy_key_file}) {
        if (key_opens(key_file, location)) {
            keys_at_hand().key_file = key_file;
            return;
        }
    }
}

// The variables of the plugin's own programs. Other commands learn the key from the node.
CopyKey given_copy_key(const RepositoryArguments& repository) {
    const bool is_named_by_user = names_key(repository.keys) && !erlang::is_run_by_plugin();
    return {environment_value(copy_destination_variable).value_or(""),
            environment_value(copy_key_variable).value_or(""),
            is_named_by_user && repository.given ? repository.path : ""};
}

// For a command that need not ask the node for its repository, but may write to its copies.
void adopt_copy_key_of_node(const NodeArguments& node, const std::string& location) {
    const auto configured = configured_repository();
    if (!configured.copy_key_file.empty()) {
        adopt_copy_key(configured.store);
        adopt_settings_of_node(node.credentials, node.name, location);
    }
}

// The node that has started this program, or else those of this machine that the command knows of.
void guard_running_nodes(const NodeArguments& given) {
    if (auto told = parse_node_limits(limits_of_starting_node())) {
        disk_guard().protect(std::move(*told));
        return;
    }
    const auto ask_for_limits = [given](const std::string& node) -> std::optional<NodeLimits> {
        try {
            const auto access = local_node_access(given.credentials, node);
            return access ? NodeInquiry(*access).limits() : std::nullopt;
        } catch (const Error&) {
            return std::nullopt;  // it is down, or this user may not connect
        }
    };
    disk_guard().inquire_by(ask_for_limits, possible_local_brokers);
    disk_guard().name_node(default_node());
    disk_guard().name_node(given.name);
}

ExitCode set_up_and_run(const Invocation& invocation, Output& output) {
    const auto& traits = invocation.traits;
    const auto& repository = *invocation.repository;
    const auto& destination = traits.copy_destination;
    guard_running_nodes(traits.node);
    scratch_cache().configure(traits.scratch, [&output](const auto& text) { output.note(text); });
    if (traits.cache != CacheUse::none) {
        enable_object_cache(traits.cache == CacheUse::routine);
    }
    if (traits.setup >= RepositorySetup::validate) {
        // Once it has been made absolute, a malformed URL looks like a directory.
        refuse_unknown_scheme(repository.path);
        refuse_unknown_scheme(destination);
        std::ranges::for_each(repository.with, refuse_unknown_scheme);
    }
    if (traits.setup >= RepositorySetup::configure) {
        if (is_in_store(destination) && !is_same_location(destination, repository.path)) {
            program_store_config().propose_copy_destination(destination);
        }
        configure_object_storage(repository, destination);
        for (const auto& location : {repository.path, destination}) {
            if (is_in_store(location) && !erlang::is_run_by_plugin()) {
                adopt_settings_of_node(traits.node.credentials, traits.node.name, location);
            }
        }
        if (!destination.empty() && !is_in_store(destination) && !erlang::is_run_by_plugin()) {
            adopt_copy_key_of_node(traits.node, destination);
        }
        if (repository.given) {
            keys_at_hand() = keys_for(repository.path);
        }
    }
    if (traits.setup == RepositorySetup::locate && !repository.given) {
        return run_in_node_repository(invocation, output);
    }
    if (traits.setup == RepositorySetup::locate && !keys_at_hand().is_given()) {
        use_node_key_if_it_opens(repository.path);
    }
    return invocation.run(output);
}

}  // namespace

std::string& limits_of_starting_node() {
    static auto limits = environment_value("HOT_BACKUP_NODE_LIMITS").value_or("");
    return limits;
}

ExitCode run_invocation(const Invocation& invocation, Output& output) {
    auto& repository = *invocation.repository;
    const bool accepts_file = !erlang::is_run_by_plugin() || invocation.traits.follows_repository;
    if (repository.given && invocation.traits.setup != RepositorySetup::none && accepts_file) {
        use_recovery_file(repository);
    }
    output.set_verbosity(invocation.verbosity);
    output.lead_with_verdict(invocation.traits.leads_with_verdict);
    if (repository.given) {
        output.detail("repository " + hide_password(repository.path, repository.path));
    }
    if (invocation.traits.password_in_url) {
        output.warning(
            "other users of this machine can see a password in the URL: use "
            "--amqp-password-file or RABBITMQ_HOT_BACKUP_AMQP_PASSWORD");
    }
    keys_at_hand() = key_source(repository.keys, invocation.json, output);
    copy_key() = given_copy_key(repository);
    const ClusterRepositoriesScope cluster_repositories;
    try {
        const auto code = set_up_and_run(invocation, output);
        if (const auto obstacle = scratch_cache().obstacle(); !obstacle.empty()) {
            output.detail("scratch space was unavailable: " + obstacle);
        }
        return code;
    } catch (const Error& error) {
        if (error.code() != ErrorCode::interrupted) {
            throw_if_interrupted();  // an interrupted call can look like any other failure
        }
        if (!repository.recovery_file.empty()) {
            throw naming_recovery_file(error, repository.recovery_file);
        }
        throw;
    }
}

}  // namespace hot_backup
