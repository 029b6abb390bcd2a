#include "sidecar/cli/create/create_command.hpp"
#include "erlang_port/node_channel.hpp"
#include "sidecar/backup/backup.hpp"
#include "sidecar/backup/delegated_backup.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/create/create_cluster_command.hpp"
#include "sidecar/cli/create/create_from_directory.hpp"
#include "sidecar/cli/create/created_backup.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/tags.hpp"

#include <memory>

namespace hot_backup {
namespace {

// The node's own, where none was given. In any other, too, the backup is encrypted where those of
// the node are.
std::string repository_for(const CreateArguments& arguments, const erlang::NodeOptions& node) {
    const auto answer = ask_for_repository(node);
    const auto chosen = answer ? *answer : choose_configured_repository();
    use_key_of(chosen);
    return arguments.repository.given ? absolute_directory(arguments.repository.path).string()
                                      : chosen.path;
}

// In a cluster and over TLS the node writes the backup, with its own key. A key that was given here
// still has to be the right one, and still means that nothing is written unencrypted.
void check_given_key(const CreateArguments& arguments, const erlang::NodeOptions& node) {
    if (!names_key(arguments.repository.keys)) {
        return;
    }
    const auto configured = ask_for_repository(node);
    if (!configured || configured->key_file.empty()) {
        throw Error(ErrorCode::failed,
                    "a key was given, but " + printable(arguments.node.name) +
                        " writes this backup itself and has no key",
                    "Set hot_backup.encryption.key_file on every node.");
    }
    try {
        open_repository(arguments.repository.given ? arguments.repository.path : configured->path);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
    }
}

}  // namespace

ExitCode create_command(const CreateArguments& arguments, Output& output) {
    validate_tags(arguments.tags);
    // A pipe or a command may wait for a person, which the node's job should not.
    if (const auto& keys = keys_at_hand(); keys.key_file.empty() && keys.password) {
        keys.password();
    }
    if (!arguments.directory.path.empty()) {
        return create_from_directory_command(arguments, output);
    }
    const auto node = node_access(arguments.node.credentials, arguments.node.name);
    Broker broker(std::make_unique<erlang::NodeChannel>(node), throw_if_interrupted);
    if (broker.identity().members.size() > 1) {
        if (!arguments.this_node) {
            check_given_key(arguments, node);
            return create_cluster_command(broker, arguments, output);
        }
    } else if (arguments.cluster || !arguments.allow_missing.empty()) {
        throw Error(ErrorCode::usage,
                    printable(arguments.node.name) + " is not a member of a cluster",
                    "Omit --cluster and --allow-missing.");
    }

    if (node.tls) {
        check_given_key(arguments, node);
    }
    const auto repository = repository_for(arguments, node);
    const ProgressListener listener = [&](std::string_view phase, std::uint64_t done,
                                          std::uint64_t total) {
        output.progress(phase, done, total);
    };
    const BackupRequest request{.repository = repository,
                                .max_pause = arguments.max_pause,
                                .rate_limit = arguments.rate_limit,
                                .compression = arguments.compression,
                                .secrets = arguments.secrets,
                                .lock_patience = arguments.retry_lock,
                                .new_repository = arguments.new_repository,
                                .full = arguments.full,
                                .tags = arguments.tags,
                                .transient = arguments.transient};
    const auto result = node.tls ? delegate_backup(node, request, listener)
                                 : back_up(broker, storage_of(repository), request, listener);

    print_created(result, repository, !arguments.tags.empty(), OrderedJson::object(), output);
    return exit_done;
}

}  // namespace hot_backup
