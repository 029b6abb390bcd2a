#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/maintenance/peer_repositories.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/cli/peer_options.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/tags.hpp"

namespace hot_backup {
namespace {

struct TagArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
    std::vector<std::string> added;
    std::vector<std::string> removed;
};

void bind_tag(CLI::App& command, TagArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backups_to_change(command, arguments.backup);
    add_tags(command, "--add", arguments.added, "Add this tag. Can be repeated.");
    add_tags(command, "--remove", arguments.removed, "Remove this tag. Can be repeated.");
    add_this_node(command, arguments.peers);
}

PeerCommand peer_tag_command(const TagArguments& arguments, const std::string& id) {
    PeerCommand command{{"tag", id}};
    for (const auto& tag : arguments.added) {
        command.arguments.push_back("--add=" + tag);
    }
    for (const auto& tag : arguments.removed) {
        command.arguments.push_back("--remove=" + tag);
    }
    return command;
}

ExitCode tag_command(const TagArguments& arguments, Output& output) {
    if (arguments.added.empty() && arguments.removed.empty()) {
        throw Error(ErrorCode::usage, "tag needs --add or --remove",
                    "To see the tags of a backup, use `list` or `show`.");
    }
    const auto repository = open_repository(arguments.repository.path);
    prepare_as_peer(repository, arguments.peers, arguments.backup.ids);
    PeerRepositories peers(repository, arguments.peers, output);
    const auto change = arguments.removed.empty() ? BackupPurpose::annotate : BackupPurpose::remove;
    // A mistyped ID changes no backup.
    std::vector<std::string> ids;
    for (const auto& text : arguments.backup.ids) {
        ids.push_back(resolve_whole(
            repository,
            choose_backup_to_change(repository, text, arguments.backup, change, output)));
    }
    NodeAudit audit(repository.directory(), arguments.peers.node, output);
    for (const auto& id : ids) {
        const auto tags = change_tags(repository, id, arguments.added, arguments.removed);
        audit.add("tag", {{"backup", id}, {"tags", tags.empty() ? "none" : joined(tags, " ")}});
        output.line(id +
                    (tags.empty() ? " has no tags" : " tags: " + printable(joined(tags, ", "))));
        OrderedJson summary{{"backup", id}, {"tags", tags}};
        peers.annotate(id, peer_tag_command(arguments, id), summary);
        output.summary(std::move(summary));
    }
    peers.warn_if_failed("tags changed here, but not on all nodes");
    return exit_done;
}

}  // namespace

void define_tag(Commands& commands) {
    commands.add<TagArguments>({
        .name = "tag",
        .description = "Add or remove tags of backups.",
        .examples = "  sudo rabbitmq-hot-backup tag latest --add before-upgrade\n",
        .bind = bind_tag,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = tag_command,
    });
}

}  // namespace hot_backup
