#include "sidecar/cli/create/create_command.hpp"
#include "sidecar/backup/backup.hpp"
#include "sidecar/backup/delegated_backup.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/create/await_copies.hpp"
#include "sidecar/cli/create/create_cluster_command.hpp"
#include "sidecar/cli/create/create_from_directory.hpp"
#include "sidecar/cli/create/created_backup.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/tags.hpp"

#include <memory>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

void add_cluster(CLI::App& create, CreateArguments& arguments) {
    auto* all = create.add_flag(
        "--cluster", arguments.cluster,
        "Back up all nodes of the cluster at one point in time. Default for a cluster member.");
    auto* one = create.add_flag("--this-node", arguments.this_node,
                                "Back up only this node, even if it is a cluster member.");
    one->excludes(all);
    auto* allowed =
        add_value(create, "--allow-missing", "NODE", arguments.allow_missing,
                  "Skip only these nodes if they are down, and exit with 0. Default: skip any node "
                  "that is down, and exit with 1.")
            ->delimiter(',')
            ->excludes(one);
    create
        .add_flag("--no-allow-missing", arguments.no_allow_missing,
                  "Create no backup of the cluster if a node is down.")
        ->excludes(allowed);
}

void add_transient(CLI::App& create, std::optional<bool>& transient) {
    auto* include = create.add_flag_callback(
        "--transient", [&transient] { transient = true; },
        "Back up the transient messages of durable classic queues (RabbitMQ 3.13 or later). "
        "Default, unless hot_backup.transient_messages is false.");
    create
        .add_flag_callback(
            "--no-transient", [&transient] { transient = false; }, "Omit transient messages.")
        ->excludes(include);
}

void add_from_directory(CLI::App& create, CreateArguments& arguments) {
    auto* from = add_value(
        create, "--from-directory", "DIR", arguments.directory.path,
        "Back up a stopped node from its data directory, or from a copy, snapshot or volume that "
        "contains it. The directory is not modified: a sandbox broker boots a copy.");
    for (const char* of_a_running_node :
         {"--node", "--longnames", "--cookie-file", "--max-pause", "--secrets", "--transient",
          "--no-transient", "--new-repository", "--cluster", "--this-node", "--allow-missing",
          "--no-allow-missing"}) {
        from->excludes(create.get_option(of_a_running_node));
    }
    add_value(create, "--rabbitmq-version", "VERSION", arguments.rabbitmq_version,
              "The RabbitMQ version that the node ran. Default: the installed one, if the "
              "feature flags match.")
        ->needs(from);
    add_value(create, "--node-name", "NODE", arguments.directory.node_name,
              "The name of the node. Default: read from its files.")
        ->needs(from);
    create
        .add_flag(
            "--salvage", arguments.salvage,
            "Recover the readable data of a corrupt directory, and report the loss of each queue. "
            "If RabbitMQ cannot boot it, continue as with --no-boot.")
        ->needs(from);
    create
        .add_flag(
            "--no-boot", arguments.no_boot,
            "Do not start RabbitMQ. The backup has the queues and their messages but no other "
            "definitions, and is not bootable.")
        ->needs(from);
    for (auto* option : add_sandbox(create, arguments.sandbox)) {
        option->needs(from);
    }
}

void bind_create(CLI::App& command, CreateArguments& arguments) {
    add_repository(command, arguments.repository, AllowUnencrypted::omitted);
    add_value(command, "-n,--node", "NODE", arguments.node.name,
              "The node to back up (environment: RABBITMQ_NODENAME).")
        ->capture_default_str();
    add_connection(command, arguments.node.credentials);
    add_duration(
        command, "--max-pause", {1ms, 1ms, 10s, "1ms to 10s", "250ms or 1s"},
        [&arguments](std::chrono::milliseconds time) { arguments.max_pause = time; },
        "Maximum pause of the node, such as 250ms or 1s. A plain number is milliseconds. Default: "
        "hot_backup.max_pause.");
    add_rate_limit(
        command, [&arguments](std::uint64_t rate) { arguments.rate_limit = rate; },
        "Maximum bytes to read per second, such as 50MB or 1GiB. 0 is unlimited. "
        "Default: hot_backup.rate_limit.");
    add_value(
        command, "--compression", "zstd|none",
        [&arguments](const std::string& name) { arguments.compression = compression_of(name); },
        "Compression of the backup. Default: hot_backup.compression.")
        ->check(CLI::IsMember({"zstd", "none"}));
    command.add_flag("--secrets", arguments.secrets,
                     "Also back up the files that the configuration refers to, including private "
                     "keys and password files. Without a key, also keep the Erlang cookie and "
                     "storage credentials. Default: hot_backup.secrets.");
    add_transient(command, arguments.transient);
    add_retry_lock(command, arguments.retry_lock);
    command.add_flag(
        "--new-repository", arguments.new_repository,
        "Initialize a new repository to replace a lost one. Not needed for the first backup.");
    command.add_flag("--unencrypted", arguments.unencrypted,
                     "Allow a new repository without a key in a bucket, or on a share that ignores "
                     "file modes. In a cluster and over TLS, set hot_backup.unencrypted instead.");
    command.add_flag(
        "--full", arguments.full,
        "Read and store all data again, without deduplication against earlier backups.");
    add_tags(command, "--tag", arguments.tags, "Add a tag to the backup. Can be repeated.");
    add_cluster(command, arguments);
    add_from_directory(command, arguments);
}

