#include "sidecar/cli/parsing/help_text.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/cli/parsing/usage_error.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::string_view exit_codes =
    "Exit codes: 0 success; 1 failure; 2 usage error; 3 corruption found; 10 no such backup or\n"
    "repository; 11 repository locked; 12 cannot reach or authenticate to the node;\n"
    "13 the backup is protected; 130 interrupted.";

constexpr std::size_t help_width = 100;
constexpr std::size_t command_column = 15;
constexpr std::size_t option_column = 30;

// `label`, then `text` wrapped between `column` and the right margin.
std::string help_entry(const std::string& label, std::size_t column, const std::string& text) {
    std::string result;
    std::string line = label;
    if (!label.empty() && label.size() + 2 > column) {
        result = std::exchange(line, "") + '\n';
    }
    line.resize(column, ' ');
    std::istringstream words(text);
    for (std::string word; words >> word;) {
        if (line.size() > column && line.size() + 1 + word.size() > help_width) {
            result += std::exchange(line, std::string(column, ' ')) + '\n';
        }
        line += (line.size() > column ? " " : "") + word;
    }
    return result + line + '\n';
}

std::string option_entry(const KnownOption& option) {
    std::string label = "  " + joined(option.names, ", ");
    if (option.takes_value()) {
        label += (option.names.empty() ? "" : " ") + option.value;
    }
    return help_entry(
        label, option_column,
        option.description + (option.required && !option.names.empty() ? " Required." : "") +
            (option.default_value.empty() ? "" : " Default: " + option.default_value + "."));
}

// The first option in its chain of prerequisites; empty if it has none.
std::string first_prerequisite(const KnownCommand& command, const KnownOption& option) {
    std::string first = option.prerequisite;
    for (std::size_t depth = 0; depth < command.options.size(); ++depth) {
        const auto* needed = command.find(first);
        if (needed == nullptr || needed->prerequisite.empty()) {
            break;
        }
        first = needed->prerequisite;
    }
    return first;
}

// Options with the same prerequisite get a section if there are at least three.
std::string section_of(const KnownCommand& command, const KnownOption& option) {
    if (option.common || option.names.back() == "--version") {
        return "Common options:";
    }
    const auto first = first_prerequisite(command, option);
    const auto is_related = [&](const KnownOption& other) {
        return first_prerequisite(command, other) == first;
    };
    return first.empty() || std::ranges::count_if(command.options, is_related) < 3
               ? "Options:"
               : "Options for " + first + ":";
}

std::string option_sections(const KnownCommand& command) {
    std::vector<std::string> titles{"Options:", "Common options:"};
    for (const auto& option : command.options) {
        const auto title = section_of(command, option);
        if (std::ranges::count(titles, title) == 0) {
            titles.insert(titles.end() - 1, title);
        }
    }
    std::string text;
    for (const auto& title : titles) {
        std::string entries;
        for (auto option : command.options) {
            if (title == titles.front() && !option.prerequisite.empty()) {
                option.description += " Requires " + option.prerequisite + '.';
            }
            entries += section_of(command, option) == title ? option_entry(option) : "";
        }
        text += entries.empty() ? "" : title + '\n' + entries + '\n';
    }
    return text;
}

std::string program_help(const CommandTree& tree) {
    std::string text = help_entry("", 0, tree.program.description) + "\nUsage: " + program_name +
                       " [COMMON OPTIONS] COMMAND [OPTIONS]\n\nCommands:\n";
    for (const auto& command : tree.commands) {
        text += help_entry("  " + command.name, command_column, command.description);
    }
    return text + '\n' + option_sections(tree.program) + tree.program.footer + '\n';
}

std::string command_help(const KnownCommand& command) {
    std::string usage = "Usage: " + std::string(program_name) + ' ' + command.name + " [OPTIONS]";
    std::string arguments;
    for (const auto& argument : command.arguments) {
        const auto name = argument.value + (argument.repeatable ? "..." : "");
        usage += argument.required ? " " + name : " [" + name + "]";
        arguments += option_entry(argument);
    }
    return help_entry("", 0, command.description) + '\n' + usage + "\n\n" +
           (arguments.empty() ? "" : "Arguments:\n" + arguments + '\n') + option_sections(command) +
           command.footer + '\n';
}

}  // namespace

std::string help_footer(std::string_view examples) {
    return std::string("Examples:\n").append(examples).append("\n").append(exit_codes);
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

}  // namespace hot_backup
