// The command table: one entry per command, in the order of the help.
#pragma once

#include "erlang_port/stdio_channel.hpp"
#include "sidecar/backup/port_program.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/completion/completion.hpp"
#include "sidecar/cli/completion/completion_names.hpp"
#include "sidecar/cli/invocation.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/parsing/help_text.hpp"
#include "sidecar/cli/peer_options.hpp"
#include "sidecar/cli/plugin_requests.hpp"
#include "sidecar/repository/open.hpp"

#include <tuple>

namespace hot_backup {

// The functions are called in this order. All but `bind` and `run` are optional.
template <class Options>
struct CommandEntry {
    const char* name = "";
    const char* description = "";  // empty: hidden, because only programs run the command
    const char* examples = "";
    void (*bind)(CLI::App&, Options&) = nullptr;
    void (*validate)(const CLI::App&, Options&) = nullptr;
    CommandTraits (*traits)(const Options&) = nullptr;
    void (*prepare)(Options&, Output&) = nullptr;  // once the repository is known
    ExitCode (*run)(const Options&, Output&) = nullptr;
};

// A command that describes the program itself, and so needs no setup.
struct TextCommandEntry {
    const char* name;
    const char* description;
    const char* examples;
    void (*bind)(CLI::App&);
    std::string (*text)(const CLI::App&, const CommandTree&);
};

struct NoArguments {};

// A hidden command that takes its input from the plugin.
template <ExitCode (*Run)(Output&)>
constexpr CommandEntry<NoArguments> plugin_request(const char* name) {
    return {
        .name = name,
        .bind = [](CLI::App& command, NoArguments&) { add_json(command, ""); },
        .traits = [](const NoArguments&) -> CommandTraits {
            return {.setup = RepositorySetup::none};
        },
        .run = [](const NoArguments&, Output& output) { return Run(output); },
    };
}

template <class Options>
void validate_backup_choice(const CLI::App&, Options& arguments) {
    check_backup_choice(arguments.backup);
}

// Converts --at and --tag to an ID. Commands with --source choose among its backups instead.
template <class Options>
void resolve_criteria(Options& arguments, Output& output) {
    if (arguments.backup.has_criteria()) {
        arguments.backup.ids.front() = choose_by_criteria(
            open_repository(arguments.repository.path), arguments.backup, output);
    }
}

// The same for a command that also reads the repositories of the other nodes.
template <class Options>
void resolve_cluster_criteria(Options& arguments, Output& output) {
    if (arguments.backup.has_criteria()) {
        const auto repositories = open_cluster_repositories(arguments.repository, {}, output);
        arguments.backup.ids.front() =
            choose_by_criteria(repositories.front(), arguments.backup, output);
    }
}

template <class Options>
CommandTraits query_traits(const Options&) {
    return {.prints_data = true};
}

inline CommandTraits key_traits(const KeyArguments& arguments) {
    if (arguments.action == "generate") {
        return {.prints_data =
                    arguments.repository.keys.key_file.empty() && arguments.new_key_file.empty(),
                .setup = RepositorySetup::validate};
    }
    return {.prints_data = arguments.action == "list" || arguments.action == "export"};
}

inline std::string version_output(const CLI::App& command, const CommandTree&) {
    const std::string version(program_version);
    return (command.count("--json") > 0
                ? to_line(OrderedJson{{"message_type", "summary"}, {"version", version}})
                : program_name + (' ' + version)) +
           '\n';
}

inline ExitCode port_command(const NoArguments&, Output&) {
    configure_object_storage(RepositoryArguments());
    run_port_program(std::make_unique<erlang::StdioChannel>());
    return exit_done;
}

constexpr std::tuple command_table{
    CommandEntry<CreateArguments>{
        .name = "create",
        .description = "Back up a running node or cluster, or a stopped node (--from-directory).",
        .examples =
            "  sudo rabbitmq-hot-backup create\n"
            "  sudo rabbitmq-hot-backup create --repository /mnt/backups --rate-limit 50MB\n",
        .bind = bind_create,
        // It asks the node for the repository itself.
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.setup = RepositorySetup::configure,
                    .cache = CacheUse::occasional,
                    .node = arguments.node};
        },
        .run = create_command,
    },
    CommandEntry<ListArguments>{
        .name = "list",
        .description = "List the backups of a repository.",
        .examples = "  sudo rabbitmq-hot-backup list\n"
                    "  rabbitmq-hot-backup list --repository /mnt/backups --json\n",
        .bind = bind_list,
        .traits = [](const auto&) -> CommandTraits {
            return {.prints_data = true, .cache = CacheUse::routine};
        },
        .run = list_command,
    },
    CommandEntry<ShowArguments>{
        .name = "show",
        .description = "Show the contents of a backup.",
        .examples =
            "  sudo rabbitmq-hot-backup show latest\n"
            "  sudo rabbitmq-hot-backup show --at \"2026-12-18 14:05\"\n"
            "  sudo rabbitmq-hot-backup show latest --list queues --sort messages --reverse\n",
        .bind = bind_show,
        .validate = validate_backup_choice,
        .traits = query_traits,
        .prepare = resolve_cluster_criteria,
        .run = show_command,
    },
    CommandEntry<DiffArguments>{
        .name = "diff",
        .description = "Show differences between two backups.",
        .examples = "  sudo rabbitmq-hot-backup diff 20261122T073241.512Z latest\n"
                    "  sudo rabbitmq-hot-backup diff --at \"2 hours ago\"\n",
        .bind = bind_diff,
        .validate = validate_diff,
        .traits = query_traits,
        .prepare = resolve_cluster_criteria,
        .run = diff_command,
    },
    CommandEntry<HistoryArguments>{
        .name = "history",
        .description = "List a queue's depth across backups, or the deleted queues.",
        .examples = "  sudo rabbitmq-hot-backup history --queue orders --since \"2 hours ago\"\n"
                    "  sudo rabbitmq-hot-backup history --deleted\n",
        .bind = bind_history,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = true,
                    .cache = arguments.exact ? CacheUse::none : CacheUse::routine};
        },
        .run = history_command,
    },
    CommandEntry<VerifyArguments>{
        .name = "verify",
        .description = "Verify a backup against its checksums, or by a test restore (--boot).",
        .examples = "  sudo rabbitmq-hot-backup verify latest\n"
                    "  sudo rabbitmq-hot-backup verify latest --boot\n",
        .bind = bind_verify,
        .validate = validate_backup_choice,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.cache = arguments.only_new ? CacheUse::routine : CacheUse::none,
                    .node = arguments.peers.node};
        },
        .prepare =
            [](auto& arguments, Output& output) {
                arguments.boot ? resolve_cluster_criteria(arguments, output)
                               : resolve_criteria(arguments, output);
            },
        .run = verify_command,
    },
    CommandEntry<DefinitionsArguments>{
        .name = "definitions",
        .description = "Print a backup's definitions as JSON for import_definitions.",
        .examples = "  sudo rabbitmq-hot-backup definitions latest --output definitions.json\n",
        .bind = bind_definitions,
        .validate = validate_definitions,
        .prepare = resolve_cluster_criteria,
        .run = definitions_command,
    },
    CommandEntry<RestoreArguments>{
        .name = "restore",
        .description = "Restore queues into a running broker (--into), or a node's data directory "
                       "(--target-dir).",
        .examples =
            "  sudo rabbitmq-hot-backup restore latest "
            "--target-dir /var/lib/rabbitmq/mnesia/rabbit@HOST\n"
            "  sudo rabbitmq-hot-backup restore latest --queue orders\n"
            "  sudo rabbitmq-hot-backup restore --since 14:05 --queue orders\n"
            "  rabbitmq-hot-backup restore latest --queue orders --into amqps://USER@HOST\n",
        .bind = bind_restore,
        .validate = validate_restore,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = arguments.dry_run,
                    .node = arguments.target.node(),
                    .password_in_url = arguments.target.password_in_url};
        },
        .run =
            [](const auto& arguments, Output& output) {
                return arguments.target.into.empty() ? restore_command(arguments, output)
                                                     : restore_into_command(arguments, output);
            },
    },
    CommandEntry<MessagesArguments>{
        .name = "messages",
        .description = "Print a queue's messages from a backup as JSON Lines.",
        .examples = "  sudo rabbitmq-hot-backup messages latest --queue orders --count 20\n"
                    "  sudo rabbitmq-hot-backup messages latest --queue orders --grep order-1234\n",
        .bind = bind_messages,
        .validate = validate_messages,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = true,
                    .setup = arguments.directory.path.empty() ? RepositorySetup::locate
                                                              : RepositorySetup::none,
                    .node = arguments.node};
        },
        .prepare = resolve_cluster_criteria,
        .run = messages_command,
    },
    CommandEntry<SearchArguments>{
        .name = "search",
        .description = "Search messages for a string, across queues and backups.",
        .examples =
            "  sudo rabbitmq-hot-backup search order-1234\n"
            "  sudo rabbitmq-hot-backup search order-1234 --queue orders --since \"2 hours ago\"\n",
        .bind = bind_search,
        .validate = validate_search,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = true, .node = arguments.node};
        },
        .run = search_command,
    },
    CommandEntry<ImportArguments>{
        .name = "import",
        .description = "Import messages from JSON or files into a queue of a running broker.",
        .examples = "  sudo rabbitmq-hot-backup import --queue orders messages.jsonl\n",
        .bind = bind_import,
        .validate = validate_import,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.setup = RepositorySetup::configure,
                    .node = arguments.target.node(),
                    .password_in_url = arguments.target.password_in_url};
        },
        .run = import_command,
    },
    CommandEntry<JournalsArguments>{
        .name = "journals",
        .description = "List or discard interrupted queue restores and imports.",
        .examples = "  sudo rabbitmq-hot-backup journals\n",
        .bind = bind_journals,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = !arguments.discard, .setup = RepositorySetup::none};
        },
        .run = journals_command,
    },
    CommandEntry<RecoverArguments>{
        .name = "recover-cluster",
        .description = "Continue a cluster without its permanently lost nodes.",
        .examples = "  sudo rabbitmq-hot-backup recover-cluster --lost rabbit@b --lost rabbit@c\n",
        .bind = bind_recover,
        // Even with --quiet, the queues that are deleted must be named.
        .traits = [](const auto&) -> CommandTraits {
            return {.prints_data = true, .setup = RepositorySetup::none};
        },
        .run = recover_command,
    },
    CommandEntry<StandbyArguments>{
        .name = "standby",
        .description = "Keep a warm standby in sync with the backups, and fail over to it.",
        .examples =
            "  sudo rabbitmq-hot-backup standby --into rabbit@HOST --repository /mnt/backups\n"
            "  sudo rabbitmq-hot-backup standby status\n"
            "  sudo rabbitmq-hot-backup standby promote --at 14:05\n",
        .bind = bind_standby,
        // A standby remembers the repository that it follows, which is not its own.
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = arguments.action == "status" || arguments.dry_run,
                    .setup = RepositorySetup::validate,
                    .node = arguments.node};
        },
        .run = standby_command,
    },
    CommandEntry<ArchiveArguments>{
        .name = "archive",
        .description = "Export one backup as a tar archive that unpacks to a repository.",
        .examples = "  sudo rabbitmq-hot-backup archive latest --output backup.tar\n",
        .bind = bind_archive,
        .validate = validate_archive,
        .prepare = resolve_criteria,
        .run = archive_command,
    },
    CommandEntry<CopyArguments>{
        .name = "copy",
        .description = "Copy backups to another repository, incrementally.",
        .examples = "  sudo rabbitmq-hot-backup copy --to /mnt/offsite\n"
                    "  sudo rabbitmq-hot-backup copy latest --to /mnt/offsite\n",
        .bind = bind_copy,
        .validate = validate_backup_choice,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.cache = CacheUse::routine, .copy_destination = arguments.to};
        },
        .prepare = resolve_criteria,
        .run = copy_command,
    },
    CommandEntry<DeleteArguments>{
        .name = "delete",
        .description = "Delete backups. Other backups are never affected.",
        .examples = "  sudo rabbitmq-hot-backup delete 20261122T073241.512Z\n",
        .bind = bind_delete,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = delete_command,
    },
    CommandEntry<ProtectArguments>{
        .name = "protect",
        .description = "Protect backups from delete and prune.",
        .examples = "  sudo rabbitmq-hot-backup protect latest --reason \"before the upgrade\"\n",
        .bind = bind_protect,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = protect_command,
    },
    CommandEntry<UnprotectArguments>{
        .name = "unprotect",
        .description = "Remove the protection of backups.",
        .examples = "  sudo rabbitmq-hot-backup unprotect 20261122T073241.512Z\n",
        .bind = bind_unprotect,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = unprotect_command,
    },
    CommandEntry<NoteArguments>{
        .name = "note",
        .description = "Add a note to a backup's log.",
        .examples = "  sudo rabbitmq-hot-backup note latest --text \"copied to tape\"\n",
        .bind = bind_note,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = note_command,
    },
    CommandEntry<TagArguments>{
        .name = "tag",
        .description = "Add or remove tags of backups.",
        .examples = "  sudo rabbitmq-hot-backup tag latest --add before-upgrade\n",
        .bind = bind_tag,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = tag_command,
    },
    CommandEntry<PruneArguments>{
        .name = "prune",
        .description = "Delete backups according to retention rules.",
        .examples = "  sudo rabbitmq-hot-backup prune --keep-daily 7 --keep-weekly 4 --dry-run\n"
                    "  sudo rabbitmq-hot-backup prune --configured\n",
        .bind = bind_prune,
        .validate = validate_prune,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = arguments.dry_run,
                    .cache = CacheUse::routine,
                    .node = arguments.node};
        },
        .run = prune_command,
    },
    CommandEntry<KeyArguments>{
        .name = "key",
        .description = "Initialize an encrypted repository and manage its keys.",
        .examples =
            "  sudo rabbitmq-hot-backup key create --key-file /etc/rabbitmq/hot-backup.key\n"
            "  sudo rabbitmq-hot-backup key export --key-file /etc/rabbitmq/hot-backup.key\n"
            "  rabbitmq-hot-backup key generate --key-file hot-backup.key\n",
        .bind = bind_key,
        .traits = key_traits,
        .run = key_command,
    },
    CommandEntry<CheckArguments>{
        .name = "check",
        .description = "Check the node, settings, repository and last backup.",
        .examples = "  sudo rabbitmq-hot-backup check\n",
        .bind = bind_check,
        // It reports an invalid repository as one of its findings.
        .traits = [](const auto&) -> CommandTraits {
            return {.setup = RepositorySetup::none, .cache = CacheUse::routine};
        },
        .run = check_command,
    },
    CommandEntry<StatusArguments>{
        .name = "status",
        .description = "Show the repository, last backup and schedule.",
        .examples = "  sudo rabbitmq-hot-backup status\n",
        .bind = bind_status,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = true, .cache = CacheUse::routine, .node = arguments.node};
        },
        .run = status_command,
    },
    CommandEntry<UnlockArguments>{
        .name = "unlock",
        .description = "Remove stale locks. Never removes a lock that may be in use.",
        .examples = "  sudo rabbitmq-hot-backup unlock\n",
        .bind = bind_unlock,
        .run = unlock_command,
    },
    TextCommandEntry{
        .name = "completion",
        .description = "Print a shell completion script.",
        .examples = "  source <(rabbitmq-hot-backup completion bash)\n"
                    "  rabbitmq-hot-backup completion fish | source\n",
        .bind =
            [](CLI::App& command) {
                command.add_option("SHELL")
                    ->description("bash, zsh or fish.")
                    ->required()
                    ->check(CLI::IsMember({"bash", "zsh", "fish"}));
            },
        .text =
            [](const CLI::App& command, const CommandTree& tree) {
                return completion_script(tree, given_value(command, "SHELL"));
            },
    },
    TextCommandEntry{
        .name = "version",
        .description = "Print the version.",
        .examples = "  rabbitmq-hot-backup version\n",
        .bind =
            [](CLI::App& command) {
                command.add_flag("--json")->description("Print JSON, one object per line.");
            },
        .text = version_output,
    },
    TextCommandEntry{
        .name = "help",
        .description = "Print the help of a command.",
        .examples = "  rabbitmq-hot-backup help restore\n",
        .bind =
            [](CLI::App& command) {
                command.add_option("COMMAND")->description(
                    "The command. Default: list all commands.");
            },
        .text =
            [](const CLI::App& command, const CommandTree& tree) {
                return help_for(tree, given_value(command, "COMMAND"));
            },
    },
    CommandEntry<NoArguments>{
        .name = "port",
        .bind = [](CLI::App&, auto&) {},
        .traits = [](const auto&) -> CommandTraits {
            return {.setup = RepositorySetup::none, .cache = CacheUse::routine};
        },
        .run = port_command,
    },
    CommandEntry<CompleteArguments>{
        .name = "complete-names",
        .bind =
            [](CLI::App& command, auto& arguments) {
                command.add_option("KIND", arguments.kind)->required();
                command.add_flag("--bash", arguments.bash);
            },
        .traits = [](const auto&) -> CommandTraits { return {.setup = RepositorySetup::none}; },
        .run = complete_command,
    },
    CommandEntry<RelayArguments>{
        .name = "relay",
        .bind =
            [](CLI::App& command, auto& arguments) {
                command.add_option("--repository", arguments.repository.path)->required();
                command.add_option("--rate-limit", arguments.rate_limit);
            },
        .traits = [](const auto&) -> CommandTraits {
            return {.setup = RepositorySetup::configure};
        },
        .run = relay_command,
    },
    plugin_request<fingerprint_command>("fingerprint"),
    plugin_request<protection_command>("protection"),
    plugin_request<probe_command>("probe"),
    plugin_request<notify_command>("notify"),
};

}  // namespace hot_backup
