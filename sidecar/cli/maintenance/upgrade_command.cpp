// The `upgrade-repository` command.
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {
namespace {

struct UpgradeArguments {
    RepositoryArguments repository;
    std::chrono::seconds retry_lock{0};
};

void bind_upgrade(CLI::App& command, UpgradeArguments& arguments) {
    add_repository(command, arguments.repository);
    command.add_flag("--force")->description("Has no effect: an upgrade is never refused.");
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
    NodeAudit audit(location, {}, output);
    if (Repository::recreate_description(storage_of(location), location,
                                         [&] { return birth_known_to_node(location); })) {
        audit.add("upgrade");
        output.paragraph(
            "Recreated repository.json, with format 5. Run `verify --all` to find out whether "
            "other files are missing.");
        output.summary({{"version", repository_version}, {"upgraded", true}, {"recreated", true}});
        return exit_done;
    }
    const auto repository = open_repository(location);
    const bool upgraded = repository.version() != repository_version &&
                          repository.upgrade(*lock_for_writing(repository, "upgrade-repository",
                                                               arguments.retry_lock, output));
    if (upgraded) {
        audit.add("upgrade");
    }
    output.line(upgraded ? "the repository now has format 5"
                         : "the repository already has format 5");
    output.summary({{"version", repository_version}, {"upgraded", upgraded}});
    return exit_done;
}

}  // namespace

void define_upgrade(Commands& commands) {
    commands.add<UpgradeArguments>({
        .name = "upgrade-repository",
        .description = "Recreate a lost repository.json, or upgrade an older one.",
        .examples = "  sudo rabbitmq-hot-backup upgrade-repository\n",
        .bind = bind_upgrade,
        .run = upgrade_command,
    });
}

}  // namespace hot_backup
