#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/maintenance/peer_repositories.hpp"
#include "sidecar/cli/maintenance_arguments.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/tags.hpp"

namespace hot_backup {
namespace {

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

}  // namespace

ExitCode tag_command(const TagArguments& arguments, Output& output) {
    if (arguments.added.empty() && arguments.removed.empty()) {
        throw Error(ErrorCode::usage, "tag needs --add or --remove",
                    "To see the tags of a backup, use `list` or `show`.");
    }
    const auto repository = open_repository(arguments.repository.path);
    prepare_as_peer(repository, arguments.peers, arguments.backup.ids);
    PeerRepositories peers(repository, arguments.peers, output);
    const auto change =
        arguments.removed.empty() ? BackupChange::harmless : BackupChange::destructive;
    // A mistyped ID changes no backup.
    std::vector<std::string> ids;
    for (const auto& text : arguments.backup.ids) {
        ids.push_back(resolve_whole(
            repository,
            choose_backup_to_change(repository, text, arguments.backup, change, output)));
    }
    for (const auto& id : ids) {
        const auto tags = change_tags(repository, id, arguments.added, arguments.removed);
        output.line(id +
                    (tags.empty() ? " has no tags" : " tags: " + printable(joined(tags, ", "))));
        OrderedJson summary{{"backup", id}, {"tags", tags}};
        peers.annotate(id, peer_tag_command(arguments, id), summary);
        output.summary(std::move(summary));
    }
    peers.warn_if_failed("tags changed here, but not on all nodes");
    return exit_done;
}

}  // namespace hot_backup
