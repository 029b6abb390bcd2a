#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/maintenance_arguments.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/tags.hpp"

namespace hot_backup {

ExitCode tag_command(const TagArguments& arguments, Output& output) {
    if (arguments.added.empty() && arguments.removed.empty()) {
        throw Error(ErrorCode::usage, "tag needs --add or --remove",
                    "To see the tags of a backup, use `list` or `show`.");
    }
    const auto repository = open_repository(arguments.repository.path);
    // A mistyped ID changes no backup.
    std::vector<std::string> ids;
    for (const auto& text : arguments.backup.ids) {
        ids.push_back(resolve_whole(
            repository, choose_backup_to_change(repository, text, arguments.backup, output)));
    }
    for (const auto& id : ids) {
        const auto tags = change_tags(repository, id, arguments.added, arguments.removed);
        output.line(id +
                    (tags.empty() ? " has no tags" : " tags: " + printable(joined(tags, ", "))));
        output.summary({{"backup", id}, {"tags", tags}});
    }
    return exit_done;
}

}  // namespace hot_backup
