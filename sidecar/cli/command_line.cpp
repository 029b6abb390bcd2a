#include "sidecar/cli/command_line.hpp"

#include "sidecar/base/version.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/parsing/help_text.hpp"
#include "sidecar/cli/parsing/usage_error.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void add_verbosity(CLI::App& command) {
    auto* quiet = command.add_flag("-q,--quiet")
                      ->description("Print only errors, warnings and requested data.");
    command.add_flag("-v,--verbose")
        ->description("Also print all details, the repository, each phase and the total time.")
        ->excludes(quiet);
}

std::string version_output(const CLI::App& command, const CommandTree&) {
    const std::string version(program_version);
    return (command.count("--json") > 0
                ? to_line(OrderedJson{{"message_type", "summary"}, {"version", version}})
                : program_name + (' ' + version)) +
           '\n';
}

void define_help(Commands& commands) {
    commands.add_text({
        .name = "version",
        .description = "Print the version.",
        .examples = "  rabbitmq-hot-backup version\n",
        .bind =
            [](CLI::App& command) {
                command.add_flag("--json")->description("Print JSON, one object per line.");
            },
        .text = version_output,
    });
    commands.add_text({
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
    });
}

struct CommandGroup {
    const char* heading;
    std::vector<CommandDefinition*> definitions;
};

// In the order of the help. The short help has only the first group.
std::vector<CommandGroup> command_groups() {
    return {
        {"Commands",
         {define_setup, define_check, define_create, define_list, define_undo, define_restore,
          define_recover}},
        {"Commands for monitoring and testing", {define_status, define_run_now, define_verify}},
        {"Commands for inspecting backups",
         {define_show, define_diff, define_history, define_search, define_messages,
          define_definitions}},
        {"Commands for recovery",
         {define_import, define_journals, define_recover_cluster, define_standby}},
        {"Commands for managing backups",
         {define_copy, define_archive, define_delete, define_prune, define_protect, define_note,
          define_tag}},
        {"Commands for repositories", {define_key, define_unlock, define_upgrade}},
        {"Other commands",
         {define_completion, define_help, define_complete_names, define_relay, define_fingerprint,
          define_port_programs}},
    };
}

}  // namespace

Verbosity verbosity_of(const CLI::App& command, const CommandTraits& traits) {
    if (was_given(command, "--quiet")) {
        return traits.prints_data ? Verbosity::quiet : Verbosity::silent;
    }
    return was_given(command, "--verbose") ? Verbosity::verbose : Verbosity::normal;
}

Commands::Commands(CLI::App& app, std::string first_word)
    : app_(app), only_(std::move(first_word)) {
    const auto define_all = [this] {
        for (const auto& group : command_groups()) {
            app_.group(group.heading);  // a command inherits it when it is added
            for (auto* define : group.definitions) {
                define(*this);
            }
        }
    };
    define_all();
    if (finishers_.empty()) {
        only_.clear();
        define_all();
    }
}

void Commands::add_text(const TextCommandEntry& entry) {
    if (!only_.empty()) {
        return;
    }
    auto& command = *app_.add_subcommand(entry.name, entry.description);
    entry.bind(command);
    complete(command, entry.examples, std::bind_front(entry.text, std::cref(command)));
}

void Commands::complete(CLI::App& command, const char* examples, Finisher finish) {
    finishers_[&command] = std::move(finish);
    if (command.get_description().empty()) {
        command.group("");
    } else {
        command.footer(help_footer(examples));
        add_verbosity(command);
    }
}

ParsedCommandLine parse_command_line(std::vector<std::string> words) {
    CLI::App app("Online, incremental backup and restore for RabbitMQ.", program_name);
    app.set_help_flag("-h,--help",
                      "Print this help. -h prints a summary, and --verbose adds rare options.");
    app.set_version_flag("--version", std::string(program_version), "Print the version number.");
    app.footer(
        help_footer("  sudo rabbitmq-hot-backup setup --copy-to /mnt/offsite\n"
                    "  sudo rabbitmq-hot-backup list\n"
                    "  sudo rabbitmq-hot-backup undo orders\n"));
    app.require_subcommand(1);
    app.fallthrough(false);
    const Commands commands(app, words.empty() ? "" : words.front());
    const auto tree = command_tree(app);
    words = with_command_first(tree, std::move(words));
    try {
        app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
    } catch (const CLI::CallForVersion&) {
        return std::string(program_version) + '\n';
    } catch (const CLI::CallForHelp&) {
        if (!std::ranges::contains(words, "--help")) {
            return short_help_for(tree, words.front());
        }
        const auto name = tree.find(words.front()) != nullptr ? words.front() : "";
        const bool is_verbose =
            std::ranges::contains(words, "--verbose") || std::ranges::contains(words, "-v");
        return is_verbose ? help_for(tree, name) : essential_help_for(tree, name);
    } catch (const CLI::ParseError& error) {
        throw usage_error(tree, words, error.what());
    }
    return commands.finish_parsing(tree);
}

}  // namespace hot_backup
