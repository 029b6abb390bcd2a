// Reads the command line. What several commands have in common is here; the options of each group
// of commands are in a file of their own. Nothing else in the program knows CLI11.
#pragma once

#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/command_tree.hpp"

#include <CLI/CLI.hpp>

#include <chrono>
#include <functional>
#include <string>
#include <vector>

namespace hot_backup {

// Binds the options to `arguments`, which outlives it.
struct Parser {
    Arguments& arguments;
    CLI::App app;

    CLI::App* add(const char* name, const char* description, Arguments::Command command);
    void add_backup(CLI::App& subcommand);
    CLI::App* add_several(const char* name, const char* description, Arguments::Command command);
    // A backup by what it shows. The second name is for `latest --before`.
    void add_moment(CLI::App& subcommand);
    // Nothing is deleted or marked by default.
    void require_backup(CLI::App& subcommand, CLI::Option& id, Arguments::Command command);
    void add_connection(CLI::App& subcommand);
    void add_rate_limit(CLI::App& subcommand, const std::string& description);
    // `store` gets what was given, once it is known to be in the range.
    static CLI::Option* add_duration(CLI::App& subcommand, const std::string& name,
                                     const DurationRange& range,
                                     const std::function<void(std::chrono::milliseconds)>& store,
                                     const std::string& description);
    // Repeatable; a value may have several, separated by commas.
    static CLI::Option* add_tags(CLI::App& subcommand, const std::string& name,
                                 std::vector<std::string>& tags, const std::string& description);
    void add_retry_lock(CLI::App& subcommand);
    // Hidden: only the plugin passes it.
    void add_node_state(CLI::App& subcommand);
    // Of a command that boots a broker from a backup.
    std::vector<CLI::Option*> add_sandbox(CLI::App& subcommand);
};

CommandTree command_tree(const CLI::App& app);

void add_create(Parser& parser);
void add_list(Parser& parser);
void add_show(Parser& parser);
void add_diff(Parser& parser);
void add_history(Parser& parser);
void add_verify(Parser& parser);
void add_definitions(Parser& parser);
void add_restore(Parser& parser);
void add_messages(Parser& parser);
// --since and --until, after all other options of `restore`.
void add_restore_period(Parser& parser, CLI::App& restore);
void add_search(Parser& parser);
void add_import(Parser& parser);
void add_standby(Parser& parser);
// Of restore and import, for --into with a URL.
void add_amqp_options(CLI::App& command);
// After parsing. Error usage: the URL is malformed, or does not go with another option.
void read_amqp_options(const CLI::App& command, Arguments& arguments);
void add_archive(Parser& parser);
void add_copy(Parser& parser);
// delete, protect and unprotect.
void add_annotations(Parser& parser);
void add_note(Parser& parser);
void add_tag(Parser& parser);
void add_check(Parser& parser);
void add_status(Parser& parser);
void add_unlock(Parser& parser);
void add_prune(Parser& parser);
void add_key(Parser& parser);

}  // namespace hot_backup
