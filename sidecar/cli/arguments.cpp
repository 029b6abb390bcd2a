#include "sidecar/cli/arguments.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/help_text.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/usage_error.hpp"

#include <unistd.h>

#include <array>
#include <iostream>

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

void add_commands(Parser& parser) {
    auto& arguments = parser.arguments;
    auto& app = parser.app;
    app.name("rabbitmq-hot-backup");
    app.set_version_flag("--version", std::string(program_version));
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
    add_prune(parser);
    add_key(parser);
    // What the plugin starts; not for people, so not in the help.
    app.add_subcommand("port")->group("")->callback(
        [&arguments] { arguments.command = Arguments::Command::port; });
    auto* fingerprint = app.add_subcommand("fingerprint")->group("");
    fingerprint->add_flag("--json");
    fingerprint->callback([&arguments] { arguments.command = Arguments::Command::fingerprint; });
}

// What there is to ask for, but for what the plugin starts.
std::vector<KnownCommand> known_commands(const CLI::App& app) {
    std::vector<KnownCommand> commands;
    const auto for_people = [](const CLI::App* command) { return !command->get_group().empty(); };
    for (const auto* command : app.get_subcommands(for_people)) {
        KnownCommand known{command->get_name(), {}};
        for (const auto* option : command->get_options()) {
            const bool takes_value = option->get_items_expected_max() > 0;
            for (const auto& name : option->get_lnames()) {
                known.options.push_back({"--" + name, takes_value});
            }
            for (const auto& name : option->get_snames()) {
                known.options.push_back({"-" + name, takes_value});
            }
        }
        commands.push_back(std::move(known));
    }
    return commands;
}

}  // namespace

std::optional<Arguments> parse_arguments(int argc, const char* const* argv) {
    Arguments arguments;
    Parser parser{arguments, CLI::App("Hot backups of a running RabbitMQ node.")};
    add_commands(parser);
    try {
        parser.app.parse(argc, argv);
    } catch (const CLI::ParseError& error) {
        if (error.get_exit_code() == 0) {
            parser.app.exit(error, std::cout, std::cerr);
            return std::nullopt;
        }
        throw usage_error(known_commands(parser.app), {argv + 1, argv + argc}, error.what());
    }
    if (!names_key(arguments)) {
        take_key_from_environment(arguments);
    }
    if (arguments.json && arguments.output_file.empty()) {
        if (arguments.command == Arguments::Command::definitions) {
            throw Error(ErrorCode::usage, "definitions --json needs --output",
                        "Definitions on standard output are JSON already, one document.");
        }
        if (arguments.command == Arguments::Command::archive) {
            throw Error(ErrorCode::usage, "archive --json needs --output",
                        "Standard output has the archive itself.");
        }
    }
    const bool named_twice = arguments.command == Arguments::Command::diff
                                 ? arguments.backups.size() > 2
                                 : arguments.backups != std::vector<std::string>{"latest"};
    if (arguments.moment && named_twice) {
        throw Error(ErrorCode::usage, "a moment and an ID do not go together",
                    "Leave out the ID: the moment says which backup is meant.");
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
