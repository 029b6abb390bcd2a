#include "sidecar/cli/command_line.hpp"

#include "sidecar/base/version.hpp"
#include "sidecar/cli/command_table.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/parsing/help_text.hpp"
#include "sidecar/cli/parsing/usage_error.hpp"

#include <map>

namespace hot_backup {
namespace {

// Validates the options of the command that was parsed.
using FinishParsing = std::function<ParsedCommandLine(const CommandTree&)>;

void add_verbosity(CLI::App& command) {
    auto* quiet = command.add_flag("-q,--quiet")
                      ->description("Print only errors, warnings and requested data.");
    command.add_flag("-v,--verbose")
        ->description("Also print the repository, each phase and the total time.")
        ->excludes(quiet);
}

Verbosity verbosity_of(const CLI::App& command, const CommandTraits& traits) {
    if (was_given(command, "--quiet")) {
        return traits.prints_data ? Verbosity::quiet : Verbosity::silent;
    }
    return was_given(command, "--verbose") ? Verbosity::verbose : Verbosity::normal;
}

// A command without repository options still gets its keys from the environment.
template <class Options>
std::shared_ptr<RepositoryArguments> repository_group(const std::shared_ptr<Options>& options) {
    if constexpr (requires { options->repository; }) {
        return {options, &options->repository};
    } else {
        return std::make_shared<RepositoryArguments>();
    }
}

template <class Options>
FinishParsing bind_entry(CLI::App& command, const CommandEntry<Options>& entry) {
    const auto options = std::make_shared<Options>();
    entry.bind(command, *options);
    return [&command, &entry, options](const CommandTree&) {
        const auto repository = repository_group(options);
        if (!names_key(repository->keys)) {
            take_key_from_environment(repository->keys);
        }
        if (entry.validate != nullptr) {
            entry.validate(command, *options);
        }
        const auto traits = entry.traits != nullptr ? entry.traits(*options) : CommandTraits();
        const auto run = [&entry, options](Output& output) {
            if (entry.prepare != nullptr) {
                entry.prepare(*options, output);
            }
            return entry.run(*options, output);
        };
        return Invocation{repository, traits, wants_json(command), verbosity_of(command, traits),
                          run};
    };
}

FinishParsing bind_entry(CLI::App& command, const TextCommandEntry& entry) {
    entry.bind(command);
    return [&command, &entry](const CommandTree& tree) { return entry.text(command, tree); };
}

std::map<const CLI::App*, FinishParsing> add_commands(CLI::App& app) {
    std::map<const CLI::App*, FinishParsing> commands;
    const auto add = [&](const auto& entry) {
        auto* command = app.add_subcommand(entry.name, entry.description);
        commands[command] = bind_entry(*command, entry);
        if (command->get_description().empty()) {
            command->group("");
        } else {
            command->footer(help_footer(entry.examples));
            add_verbosity(*command);
        }
    };
    std::apply([&](const auto&... entries) { (add(entries), ...); }, command_table);
    return commands;
}

}  // namespace

ParsedCommandLine parse_command_line(std::vector<std::string> words) {
    CLI::App app("Online, incremental backup and restore for RabbitMQ.", program_name);
    app.set_help_flag("-h,--help", "Print this help.");
    app.set_version_flag("--version", std::string(program_version), "Print the version number.");
    app.footer(
        help_footer("  sudo rabbitmq-hot-backup create\n"
                    "  sudo rabbitmq-hot-backup list\n"
                    "  sudo rabbitmq-hot-backup verify latest\n"));
    app.require_subcommand(1);
    app.fallthrough(false);
    const auto commands = add_commands(app);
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
    return commands.at(app.get_subcommands().front())(tree);
}

}  // namespace hot_backup
