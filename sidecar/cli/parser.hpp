// Option bindings: connect CLI11 options to the fields of an options struct, which must outlive the
// parser. These are the options that several commands share.
#pragma once

#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parsing/command_tree.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"
#include "sidecar/transfer/source/exclusion.hpp"

#include <CLI/CLI.hpp>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

namespace hot_backup {

CommandTree command_tree(const CLI::App& app);

// Whether a command has --allow-unencrypted.
enum class AllowUnencrypted { offered, omitted };

// Adds an option with a value. `target` is a variable, or a function that receives the text.
template <class Target>
CLI::Option* add_value(CLI::App& command, const std::string& name, const char* placeholder,
                       Target&& target, const std::string& description) {
    if constexpr (std::is_invocable_v<Target, std::string>) {
        return command
            .add_option_function<std::string>(name, std::forward<Target>(target), description)
            ->type_name(placeholder);
    } else {
        return command.add_option(name, target, description)->type_name(placeholder);
    }
}

bool was_given(const CLI::App& command, const char* name);
// Empty if the option was not given.
std::string given_value(const CLI::App& command, const char* name);
void add_json(CLI::App& command, const std::string& description);
bool wants_json(const CLI::App& command);
// The repository, its keys and --json.
void add_repository(CLI::App& command, RepositoryArguments& repository,
                    AllowUnencrypted flag = AllowUnencrypted::offered);
void add_keys(CLI::App& command, GivenKeys& keys, AllowUnencrypted flag);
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
void add_exact(CLI::App& command, bool& exact);
void add_inspected_node(CLI::App& command, NodeArguments& node, bool& given);
CLI::Option* add_queue_option(CLI::App& command, std::string& name,
                              std::optional<std::string>& vhost, const std::string& description);
void add_journal_directory(CLI::App& command, std::optional<std::string>& scratch);
CLI::Option* add_period_limit(CLI::App& command, const char* name, std::optional<Timestamp>& moment,
                              std::string& typed, const char* description);
CLI::Option* add_consumed(CLI::App& command, PeriodArguments& period);
// --entered-only and --[no-]skip-retries.
void add_replay_options(CLI::App& command, PeriodArguments& period);
CLI::Option* add_as_of(CLI::App& command, PeriodArguments& period);

}  // namespace hot_backup
