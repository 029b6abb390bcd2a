#include "sidecar/cli/arguments.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/completion.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/help_text.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/usage_error.hpp"

#include <unistd.h>

#include <array>
#include <iostream>
#include <set>

namespace hot_backup {
namespace {

// rabbit@ and this host's name: short, as RabbitMQ itself names its node by default.
std::string default_node() {
    std::array<char, 256> name{};
    if (::gethostname(name.data(), name.size() - 1) != 0) {
        return "rabbit@localhost";
    }
    const std::string host(name.data());
    return "rabbit@" + host.substr(0, host.find('.'));
}

void add_verbosity(CLI::App& command) {
    auto* quiet = command.add_flag("-q,--quiet")
                      ->description("Print only errors, warnings and requested data.");
    command.add_flag("-v,--verbose")
        ->description("Also print the repository, each phase and the total time.")
        ->excludes(quiet);
}

// The commands that describe the program itself.
void add_self_description(CLI::App& app) {
    app.add_subcommand("completion", "Print a shell completion script.")
        ->footer(help_footer("completion"))
        ->add_option("SHELL")
        ->description("bash, zsh or fish.")
        ->required()
        ->check(CLI::IsMember({"bash", "zsh", "fish"}));
    app.add_subcommand("version", "Print the version.")
        ->footer(help_footer("version"))
        ->add_flag("--json")
        ->description("Print JSON, one object per line.");
    app.add_subcommand("help", "Print the help of a command.")
        ->footer(help_footer("help"))
        ->add_option("COMMAND")
        ->description("The command. Default: list all commands.");
}

void add_commands(Parser& parser) {
    auto& arguments = parser.arguments;
    auto& app = parser.app;
    app.name(program_name);
    app.set_help_flag("-h,--help", "Print this help.");
    app.set_version_flag("--version", std::string(program_version), "Print the version number.");
    app.footer(help_footer(""));
    app.require_subcommand(1);
    app.fallthrough(false);
    arguments.repository = environment_value("RABBITMQ_HOT_BACKUP_REPOSITORY").value_or("");
    arguments.repository_given = !arguments.repository.empty();
    arguments.node = environment_value("RABBITMQ_NODENAME").value_or(default_node());
    add_create(parser);
    add_list(parser);
    add_show(parser);
    add_diff(parser);
    add_history(parser);
    add_verify(parser);
    add_definitions(parser);
    add_restore(parser);
    add_messages(parser);
    add_search(parser);
    add_import(parser);
    add_standby(parser);
    add_archive(parser);
    add_copy(parser);
    add_annotations(parser);
    add_note(parser);
    add_tag(parser);
    add_prune(parser);
    add_key(parser);
    add_check(parser);
    add_status(parser);
    add_unlock(parser);
    add_self_description(app);
    for (auto* command : app.get_subcommands([](CLI::App*) { return true; })) {
        add_verbosity(*command);
    }
    // What the plugin starts; not for people, so not in the help.
    app.add_subcommand("port")->group("")->callback(
        [&arguments] { arguments.command = Arguments::Command::port; });
    auto* fingerprint = app.add_subcommand("fingerprint")->group("");
    fingerprint->add_flag("--json");
    fingerprint->callback([&arguments] { arguments.command = Arguments::Command::fingerprint; });
}

// Whether the output is what the command was run for, and not a report of what it did.
bool prints_data(const std::string& command, const Arguments& arguments) {
    static const std::set<std::string> queries{"list",     "show",   "diff",  "history",
                                               "messages", "search", "status"};
    const auto& key = arguments.key;
    return queries.contains(command) || arguments.transfer.dry_run || arguments.prune.dry_run ||
           key.action == "list" || key.action == "export" ||
           (key.action == "generate" && arguments.key_file.empty() && key.new_key_file.empty()) ||
           (command == "standby" && arguments.standby.action == "status");
}

Verbosity verbosity_of(const CLI::App& command, const Arguments& arguments) {
    const auto is_given = [&command](const char* name) {
        const auto* option = command.get_option_no_throw(name);
        return option != nullptr && option->count() > 0;
    };
    if (is_given("--quiet")) {
        return prints_data(command.get_name(), arguments) ? Verbosity::quiet : Verbosity::silent;
    }
    return is_given("--verbose") ? Verbosity::verbose : Verbosity::normal;
}

std::string help_for(const CommandTree& tree, const std::string& name) {
    if (name.empty()) {
        return program_help(tree);
    }
    const auto* command = tree.find(name);
    if (command == nullptr) {
        throw unknown_command(tree, name);
    }
    return command_help(*command);
}

// The output of `help`, `version` and `completion`; nothing for any other command.
std::optional<std::string> self_description(const CommandTree& tree, const CLI::App& command) {
    const auto value_of = [&command](const char* name) {
        return command.count(name) > 0 ? command.get_option(name)->results().front() : "";
    };
    if (command.get_name() == "help") {
        return help_for(tree, value_of("COMMAND"));
    }
    if (command.get_name() == "completion") {
        return completion_script(tree, value_of("SHELL"));
    }
    if (command.get_name() == "version") {
        const std::string version(program_version);
        return (command.count("--json") > 0
                    ? to_line(OrderedJson{{"message_type", "summary"}, {"version", version}})
                    : program_name + (' ' + version)) +
               '\n';
    }
    return std::nullopt;
}

// Returns the text to print if the command line asks for nothing else.
std::optional<std::string> parse_words(CLI::App& app, std::vector<std::string> words) {
    const auto tree = command_tree(app);
    words = with_command_first(tree, std::move(words));
    try {
        app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
    } catch (const CLI::CallForVersion&) {
        return std::string(program_version) + '\n';
    } catch (const CLI::CallForHelp&) {
        return help_for(tree, tree.find(words.front()) != nullptr ? words.front() : "");
    } catch (const CLI::ParseError& error) {
        throw usage_error(tree, words, error.what());
    }
    return self_description(tree, *app.get_subcommands().front());
}

}  // namespace

std::optional<Arguments> parse_arguments(int argc, const char* const* argv) {
    Arguments arguments;
    Parser parser{arguments, CLI::App("Online, incremental backup and restore for RabbitMQ.")};
    add_commands(parser);
    if (const auto text = parse_words(parser.app, {argv + 1, argv + argc})) {
        std::cout << *text;
        return std::nullopt;
    }
    arguments.verbosity = verbosity_of(*parser.app.get_subcommands().front(), arguments);
    if (!names_key(arguments)) {
        take_key_from_environment(arguments);
    }
    if (arguments.json && arguments.output_file.empty()) {
        if (arguments.command == Arguments::Command::definitions) {
            throw Error(ErrorCode::usage, "definitions --json needs --output",
                        "Without --json, the definitions are printed as one JSON document.");
        }
        if (arguments.command == Arguments::Command::archive) {
            throw Error(ErrorCode::usage, "archive --json needs --output",
                        "Without --output, standard output carries the archive.");
        }
    }
    const bool named_twice = arguments.command == Arguments::Command::diff
                                 ? arguments.backups.size() > 2
                                 : arguments.backups != std::vector<std::string>{"latest"};
    if (arguments.moment && named_twice) {
        throw Error(ErrorCode::usage, "--at and a backup ID cannot be used together",
                    "Omit the ID: --at selects the backup.");
    }
    check_period(arguments);
    if (arguments.command == Arguments::Command::prune) {
        check_prune(arguments.prune);
    }
    if (arguments.command == Arguments::Command::restore) {
        check_restore(arguments);
    }
    read_amqp_options(*parser.app.get_subcommands().front(), arguments);
    return arguments;
}

}  // namespace hot_backup
