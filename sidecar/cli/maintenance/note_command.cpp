#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/maintenance_arguments.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup {

ExitCode note_command(const NoteArguments& arguments, Output& output) {
    const auto repository = open_repository(arguments.repository.path);
    const auto id =
        choose_backup_to_change(repository, arguments.backup.id(), arguments.backup, output);
    const auto when = arguments.when.value_or(now());
    append_to_log(repository, id, {when, "note", arguments.text});
    output.line("added a note to the log of " + id);
    output.summary({{"backup", id}, {"when", to_text(when)}, {"text", arguments.text}});
    return exit_done;
}

}  // namespace hot_backup
