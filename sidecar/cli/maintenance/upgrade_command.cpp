// The `upgrade-repository` command.
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/sharing.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {
namespace {

struct UpgradeArguments {
    RepositoryArguments repository;
    std::chrono::seconds retry_lock{0};
    bool force = false;
};

void bind_upgrade(CLI::App& command, UpgradeArguments& arguments) {
    add_repository(command, arguments.repository);
    command.add_flag("--force", arguments.force,
                     "Upgrade without proof that all nodes support the format.");
    add_retry_lock(command, arguments.retry_lock);
}

// With another ID, the node would take the repository for a replacement.
RepositoryBirth birth_known_to_node(const Path& location) {
    try {
        const auto access = local_node_access({}, default_node());
        const auto id = access ? connect_to_plugin(*access).describe(location).repository_id : "";
        if (!id.empty()) {
            return {.id = id};
        }
    } catch (const Error&) {
        throw_if_interrupted();  // the node may be lost
    }
    return {};
}

ExitCode upgrade_command(const UpgradeArguments& arguments, Output& output) {
    const auto location = absolute_directory(arguments.repository.path);
    if (Repository::recreate_description(storage_of(location), location,
                                         [&] { return birth_known_to_node(location); })) {
        output.paragraph(
            "Recreated repository.json, with format 5. Run `verify --all` to find out whether "
            "other files are missing.");
        output.summary(
            {{"version", sharing_repository_version}, {"upgraded", true}, {"recreated", true}});
        return exit_done;
    }
    const auto repository = open_repository(location);
    const auto before = repository.version();
    if (before == sharing_repository_version) {
        output.line("the repository already has format 5");
    } else if (!arguments.force && !is_ready_for_sharing(repository)) {
        throw Error(ErrorCode::failed,
                    "the newest cluster backup in " + repository.directory().string() +
                        " does not show that several nodes use it, and that all support format 5",
                    "Upgrade the plugin on all nodes and standbys, create or copy a cluster "
                    "backup, and try again. A repository of one node needs no upgrade.");
    } else {
        repository.raise_version(
            *lock_for_writing(repository, "upgrade-repository", arguments.retry_lock, output),
            sharing_repository_version);
        output.paragraph(
            "The repository now has format 5, which version 1.1.0 cannot open. New replicated data "
            "is stored once. Existing data follows within 30 days, or with `rabbitmqctl hot_backup "
            "--full`.");
    }
    output.summary({{"version", sharing_repository_version},
                    {"upgraded", before != sharing_repository_version}});
    return exit_done;
}

}  // namespace

void define_upgrade(Commands& commands) {
    commands.add<UpgradeArguments>({
        .name = "upgrade-repository",
        .description = "Store replicated data once, or recreate a lost repository.json.",
        .examples = "  sudo rabbitmq-hot-backup upgrade-repository\n",
        .bind = bind_upgrade,
        .run = upgrade_command,
    });
}

}  // namespace hot_backup
