// The commands and their options as plain data. Help, shell completion and usage errors are all
// derived from it, so a new command or option appears in each without further work.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr const char* program_name = "rabbitmq-hot-backup";
// The CLI11 group of options that the help omits. Those of the group "" have no name in its errors.
inline constexpr const char* hidden_group = "for programs";

// An option or a positional argument.
struct KnownOption {
    std::vector<std::string> names;  // with dashes, short ones first; none for an argument
    std::string value;               // the placeholder, such as DIR; empty for a flag
    std::vector<std::string> choices;
    std::string description;
    std::string default_value;
    std::string prerequisite;  // the option that this one requires, if any
    bool required = false;
    bool repeatable = false;
    bool common = false;  // shared by many commands, and accepted before the command too

    bool takes_value() const { return !value.empty(); }
    // The first name with two dashes. Not for an argument.
    const std::string& long_name() const;
};

struct KnownCommand {
    std::string name;
    std::string description;
    std::string heading;  // of its group in the program's help
    std::string footer;
    std::vector<KnownOption> arguments = {};
    std::vector<KnownOption> options = {};
    std::vector<KnownOption> hidden_options = {};  // for programs: neither listed nor suggested

    // Null if there is no such option. `option_name` includes the dashes.
    const KnownOption* find(std::string_view option_name) const;
};

struct CommandTree {
    KnownCommand program;                // its options are those accepted before a command
    std::vector<KnownCommand> commands;  // without the internal ones that the plugin runs

    const KnownCommand* find(std::string_view name) const;
    std::vector<std::string> command_names() const;
};

// Moves common options from before the command to just after it, where the parser expects them.
// If they are not followed by a command, they are dropped, so that the first word is the mistake.
std::vector<std::string> with_command_first(const CommandTree& tree,
                                            std::vector<std::string> words);

}  // namespace hot_backup
