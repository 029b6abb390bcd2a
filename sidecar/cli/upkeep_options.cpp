#include "sidecar/base/moment.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/time_zone.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/peer_options.hpp"

#include <strings.h>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

void set_time_zone(PruneArguments& prune, const std::string& zone) {
    prune.utc = ::strcasecmp(zone.c_str(), "utc") == 0;
    if (!prune.utc && ::strcasecmp(zone.c_str(), "local") != 0) {
        check_time_zone(zone);
        prune.named_zone = zone;
    }
}

}  // namespace

void bind_copy(CLI::App& command, CopyArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* id = command.add_option("ID", arguments.backup.ids,
                                  "Backups, each as an ID, an ID prefix or latest. Default: all.");
    add_backup_criteria(command, arguments.backup);
    command
        .add_option("--to", arguments.to,
                    "The destination repository: a directory or an object storage URL. It is "
                    "initialized if it does not exist.")
        ->type_name("DIR")
        ->required();
    command.add_flag("--all", arguments.all, "Copy all backups. Default without an ID.")
        ->excludes(id);
    command.add_flag(
        "--newer", arguments.newer,
        "Copy only backups that were never copied, so that pruned copies are not copied again.");
    command
        .add_flag("--annotations-only", arguments.annotations_only,
                  "Only update the protection and tags of existing copies.")
        ->excludes(id)
        ->excludes("--newer");
    command.add_flag(
        "--existing", arguments.existing,
        "Fail if the destination is not a repository yet, as when its disk is not mounted.");
    auto* key_file = command.add_option("--to-key-file", arguments.to_key_file,
                                        "Key file of the destination. Default: the source's key.");
    key_file->type_name("FILE");
    command
        .add_flag("--unencrypted", arguments.plain,
                  "Copy an encrypted repository to an unencrypted destination.")
        ->excludes(key_file);
    add_retry_lock(command, arguments.retry_lock);
    command.callback([&arguments, id] {
        arguments.all = id->count() == 0 && !arguments.backup.moment;
        if (arguments.all && !arguments.backup.tags.empty()) {
            throw Error(ErrorCode::usage, "copy --tag needs latest or --at",
                        "`copy latest --tag TAG` copies the newest backup with the tag.");
        }
    });
}

void bind_delete(CLI::App& command, DeleteArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backups_to_change(command, arguments.backup);
    command.add_flag("--force", arguments.force,
                     "Delete a backup even if a running or unfinished restore has pinned it.");
    command.add_flag("-y,--yes", arguments.yes, "Do not ask for confirmation.");
    add_retry_lock(command, arguments.retry_lock);
    command.add_flag("--dry-run", arguments.dry_run,
                     "Check that the backups can be deleted, without deleting anything.");
    add_all_nodes(command, arguments.peers,
                  "Delete a cluster backup from the repositories of all its nodes. Nothing is "
                  "deleted unless every node can delete it.");
}

void bind_protect(CLI::App& command, ProtectArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backups_to_change(command, arguments.backup);
    command.add_option("--reason", arguments.reason, "The reason to record with the protection.")
        ->type_name("TEXT")
        ->check(text_problem);
    add_this_node(command, arguments.peers);
}

void bind_unprotect(CLI::App& command, UnprotectArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backups_to_change(command, arguments.backup);
    add_this_node(command, arguments.peers);
}

void bind_tag(CLI::App& command, TagArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backups_to_change(command, arguments.backup);
    add_tags(command, "--add", arguments.added, "Add this tag. Can be repeated.");
    add_tags(command, "--remove", arguments.removed, "Remove this tag. Can be repeated.");
    add_this_node(command, arguments.peers);
}

void bind_note(CLI::App& command, NoteArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* id =
        command.add_option("ID", arguments.backup.ids, "A backup ID, an ID prefix or latest.")
            ->expected(1);
    require_backup(command, *id, arguments.backup);
    command.add_option("--text", arguments.text, "The text of the note.")
        ->type_name("TEXT")
        ->required()
        ->check(text_problem);
    command
        .add_option_function<std::string>(
            "--when",
            [&arguments](const std::string& text) { arguments.when = parse_time(text, now()); },
            "The time of the note, such as 14:05 or 2026-11-22T07:32:41Z. Default: now.")
        ->type_name("TIME");
    add_this_node(command, arguments.peers);
}