// The node's own, where none was given. In any other, too, the backup is encrypted where those of
// the node are.
std::string repository_for(const CreateArguments& arguments, const erlang::NodeOptions& node) {
    NodeInquiry inquiry(node);
    const auto chosen = ask_for_repository(inquiry);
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
    NodeInquiry inquiry(node);
    const auto configured = ask_for_repository(inquiry);
    if (configured.key_file.empty()) {
        throw Error(ErrorCode::failed,
                    "a key was given, but " + printable(arguments.node.name) +
                        " writes this backup itself and has no key",
                    "Set hot_backup.encryption.key_file on every node.");
    }
    try {
        open_repository(arguments.repository.given ? arguments.repository.path : configured.path);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
    }
}

BackupRequest request_for(const CreateArguments& arguments, const std::string& repository) {
    return {.repository = repository,
            .max_pause = arguments.max_pause,
            .rate_limit = arguments.rate_limit,
            .compression = arguments.compression,
            .secrets = arguments.secrets,
            .lock_patience = arguments.retry_lock,
            .new_repository = arguments.new_repository,
            .full = arguments.full,
            .tags = arguments.tags,
            .transient = arguments.transient};
}

AllowedMissing allowed_missing(const CreateArguments& arguments) {
    if (arguments.allow_missing.empty() && !arguments.no_allow_missing) {
        return std::nullopt;
    }
    return arguments.allow_missing;
}

ExitCode create_command(const CreateArguments& arguments, Output& output) {
    validate_tags(arguments.tags);
    if (arguments.unencrypted) {
        keys_at_hand().may_create_unencrypted = true;
    }
    // A pipe or a command may wait for a person, which the node's job should not.
    if (const auto& keys = keys_at_hand(); keys.key_file.empty() && keys.password) {
        keys.password();
    }
    if (!arguments.directory.path.empty()) {
        return create_from_directory_command(arguments, output);
    }
    const auto node = node_access(arguments.node.credentials, arguments.node.name);
    Broker broker = connect_to_plugin(node);
    if (broker.identity().members.size() > 1) {
        if (!arguments.this_node) {
            check_given_key(arguments, node);
            // Each node's own program has a working directory of its own.
            const auto place =
                arguments.repository.given ? absolute_directory(arguments.repository.path) : Path();
            return create_cluster_command(node, broker, request_for(arguments, place),
                                          allowed_missing(arguments), output);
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
    const auto request = request_for(arguments, repository);
    auto result = node.tls ? delegate_backup(node, request, listener)
                           : back_up(broker, storage_of(repository), request, listener);
    postpone_interrupts();  // the backup exists, and status 130 would deny that
    if (!node.tls) {
        NodeAudit(repository, arguments.node, output).add("back_up", {{"backup", result.id}});
    }
    const bool is_copied = await_copies(node, result.id, result.warnings);

    print_created(result, repository, !arguments.tags.empty(), OrderedJson::object(), output);
    return is_copied ? exit_done : exit_failed;
}

}  // namespace

void define_create(Commands& commands) {
    commands.add<CreateArguments>({
        .name = "create",
        .description = "Back up a running node or cluster, or a stopped node (--from-directory).",
        .examples =
            "  sudo rabbitmq-hot-backup create\n"
            "  sudo rabbitmq-hot-backup create --repository /mnt/backups --rate-limit 50MB\n",
        .bind = bind_create,
        // It asks the node for the repository itself.
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.setup = RepositorySetup::configure,
                    .cache = CacheUse::occasional,
                    .node = arguments.node};
        },
        .run = create_command,
    });
}

}  // namespace hot_backup
