// Commands: each one defines its options, help and code in its own file, and registers them here.
#pragma once

#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/command_line.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/repository/open.hpp"

#include <map>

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
constexpr CommandEntry<NoArguments> plugin_command(const char* name) {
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
    return {.prints_data = true, .scratch = {ScratchUse::after_rereading}};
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

Verbosity verbosity_of(const CLI::App& command, const CommandTraits& traits);

class Commands {
public:
    // Binding options takes most of the start-up time. So if `first_word` names a command that does
    // not describe the others, only that one is added to `app`.
    Commands(CLI::App& app, std::string first_word);

    template <class Options>
    void add(const CommandEntry<Options>& entry) {
        if (!only_.empty() && only_ != entry.name) {
            return;
        }
        auto& command = *app_.add_subcommand(entry.name, entry.description);
        const auto options = std::make_shared<Options>();
        entry.bind(command, *options);
        complete(command, entry.examples, [&command, entry, options](const CommandTree&) {
            const auto repository = repository_group(options);
            if (!names_key(repository->keys)) {
                take_key_from_environment(repository->keys);
            }
            if (entry.validate != nullptr) {
                entry.validate(command, *options);
            }
            const auto traits = entry.traits != nullptr ? entry.traits(*options) : CommandTraits();
            const auto run = [entry, options](Output& output) {
                if (entry.prepare != nullptr) {
                    entry.prepare(*options, output);
                }
                return entry.run(*options, output);
            };
            return Invocation{repository, traits, wants_json(command),
                              verbosity_of(command, traits), run};
        });
    }
    void add_text(const TextCommandEntry& entry);

    // Validates the options of the command that was parsed.
    ParsedCommandLine finish_parsing(const CommandTree& tree) const {
        return finishers_.at(app_.get_subcommands().front())(tree);
    }

private:
    using Finisher = std::function<ParsedCommandLine(const CommandTree&)>;

    void complete(CLI::App& command, const char* examples, Finisher finish);

    CLI::App& app_;
    std::string only_;  // empty: all commands
    std::map<const CLI::App*, Finisher> finishers_;
};

using CommandDefinition = void(Commands&);
CommandDefinition define_setup, define_run_now, define_create, define_list, define_show,
    define_diff, define_history, define_verify, define_definitions, define_undo, define_restore,
    define_messages, define_search, define_import, define_journals, define_recover,
    define_recover_cluster, define_standby, define_archive, define_copy, define_delete,
    define_protect, define_note, define_tag, define_prune, define_key, define_check, define_status,
    define_unlock, define_upgrade, define_completion, define_complete_names, define_relay,
    define_fingerprint, define_port_programs;

}  // namespace hot_backup
