#include "sidecar/base/moment.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/maintenance/peer_repositories.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/cli/peer_options.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/repository.hpp"

namespace hot_backup {
namespace {

struct NoteArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
    std::string text;
    std::optional<Timestamp> when;  // none: now
};

void bind_note(CLI::App& command, NoteArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* id =
        command.add_option("ID", arguments.backup.ids, "A backup ID, an ID prefix or latest.")
            ->expected(1);
    require_backup(command, *id, arguments.backup);
    add_value(command, "--text", "TEXT", arguments.text, "The text of the note.")
        ->required()
        ->check(text_problem);
    add_value(
        command, "--when", "TIME",
        [&arguments](const std::string& text) { arguments.when = parse_time(text, now()); },
        "The time of the note, such as 14:05 or 2026-11-22T07:32:41Z. Default: now.");
    add_this_node(command, arguments.peers);
}

ExitCode note_command(const NoteArguments& arguments, Output& output) {
    const auto repository = open_repository(arguments.repository.path);
    prepare_as_peer(repository, arguments.peers, arguments.backup.ids);
    PeerRepositories peers(repository, arguments.peers, output);
    const auto id = choose_backup_to_change(repository, arguments.backup.id(), arguments.backup,
                                            BackupPurpose::annotate, output);
    const auto when = arguments.when.value_or(now());
    NodeAudit audit(repository.directory(), arguments.peers.node, output);
    append_to_log(repository, id, {when, "note", arguments.text});
    audit.add("note", {{"backup", id}});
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

}  // namespace

void define_note(Commands& commands) {
    commands.add<NoteArguments>({
        .name = "note",
        .description = "Add a note to a backup's log.",
        .examples = "  sudo rabbitmq-hot-backup note latest --text \"copied to tape\"\n",
        .bind = bind_note,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = note_command,
    });
}

}  // namespace hot_backup
