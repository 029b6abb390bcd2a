#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/quantity.hpp"

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

void add_cluster(Parser& parser, CLI::App& create) {
    auto& cluster = parser.arguments.cluster;
    auto* all = create.add_flag("--cluster", cluster.all_nodes,
                                "All nodes of the cluster, at one instant. Default where the "
                                "node is a member of one.");
    auto* one = create.add_flag("--this-node", cluster.this_node,
                                "This node only, also where it is a member of a cluster.");
    one->excludes(all);
    create
        .add_option("--allow-missing", cluster.allow_missing,
                    "Nodes that may be left out because they do not run. What only they have "
                    "is not in the backup.")
        ->type_name("NODE")
        ->delimiter(',')
        ->excludes(one);
}

void add_from_directory(Parser& parser, CLI::App& create) {
    auto& directory = parser.arguments.directory;
    auto* from = create.add_option("--from-directory", directory.directory,
                                   "A node that does not run any more, by its data directory, or "
                                   "one around it: a copy, a snapshot, a volume. Nothing in it is "
                                   "changed. It is started from a copy, in a sandbox.");
    from->type_name("DIR");
    for (const char* of_a_running_node :
         {"--node", "--longnames", "--cookie-file", "--max-pause", "--secrets", "--new-repository",
          "--cluster", "--this-node", "--allow-missing"}) {
        from->excludes(create.get_option(of_a_running_node));
    }
    create
        .add_option("--rabbitmq-version", directory.rabbitmq_version,
                    "The version that the node ran. Default: the one installed here, if its "
                    "feature flags fit.")
        ->type_name("VERSION")
        ->needs(from);
    create
        .add_option("--node-name", directory.node_name,
                    "The name that the node had. Default: what its files say.")
        ->type_name("NODE")
        ->needs(from);
    create
        .add_flag("--salvage", directory.salvage,
                  "Recover what a damaged directory still has, and report the loss of each queue. "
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
        "create", "Back up a running node, or one that does not run any more (--from-directory).",
        Arguments::Command::create);
    create
        ->add_option("-n,--node", parser.arguments.node,
                     "The node (environment: RABBITMQ_NODENAME).")
        ->type_name("NODE")
        ->capture_default_str();
    parser.add_connection(*create);
    parser.add_duration(
        *create, "--max-pause", {1ms, 1ms, 10s, "1ms to 10s", "250ms or 1s"},
        [&parser](std::chrono::milliseconds time) { parser.arguments.max_pause = time; },
        "How long the node may be held still, such as 250ms or 1s; without a unit: "
        "milliseconds. Default: as the node is configured.");
    parser.add_rate_limit(*create,
                          "Bytes a second to read at the most, such as 50MB or 1GiB; 0: no limit. "
                          "Default: as the node is configured.");
    create
        ->add_option_function<std::string>(
            "--compression",
            [&parser](const std::string& name) {
                parser.arguments.compression = compression_of(name);
            },
            "How the backup is stored: zstd, or none for as it is. Default: as the node is "
            "configured.")
        ->type_name("zstd|none")
        ->check(CLI::IsMember({"zstd", "none"}));
    create->add_flag("--secrets", parser.arguments.secrets,
                     "Back up all files that the configuration names, keys and files with "
                     "passwords, too. Default: as the node is configured.");
    parser.add_retry_lock(*create);
    create->add_flag("--new-repository", parser.arguments.new_repository,
                     "Begin another repository where the one that the node had is gone for "
                     "good. Its first one needs no such word.");
    create->add_flag("--full", parser.arguments.full,
                     "Read and store everything anew, whatever earlier backups have.");
    add_cluster(parser, *create);
    add_from_directory(parser, *create);
}

}  // namespace hot_backup
