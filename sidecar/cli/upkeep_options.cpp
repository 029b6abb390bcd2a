#include "sidecar/base/quantity.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/moment.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/repository/tags.hpp"

namespace hot_backup {

using namespace std::chrono_literals;

void add_copy(Parser& parser) {
    auto& arguments = parser.arguments;
    auto* copy = parser.add("copy", "Copy backups to another repository, incrementally.",
                            Arguments::Command::copy);
    auto* id = copy->add_option("ID", arguments.backups,
                                "Backups, each as an ID, an ID prefix or latest. Default: all.");
    parser.add_moment(*copy);
    copy->add_option("--to", arguments.copy.to,
                     "The destination repository: a directory or an object storage URL. It is "
                     "initialized if it does not exist.")
        ->type_name("DIR")
        ->required();
    copy->add_flag("--all", arguments.all, "Copy all backups. Default without an ID.")
        ->excludes(id);
    copy->add_flag(
        "--newer", arguments.copy.newer,
        "Copy only backups that were never copied, so that pruned copies are not copied again.");
    copy->add_flag("--annotations-only", arguments.copy.annotations_only,
                   "Only update the protection and tags of existing copies.")
        ->excludes(id)
        ->excludes("--newer");
    copy->add_flag(
        "--existing", arguments.copy.existing,
        "Fail if the destination is not a repository yet, as when its disk is not mounted.");
    auto* key_file = copy->add_option("--to-key-file", arguments.copy.key_file,
                                      "Key file of the destination. Default: the source's key.");
    key_file->type_name("FILE");
    copy->add_flag("--unencrypted", arguments.copy.plain,
                   "Copy an encrypted repository to an unencrypted destination.")
        ->excludes(key_file);
    parser.add_retry_lock(*copy);
    copy->callback([&arguments, id] {
        arguments.command = Arguments::Command::copy;
        arguments.all = id->count() == 0 && !arguments.moment;
    });
}

void add_annotations(Parser& parser) {
    auto* remove = parser.add_several("delete", "Delete backups. Other backups are never affected.",
                                      Arguments::Command::remove);
    remove->add_flag("--force", parser.arguments.force,
                     "Delete a backup even if a running or unfinished restore has pinned it.");
    parser.add_retry_lock(*remove);
    parser
        .add_several("protect", "Protect backups from delete and prune.",
                     Arguments::Command::protect)
        ->add_option("--reason", parser.arguments.reason,
                     "The reason to record with the protection.")
        ->type_name("TEXT")
        ->check(text_problem);
    parser.add_several("unprotect", "Remove the protection of backups.",
                       Arguments::Command::unprotect);
}

CLI::Option* Parser::add_tags(CLI::App& subcommand, const std::string& name,
                              std::vector<std::string>& tags, const std::string& description) {
    return subcommand.add_option(name, tags, description)
        ->type_name("TAG")
        ->delimiter(',')
        ->allow_extra_args(false)
        ->check(tag_problem);
}

void add_tag(Parser& parser) {
    auto& arguments = parser.arguments;
    auto* tag =
        parser.add_several("tag", "Add or remove tags of backups.", Arguments::Command::tag);
    Parser::add_tags(*tag, "--add", arguments.tags, "Add this tag. Can be repeated.");
    Parser::add_tags(*tag, "--remove", arguments.removed_tags, "Remove this tag. Can be repeated.");
}

void add_note(Parser& parser) {
    auto* note = parser.add("note", "Add a note to a backup's log.", Arguments::Command::note);
    auto* id =
        note->add_option("ID", parser.arguments.backups, "A backup ID, an ID prefix or latest.")
            ->expected(1);
    parser.require_backup(*note, *id, Arguments::Command::note);
    note->add_option("--text", parser.arguments.note.text, "The text of the note.")
        ->type_name("TEXT")
        ->required()
        ->check(text_problem);
    note->add_option_function<std::string>(
            "--when",
            [&parser](const std::string& text) {
                parser.arguments.note.when = parse_time(text, now());
            },
            "The time of the note, such as 14:05 or 2026-11-22T07:32:41Z. Default: now.")
        ->type_name("TIME");
}

void add_prune(Parser& parser) {
    auto* prune = parser.add("prune", "Delete backups according to retention rules.",
                             Arguments::Command::prune);
    auto& rules = parser.arguments.prune.rules;
    const auto add_rule = [&](const char* option, unsigned& count, const char* description) {
        prune->add_option(option, count, description)
            ->type_name("N")
            ->check(CLI::Range(1, 1'000'000));
    };
    prune
        ->add_option_function<std::string>(
            "--keep-within",
            [&rules](const std::string& text) { rules.within = parse_duration(text, 0ms).value(); },
            "Keep all backups newer than this duration, such as 90min, 2h, 7d, 4w, 6mo or 1y.")
        ->type_name("TIME")
        ->check(retention_period_problem);
    add_rule("--keep-last", rules.last, "Keep the last N backups.");
    add_rule("--keep-hourly", rules.hourly,
             "Keep the last N hourly backups: the newest of each hour that has one.");
    add_rule("--keep-daily", rules.daily, "Keep the last N daily backups.");
    add_rule("--keep-weekly", rules.weekly,
             "Keep the last N weekly backups. Weeks begin on Monday.");
    add_rule("--keep-monthly", rules.monthly, "Keep the last N monthly backups.");
    add_rule("--keep-yearly", rules.yearly, "Keep the last N yearly backups.");
    Parser::add_tags(*prune, "--keep-tag", rules.tags,
                     "Keep all backups with this tag. Can be repeated.");
    prune
        ->add_option("--source", parser.arguments.source,
                     "Prune only the backups of this node or its cluster. Default: all.")
        ->type_name("NODE");
    prune
        ->add_option("--identity", parser.arguments.prune.identity,
                     "Prune only the backups of this identity, as printed by `show`. Default: each "
                     "identity separately.")
        ->type_name("IDENTITY");
    prune
        ->add_option("--timeline", parser.arguments.prune.timeline,
                     "Prune only the backups of this timeline, as printed by `show`. Default: each "
                     "timeline separately.")
        ->type_name("TIMELINE");
    parser.add_node_state(*prune);
    parser.add_retry_lock(*prune);
    prune->add_flag("-y,--yes", parser.arguments.prune.yes, "Do not ask for confirmation.");
    prune->add_flag("--dry-run", parser.arguments.prune.dry_run,
                    "Show what would be deleted, without deleting anything.");
    prune
        ->add_option_function<std::string>(
            "--time-zone",
            [&parser](const std::string& zone) { set_time_zone(parser.arguments.prune, zone); },
            "Time zone in which days begin: local (default), UTC or a name such as Europe/Berlin.")
        ->type_name("ZONE");
}

}  // namespace hot_backup
