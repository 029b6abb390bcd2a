#include "sidecar/cli/parsing/help_text.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/cli/parsing/option_tasks.hpp"
#include "sidecar/cli/parsing/usage_error.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <sstream>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::string_view exit_codes =
    "Exit codes: 0 success; 1 failure; 2 usage error; 3 corruption found; 10 no such backup or\n"
    "repository; 11 repository locked; 12 cannot reach or authenticate to the node;\n"
    "13 the backup is protected, pinned or under object lock; 130 interrupted.";

constexpr std::size_t help_width = 100;
constexpr std::size_t screen_width = 80;
constexpr std::ptrdiff_t screen_lines = 23;
constexpr std::ptrdiff_t closing_lines = 2;  // "More:" and "All options:"
constexpr std::size_t command_column = 15;
constexpr std::size_t option_column = 30;
constexpr std::size_t short_option_column = 24;

constexpr std::array essential_restore_options{
    "--queue",   "--vhost", "--everything", "--at",         "--since",   "--grep",
    "--missing", "--as",    "--into",       "--target-dir", "--dry-run", "--repository"};

std::string full_help_command(const std::string& name) {
    return std::string(program_name) + ' ' + name + " --help --verbose";
}

// `label`, then `text` wrapped between `column` and the right margin.
std::string help_entry(const std::string& label, std::size_t column, const std::string& text,
                       std::size_t width = help_width) {
    std::string result;
    std::string line = label;
    if (!label.empty() && label.size() + 2 > column) {
        result = std::exchange(line, "") + '\n';
    }
    line.resize(column, ' ');
    std::istringstream words(text);
    for (std::string word; words >> word;) {
        if (line.size() > column && line.size() + 1 + word.size() > width) {
            result += std::exchange(line, std::string(column, ' ')) + '\n';
        }
        line += (line.size() > column ? " " : "") + word;
    }
    return result + line + '\n';
}

std::string option_label(const KnownOption& option) {
    std::string label = "  " + joined(option.names, ", ");
    if (option.takes_value()) {
        label += (option.names.empty() ? "" : " ") + option.value;
    }
    return label;
}

std::string option_entry(const KnownOption& option) {
    return help_entry(
        option_label(option), option_column,
        option.description + (option.required && !option.names.empty() ? " Required." : "") +
            (option.default_value.empty() ? "" : " Default: " + option.default_value + "."));
}

std::string option_sections(const KnownCommand& command) {
    std::string text;
    for (auto& section : sections_of(command)) {
        text += section.title + '\n';
        for (auto& option : section.options) {
            // --into has a default wherever it is needed.
            if (!option.common && !option.prerequisite.empty() && option.prerequisite != "--into") {
                option.description += " Requires " + option.prerequisite + '.';
            }
            text += option_entry(option);
        }
        text += '\n';
    }
    return text;
}

std::string command_section(const CommandTree& tree, const std::string& heading,
                            std::size_t width) {
    std::string text = heading + ":\n";
    for (const auto& command : tree.commands) {
        if (command.heading == heading) {
            text += help_entry("  " + command.name, command_column, command.description, width);
        }
    }
    return text + '\n';
}

std::string program_help(const CommandTree& tree) {
    auto text = help_entry("", 0, tree.program.description) + "\nUsage: " + program_name +
                " [COMMON OPTIONS] COMMAND [OPTIONS]\n\n";
    std::string heading;
    for (const auto& command : tree.commands) {
        if (command.heading != heading) {
            heading = command.heading;
            text += command_section(tree, heading, help_width);
        }
    }
    return text + option_sections(tree.program) + tree.program.footer + '\n';
}

std::string usage_line(const KnownCommand& command) {
    std::string usage = "Usage: " + std::string(program_name) + ' ' + command.name + " [OPTIONS]";
    for (const auto& argument : command.arguments) {
        const auto name = argument.value + (argument.repeatable ? "..." : "");
        usage += argument.required ? " " + name : " [" + name + "]";
    }
    return usage + '\n';
}

std::string command_help(const KnownCommand& command, const std::string& options) {
    std::string arguments;
    for (const auto& argument : command.arguments) {
        arguments += option_entry(argument);
    }
    return help_entry("", 0, command.description) + '\n' + usage_line(command) + '\n' +
           (arguments.empty() ? "" : "Arguments:\n" + arguments + '\n') + options + command.footer +
           '\n';
}

// As many names as fit on one line.
std::string more_options_line(std::span<const KnownOption> options) {
    constexpr std::string_view dots = " ...";
    std::string line = "More:";
    for (const auto& option : options) {
        const auto longer = line + ' ' + option.long_name();
        if (longer.size() + dots.size() > screen_width) {
            line += dots;
            break;
        }
        line = longer;
    }
    return line + '\n';
}

// A description is never shortened, because any of its sentences may be the one that matters.
std::string short_entry(const KnownOption& option) {
    return help_entry(option_label(option), short_option_column, option.description, screen_width);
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
    return command_help(*command, option_sections(*command));
}

std::string essential_help_for(const CommandTree& tree, const std::string& name) {
    const auto* command = tree.find(name);
    if (command == nullptr || name != "restore") {
        return help_for(tree, name);
    }
    std::string options = "Options:\n";
    for (const auto* option : essential_restore_options) {
        options += option_entry(*command->find(option));
    }
    return command_help(*command, options + "\nAll options: " + full_help_command(name) + "\n\n");
}

std::string short_help_for(const CommandTree& tree, const std::string& name) {
    const auto* command = tree.find(name);
    const auto& subject = command != nullptr ? *command : tree.program;
    auto text = help_entry("", 0, subject.description, screen_width) +
                subject.footer.substr(0, subject.footer.find(exit_codes));
    if (command == nullptr) {
        return text + command_section(tree, tree.commands.front().heading, screen_width) +
               "All commands: " + program_name + " --help\n";
    }
    text += usage_line(subject);
    for (const auto& argument : subject.arguments) {
        text += argument.required ? short_entry(argument) : "";
    }
    const auto options = options_by_importance(subject);
    for (auto option = options.begin(); option != options.end(); ++option) {
        const auto longer = text + short_entry(*option);
        if (std::ranges::count(longer, '\n') + closing_lines > screen_lines) {
            text += more_options_line({option, options.end()});
            break;
        }
        text = longer;
    }
    return text + "All options: " + full_help_command(name) + '\n';
}

}  // namespace hot_backup
