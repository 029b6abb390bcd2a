#include "sidecar/base/quantity.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

void add_cluster(Parser& parser, CLI::App& create) {
    auto& cluster = parser.arguments.cluster;
    auto* all = create.add_flag(
        "--cluster", cluster.all_nodes,
        "Back up all nodes of the cluster at one point in time. Default for a cluster member.");
    auto* one = create.add_flag("--this-node", cluster.this_node,
                                "Back up only this node, even if it is a cluster member.");
    one->excludes(all);
    create
        .add_option("--allow-missing", cluster.allow_missing,
                    "Skip these nodes if they are down. Data that only they hold is not backed up.")
        ->type_name("NODE")
        ->delimiter(',')
        ->excludes(one);
}

void add_from_directory(Parser& parser, CLI::App& create) {
    auto& directory = parser.arguments.directory;
    auto* from = create.add_option(
        "--from-directory", directory.directory,
        "Back up a stopped node from its data directory, or from a copy, snapshot or volume that "
        "contains it. The directory is not modified: a sandbox broker boots a copy.");
    from->type_name("DIR");
    for (const char* of_a_running_node :
         {"--node", "--longnames", "--cookie-file", "--max-pause", "--secrets", "--transient",
          "--new-repository", "--cluster", "--this-node", "--allow-missing"}) {
        from->excludes(create.get_option(of_a_running_node));
    }
    create
        .add_option("--rabbitmq-version", directory.rabbitmq_version,
                    "The RabbitMQ version that the node ran. Default: the installed one, if the "
                    "feature flags match.")
        ->type_name("VERSION")
        ->needs(from);
    create
        .add_option("--node-name", directory.node_name,
                    "The name of the node. Default: read from its files.")
        ->type_name("NODE")
        ->needs(from);
    create
        .add_flag(
            "--salvage", directory.salvage,
            "Recover the readable data of a corrupt directory, and report the loss of each queue. "
            "If RabbitMQ cannot boot it, continue as with --no-boot.")
        ->needs(from);
    create
        .add_flag(
            "--no-boot", directory.no_boot,
            "Do not start RabbitMQ. The backup has the queues and their messages but no other "
            "definitions, and is not bootable.")
        ->needs(from);
    for (auto* option : parser.add_sandbox(create)) {
        option->needs(from);
    }
}

}  // namespace

void add_create(Parser& parser) {
    auto* create = parser.add(
        "create", "Back up a running node or cluster, or a stopped node (--from-directory).",
        Arguments::Command::create);
    create
        ->add_option("-n,--node", parser.arguments.node,
                     "The node to back up (environment: RABBITMQ_NODENAME).")
        ->type_name("NODE")
        ->capture_default_str();
    parser.add_connection(*create);
    parser.add_duration(
        *create, "--max-pause", {1ms, 1ms, 10s, "1ms to 10s", "250ms or 1s"},
        [&parser](std::chrono::milliseconds time) { parser.arguments.max_pause = time; },
        "Maximum pause of the node, such as 250ms or 1s. A plain number is milliseconds. Default: "
        "hot_backup.max_pause.");
    parser.add_rate_limit(*create,
                          "Maximum bytes to read per second, such as 50MB or 1GiB. 0 is unlimited. "
                          "Default: hot_backup.rate_limit.");
    create
        ->add_option_function<std::string>(
            "--compression",
            [&parser](const std::string& name) {
                parser.arguments.compression = compression_of(name);
            },
            "Compression of the backup. Default: hot_backup.compression.")
        ->type_name("zstd|none")
        ->check(CLI::IsMember({"zstd", "none"}));
    create->add_flag("--secrets", parser.arguments.secrets,
                     "Also back up the files that the configuration refers to, including private "
                     "keys and password files. Default: hot_backup.secrets.");
    create->add_flag("--transient", parser.arguments.transient,
                     "Also back up the transient messages of durable classic queues (RabbitMQ 3.13 "
                     "or later). Default: hot_backup.transient_messages.");
    parser.add_retry_lock(*create);
    create->add_flag(
        "--new-repository", parser.arguments.new_repository,
        "Initialize a new repository to replace a lost one. Not needed for the first backup.");
    create->add_flag(
        "--full", parser.arguments.full,
        "Read and store all data again, without deduplication against earlier backups.");
    Parser::add_tags(*create, "--tag", parser.arguments.tags,
                     "Add a tag to the backup. Can be repeated.");
    add_cluster(parser, *create);
    add_from_directory(parser, *create);
}

}  // namespace hot_backup
