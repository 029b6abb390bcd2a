#include "sidecar/base/quantity.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"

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
    create
        .add_option("--allow-missing", arguments.allow_missing,
                    "Skip these nodes if they are down. Data that only they hold is not backed up.")
        ->type_name("NODE")
        ->delimiter(',')
        ->excludes(one);
}

void add_from_directory(CLI::App& create, CreateArguments& arguments) {
    auto* from = create.add_option(
        "--from-directory", arguments.directory.path,
        "Back up a stopped node from its data directory, or from a copy, snapshot or volume that "
        "contains it. The directory is not modified: a sandbox broker boots a copy.");
    from->type_name("DIR");
    for (const char* of_a_running_node :
         {"--node", "--longnames", "--cookie-file", "--max-pause", "--secrets", "--transient",
          "--new-repository", "--cluster", "--this-node", "--allow-missing"}) {
        from->excludes(create.get_option(of_a_running_node));
    }
    create
        .add_option("--rabbitmq-version", arguments.rabbitmq_version,
                    "The RabbitMQ version that the node ran. Default: the installed one, if the "
                    "feature flags match.")
        ->type_name("VERSION")
        ->needs(from);
    create
        .add_option("--node-name", arguments.directory.node_name,
                    "The name of the node. Default: read from its files.")
        ->type_name("NODE")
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

}  // namespace

void bind_create(CLI::App& command, CreateArguments& arguments) {
    add_repository(command, arguments.repository, AllowUnencrypted::omitted);
    command
        .add_option("-n,--node", arguments.node.name,
                    "The node to back up (environment: RABBITMQ_NODENAME).")
        ->type_name("NODE")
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
    command
        .add_option_function<std::string>(
            "--compression",
            [&arguments](const std::string& name) { arguments.compression = compression_of(name); },
            "Compression of the backup. Default: hot_backup.compression.")
        ->type_name("zstd|none")
        ->check(CLI::IsMember({"zstd", "none"}));
    command.add_flag("--secrets", arguments.secrets,
                     "Also back up the files that the configuration refers to, including private "
                     "keys and password files. Default: hot_backup.secrets.");
    command.add_flag("--transient", arguments.transient,
                     "Also back up the transient messages of durable classic queues (RabbitMQ 3.13 "
                     "or later). Default: hot_backup.transient_messages.");
    add_retry_lock(command, arguments.retry_lock);
    command.add_flag(
        "--new-repository", arguments.new_repository,
        "Initialize a new repository to replace a lost one. Not needed for the first backup.");
    command.add_flag(
        "--full", arguments.full,
        "Read and store all data again, without deduplication against earlier backups.");
    add_tags(command, "--tag", arguments.tags, "Add a tag to the backup. Can be repeated.");
    add_cluster(command, arguments);
    add_from_directory(command, arguments);
}

}  // namespace hot_backup
