// Option bindings: connect CLI11 options to the fields of an options struct, which must outlive the
// parser. Only files in this folder may include this header, because CLI11 is slow to compile.
#pragma once

#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/create/create_command.hpp"
#include "sidecar/cli/inspect_arguments.hpp"
#include "sidecar/cli/maintenance_arguments.hpp"
#include "sidecar/cli/messages_arguments.hpp"
#include "sidecar/cli/parsing/command_tree.hpp"
#include "sidecar/cli/recover_arguments.hpp"
#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/cli/standby_arguments.hpp"

#include <CLI/CLI.hpp>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

namespace hot_backup {

CommandTree command_tree(const CLI::App& app);

// Whether a command has --allow-unencrypted.
enum class AllowUnencrypted { offered, omitted };

bool was_given(const CLI::App& command, const char* name);
// Empty if the option was not given.
std::string given_value(const CLI::App& command, const char* name);
void add_json(CLI::App& command, const std::string& description);
bool wants_json(const CLI::App& command);
// The repository, its keys and --json.
void add_repository(CLI::App& command, RepositoryArguments& repository,
                    AllowUnencrypted flag = AllowUnencrypted::offered);
void add_backup(CLI::App& command, BackupArguments& backup);
void add_backups_to_change(CLI::App& command, BackupsToChange& backup);
CLI::Option* add_time(CLI::App& command, const std::string& name, std::optional<Timestamp>& time,
                      const std::string& description);
// --at, its alias for `latest --before`, and --tag.
void add_backup_criteria(CLI::App& command, BackupArguments& backup);
// Requires `id` or --at: nothing is deleted or annotated by default. Sets the command's callback.
void require_backup(CLI::App& command, CLI::Option& id, BackupsToChange& backup);
// Hidden: only the plugin passes it.
void add_node_state(CLI::App& command, std::optional<NodeState>& state);
void add_exclusion(CLI::App& command, Exclusion& exclusion);
void add_connection(CLI::App& command, NodeCredentials& credentials);
void add_rate_limit(CLI::App& command, const std::function<void(std::uint64_t)>& store,
                    const std::string& description);
// Calls `store` with a value that is in the range.
CLI::Option* add_duration(CLI::App& command, const std::string& name, const DurationRange& range,
                          const std::function<void(std::chrono::milliseconds)>& store,
                          const std::string& description);
// Repeatable; a value may have several, separated by commas.
CLI::Option* add_tags(CLI::App& command, const std::string& name, std::vector<std::string>& tags,
                      const std::string& description);
void add_log_node(CLI::App& command, LogNodeArguments& node);
void add_retry_lock(CLI::App& command, std::chrono::seconds& retry_lock);
std::vector<CLI::Option*> add_sandbox(CLI::App& command, SandboxArguments& sandbox);
// --since and --until, after all other options of `restore`.
void add_restore_period(CLI::App& restore, PeriodArguments& period);
// --since, --until and --source, after all other options of `messages`.
void add_messages_period(CLI::App& messages, MessagesArguments& arguments);
// `text_option` names the option or positional argument for the search text.
std::vector<CLI::Option*> add_message_filter(CLI::App& command, MessageChoice& choice,
                                             const std::string& text_option = "--grep");
CLI::Option* add_match_by(CLI::App& command, MessageChoice& choice);
// After parsing. Error usage: the filter is invalid.
void check_filter_options(const MessageChoice& choice);
CLI::Option* add_allow_minority(CLI::App& command, bool& allowed);
// For --into with a URL.
void add_amqp_options(CLI::App& command);
// After parsing. Stores the URL's vhost in `vhost`, the value of `vhost_option`. Error usage: the
// URL is malformed, or conflicts with another option.
void read_amqp_options(const CLI::App& command, TargetArguments& target, const char* vhost_option,
                       std::optional<std::string>& vhost);

// For the entries in command_table.hpp.
void bind_create(CLI::App& command, CreateArguments& arguments);
void bind_list(CLI::App& command, ListArguments& arguments);
void bind_show(CLI::App& command, ShowArguments& arguments);
void bind_diff(CLI::App& command, DiffArguments& arguments);
void validate_diff(const CLI::App& command, DiffArguments& arguments);
void bind_history(CLI::App& command, HistoryArguments& arguments);
void bind_verify(CLI::App& command, VerifyArguments& arguments);
void bind_definitions(CLI::App& command, DefinitionsArguments& arguments);
void validate_definitions(const CLI::App& command, DefinitionsArguments& arguments);
void bind_restore(CLI::App& command, RestoreArguments& arguments);
void validate_restore(const CLI::App& command, RestoreArguments& arguments);
void bind_messages(CLI::App& command, MessagesArguments& arguments);
void validate_messages(const CLI::App& command, MessagesArguments& arguments);
void bind_search(CLI::App& command, SearchArguments& arguments);
void validate_search(const CLI::App& command, SearchArguments& arguments);
void bind_import(CLI::App& command, ImportArguments& arguments);
void validate_import(const CLI::App& command, ImportArguments& arguments);
void bind_journals(CLI::App& command, JournalsArguments& arguments);
void bind_recover(CLI::App& command, RecoverArguments& arguments);
void bind_standby(CLI::App& command, StandbyArguments& arguments);
void bind_archive(CLI::App& command, ArchiveArguments& arguments);
void validate_archive(const CLI::App& command, ArchiveArguments& arguments);
void bind_copy(CLI::App& command, CopyArguments& arguments);
void bind_delete(CLI::App& command, DeleteArguments& arguments);
void bind_protect(CLI::App& command, ProtectArguments& arguments);
void bind_unprotect(CLI::App& command, UnprotectArguments& arguments);
void bind_note(CLI::App& command, NoteArguments& arguments);
void bind_tag(CLI::App& command, TagArguments& arguments);
void bind_prune(CLI::App& command, PruneArguments& arguments);
void validate_prune(const CLI::App& command, PruneArguments& arguments);
void bind_key(CLI::App& command, KeyArguments& arguments);
void bind_check(CLI::App& command, CheckArguments& arguments);
void bind_status(CLI::App& command, StatusArguments& arguments);
void bind_unlock(CLI::App& command, UnlockArguments& arguments);

}  // namespace hot_backup
