#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/quantity.hpp"

namespace hot_backup {

using namespace std::chrono_literals;

void add_copy(Parser& parser) {
    auto& arguments = parser.arguments;
    auto* copy = parser.add("copy", "Copy backups into another repository: those that it lacks.",
                            Arguments::Command::copy);
    auto* id = copy->add_option("ID", arguments.backups,
                                "Backups: each by its ID, its start, or latest. Default: all.");
    parser.add_moment(*copy);
    copy->add_option("--to", arguments.copy.to,
                     "Directory of the other repository. It is begun there if there is none.")
        ->type_name("DIR")
        ->required();
    copy->add_flag("--all", arguments.all, "All backups, as without an ID.")->excludes(id);
    copy->add_flag("--newer", arguments.copy.newer,
                   "Only those that are newer than the last one that is there: what was deleted "
                   "there does not come back.");
    copy->add_flag("--existing", arguments.copy.existing,
                   "Begin no repository: an empty directory may be a disk that is not mounted.");
    auto* key_file = copy->add_option("--to-key-file", arguments.copy.key_file,
                                      "A key of the other repository. Default: as of this one.");
    key_file->type_name("FILE");
    copy->add_flag("--unencrypted", arguments.copy.plain,
                   "The other repository is not encrypted, although this one is.")
        ->excludes(key_file);
    parser.add_retry_lock(*copy);
    copy->callback([&arguments, id] {
        arguments.command = Arguments::Command::copy;
        arguments.all = id->count() == 0 && !arguments.moment;
    });
}

void add_annotations(Parser& parser) {
    parser.add_retry_lock(*parser.add_several(
        "delete", "Delete backups. Never damages another one.", Arguments::Command::remove));
    parser
        .add_several("protect", "Keep backups from being deleted and pruned.",
                     Arguments::Command::protect)
        ->add_option("--reason", parser.arguments.reason, "Why, for those who ask later.")
        ->type_name("TEXT")
        ->check(text_problem);
    parser.add_several("unprotect", "Take the protection of backups away.",
                       Arguments::Command::unprotect);
}

void add_note(Parser& parser) {
    auto* note =
        parser.add("note", "Write a note into the log of a backup.", Arguments::Command::note);
    auto* id = note->add_option("ID", parser.arguments.backups,
                                "A backup, the start of its ID, or latest.")
                   ->expected(1);
    parser.require_backup(*note, *id, Arguments::Command::note);
    note->add_option("--text", parser.arguments.note.text, "What shall be remembered.")
        ->type_name("TEXT")
        ->required()
        ->check(text_problem);
    note->add_option_function<std::string>(
            "--when",
            [&parser](const std::string& text) {
                parser.arguments.note.when = parse_timestamp(text);
            },
            "When it happened, as 2026-11-22T07:32:41Z. Default: now.")
        ->type_name("TIME")
        ->check(time_problem);
}

void add_prune(Parser& parser) {
    auto* prune =
        parser.add("prune", "Delete the backups that no rule keeps.", Arguments::Command::prune);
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
            "Keep every backup that is younger, such as 90min, 2h, 7d, 4w, 6mo or 1y.")
        ->type_name("TIME")
        ->check(retention_period_problem);
    add_rule("--keep-last", rules.last, "Keep the last N backups.");
    add_rule("--keep-hourly", rules.hourly,
             "Keep the last backup of each of the last N hours that have one.");
    add_rule("--keep-daily", rules.daily, "The same of days.");
    add_rule("--keep-weekly", rules.weekly, "The same of weeks, which begin on Monday.");
    add_rule("--keep-monthly", rules.monthly, "The same of months.");
    add_rule("--keep-yearly", rules.yearly, "The same of years.");
    prune
        ->add_option("--source", parser.arguments.source,
                     "Only backups of this node, or of its cluster. Default: of all.")
        ->type_name("NODE");
    prune
        ->add_option("--identity", parser.arguments.prune.identity,
                     "Only backups of this identity, as `show` prints it. Default: of each, "
                     "separately.")
        ->type_name("IDENTITY");
    parser.add_retry_lock(*prune);
    prune->add_flag("-y,--yes", parser.arguments.prune.yes, "Do not ask on a terminal.");
    prune->add_flag("--dry-run", parser.arguments.prune.dry_run,
                    "Say what would be deleted, and delete nothing.");
    prune
        ->add_option_function<std::string>(
            "--time-zone",
            [&parser](const std::string& zone) { parser.arguments.prune.utc = zone == "utc"; },
            "Where days begin: local (the default) or utc.")
        ->type_name("ZONE")
        ->check(CLI::IsMember({"local", "utc"}));
}

}  // namespace hot_backup