void bind_prune(CLI::App& command, PruneArguments& arguments) {
    add_repository(command, arguments.repository);
    auto& rules = arguments.rules;
    const auto add_rule = [&](const char* option, unsigned& count, const char* description) {
        command.add_option(option, count, description)
            ->type_name("N")
            ->check(CLI::Range(1, 1'000'000));
    };
    command
        .add_option_function<std::string>(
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
    add_tags(command, "--keep-tag", rules.tags, "Keep all backups with this tag. Can be repeated.");
    command
        .add_option("--source", arguments.source,
                    "Prune only the backups of this node or its cluster. Default: all.")
        ->type_name("NODE");
    command
        .add_option("--identity", arguments.identity,
                    "Prune only the backups of this identity, as printed by `show`. Default: each "
                    "identity separately.")
        ->type_name("IDENTITY");
    command
        .add_option("--timeline", arguments.timeline,
                    "Prune only the backups of this timeline, as printed by `show`. Default: each "
                    "timeline separately.")
        ->type_name("TIMELINE");
    add_node_state(command, arguments.node_state);
    add_retry_lock(command, arguments.retry_lock);
    command.add_flag("-y,--yes", arguments.yes, "Do not ask for confirmation.");
    command.add_flag("--dry-run", arguments.dry_run,
                     "Show what would be deleted, without deleting anything.");
    command
        .add_option_function<std::string>(
            "--time-zone",
            [&arguments](const std::string& zone) { set_time_zone(arguments, zone); },
            "Time zone in which days begin: local (default), UTC or a name such as Europe/Berlin.")
        ->type_name("ZONE");
    auto* configured = command.add_flag(
        "--configured", arguments.configured,
        "Apply the running node's hot_backup.retention to its own backups, as its schedule does.");
    configured->excludes("--keep-within", "--keep-last", "--keep-hourly", "--keep-daily",
                         "--keep-weekly", "--keep-monthly", "--keep-yearly", "--keep-tag",
                         "--source", "--identity", "--timeline", "--time-zone", "--node-state");
    command
        .add_option("-n,--node", arguments.node.name,
                    "With --configured: a node on this machine. Default: the local node.")
        ->type_name("NODE")
        ->needs(configured);
    add_connection(command, arguments.node.credentials);
}

PruneArguments parse_prune_options(const std::vector<std::string>& options) {
    PruneArguments arguments;
    CLI::App command;
    bind_prune(command, arguments);
    try {
        command.parse(std::vector<std::string>(options.rbegin(), options.rend()));
    } catch (const CLI::ParseError& error) {
        throw Error(ErrorCode::failed,
                    std::string("cannot apply the node's retention: ") + error.what(),
                    "Use the same version as the node's plugin. Nothing was deleted.");
    }
    validate_prune(command, arguments);
    return arguments;
}

void validate_prune(const CLI::App&, PruneArguments& arguments) {
    if (arguments.rules == RetentionRules{} && !arguments.configured) {
        throw Error(ErrorCode::usage, "prune needs a rule",
                    "Specify what to keep, such as --keep-daily 7. Nothing was deleted.");
    }
}

void bind_key(CLI::App& command, KeyArguments& arguments) {
    add_repository(command, arguments.repository, AllowUnencrypted::omitted);
    command
        .add_option(
            "ACTION", arguments.action,
            "generate: print a new key, or write it to --key-file, without a repository; "
            "create: initialize an encrypted repository; add, list, remove: manage its keys; "
            "rotate: use a new master key for new data; export: print a key for a paper copy.")
        ->required()
        ->check(CLI::IsMember({"generate", "create", "add", "list", "remove", "rotate", "export"}));
    command.add_option("KEY", arguments.name,
                       "remove: the name of the key, as shown by `key list`.");
    auto* new_key_file =
        command.add_option("--new-key-file", arguments.new_key_file,
                           "add: the new key file. It is created if it does not exist.");
    new_key_file->type_name("FILE");
    command
        .add_option("--new-password-file", arguments.new_password_file,
                    "add: a file with the new password on its first line. Without either option, "
                    "you are prompted for a password.")
        ->type_name("FILE")
        ->excludes(new_key_file);
    add_retry_lock(command, arguments.retry_lock);
    command.callback([&arguments] {
        if ((arguments.action == "remove") == arguments.name.empty()) {
            throw CLI::RequiredError(arguments.name.empty() ? "KEY" : "no KEY");
        }
        // Only an option names the file to generate: the environment's is a key that is in use.
        if (arguments.action == "generate" && arguments.new_key_file.empty()) {
            arguments.new_key_file = arguments.repository.keys.key_file;
        }
    });
}

}  // namespace hot_backup
