#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/maintenance/peer_repositories.hpp"
#include "sidecar/cli/maintenance_arguments.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup {

ExitCode note_command(const NoteArguments& arguments, Output& output) {
    const auto repository = open_repository(arguments.repository.path);
    prepare_as_peer(repository, arguments.peers, arguments.backup.ids);
    PeerRepositories peers(repository, arguments.peers, output);
    const auto id = choose_backup_to_change(repository, arguments.backup.id(), arguments.backup,
                                            BackupChange::harmless, output);
    const auto when = arguments.when.value_or(now());
    append_to_log(repository, id, {when, "note", arguments.text});
    output.line("added a note to the log of " + id);
    OrderedJson summary{{"backup", id}, {"when", to_text(when)}, {"text", arguments.text}};
    // The plugin's notes describe the scheduled run of one node.
    if (!arguments.backup.node_state) {
        peers.annotate(id, {{"note", id, "--when", to_text(when), "--text", arguments.text}},
                       summary);
    }
    // Not a failure: no backup depends on a note, and a retry would add it twice.
    peers.warn_if_failed("the note was not added on all nodes");
    output.summary(std::move(summary));
    return exit_done;
}

}  // namespace hot_backup
