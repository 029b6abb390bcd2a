#include "sidecar/cli/help_text.hpp"

#include "sidecar/base/text.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::string_view exit_codes =
    "Exit codes: 0 success; 1 failure; 2 usage error; 3 corruption found; 10 no such backup or\n"
    "repository; 11 repository locked; 12 cannot reach or authenticate to the node;\n"
    "13 the backup is protected; 130 interrupted.";

struct Examples {
    std::string_view command;
    std::string_view lines;
};

// clang-format off
constexpr std::array<Examples, 28> all_examples{{
    {"", "  sudo rabbitmq-hot-backup create\n"
         "  sudo rabbitmq-hot-backup list\n"
         "  sudo rabbitmq-hot-backup verify latest\n"},
    {"create", "  sudo rabbitmq-hot-backup create\n"
               "  sudo rabbitmq-hot-backup create --repository /mnt/backups --rate-limit 50MB\n"},
    {"list", "  sudo rabbitmq-hot-backup list\n"
             "  rabbitmq-hot-backup list --repository /mnt/backups --json\n"},
    {"show", "  sudo rabbitmq-hot-backup show latest\n"
             "  sudo rabbitmq-hot-backup show --at \"2026-12-18 14:05\"\n"
             "  sudo rabbitmq-hot-backup show latest --list queues --sort messages --reverse\n"},
    {"diff", "  sudo rabbitmq-hot-backup diff 20261122T073241.512Z latest\n"
             "  sudo rabbitmq-hot-backup diff --at \"2 hours ago\"\n"},
    {"history", "  sudo rabbitmq-hot-backup history --queue orders --since \"2 hours ago\"\n"
                "  sudo rabbitmq-hot-backup history --deleted\n"},
    {"verify", "  sudo rabbitmq-hot-backup verify latest\n"
               "  sudo rabbitmq-hot-backup verify latest --boot\n"},
    {"definitions", "  sudo rabbitmq-hot-backup definitions latest --output definitions.json\n"},
    {"archive", "  sudo rabbitmq-hot-backup archive latest --output backup.tar\n"},
    {"copy", "  sudo rabbitmq-hot-backup copy --to /mnt/offsite\n"
             "  sudo rabbitmq-hot-backup copy latest --to /mnt/offsite\n"},
    {"restore", "  sudo rabbitmq-hot-backup restore latest "
                "--target-dir /var/lib/rabbitmq/mnesia/rabbit@HOST\n"
                "  sudo rabbitmq-hot-backup restore latest --queue orders\n"
                "  sudo rabbitmq-hot-backup restore --since 14:05 --queue orders\n"
                "  rabbitmq-hot-backup restore latest --queue orders --into amqps://USER@HOST\n"},
    {"messages", "  sudo rabbitmq-hot-backup messages latest --queue orders --count 20\n"
                 "  sudo rabbitmq-hot-backup messages latest --queue orders --grep order-1234\n"},
    {"search", "  sudo rabbitmq-hot-backup search order-1234\n"
               "  sudo rabbitmq-hot-backup search order-1234 --queue orders --since \"2 hours ago\"\n"},
    {"import", "  sudo rabbitmq-hot-backup import --queue orders messages.jsonl\n"},
    {"standby", "  sudo rabbitmq-hot-backup standby --into rabbit@HOST --repository /mnt/backups\n"
                "  sudo rabbitmq-hot-backup standby status\n"
                "  sudo rabbitmq-hot-backup standby promote --at 14:05\n"},
    {"delete", "  sudo rabbitmq-hot-backup delete 20261122T073241.512Z\n"},
    {"protect", "  sudo rabbitmq-hot-backup protect latest --reason \"before the upgrade\"\n"},
    {"unprotect", "  sudo rabbitmq-hot-backup unprotect 20261122T073241.512Z\n"},
    {"note", "  sudo rabbitmq-hot-backup note latest --text \"copied to tape\"\n"},
    {"key", "  sudo rabbitmq-hot-backup key create --key-file /etc/rabbitmq/hot-backup.key\n"
            "  sudo rabbitmq-hot-backup key export --key-file /etc/rabbitmq/hot-backup.key\n"
            "  rabbitmq-hot-backup key generate --key-file hot-backup.key\n"},
    {"check", "  sudo rabbitmq-hot-backup check\n"},
    {"status", "  sudo rabbitmq-hot-backup status\n"},
    {"unlock", "  sudo rabbitmq-hot-backup unlock\n"},
    {"tag", "  sudo rabbitmq-hot-backup tag latest --add before-upgrade\n"},
    {"help", "  rabbitmq-hot-backup help restore\n"},
    {"version", "  rabbitmq-hot-backup version\n"},
    {"completion", "  source <(rabbitmq-hot-backup completion bash)\n"
                   "  rabbitmq-hot-backup completion fish | source\n"},
    {"prune", "  sudo rabbitmq-hot-backup prune --keep-daily 7 --keep-weekly 4 --dry-run\n"},
}};
// clang-format on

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

// An option that requires another one is listed under the first option of that chain.
std::string section_of(const KnownCommand& command, const KnownOption& option) {
    if (option.common || option.names.back() == "--version") {
        return "Common options:";
    }
    const auto* first = &option;
    for (std::size_t depth = 0; depth < command.options.size(); ++depth) {
        if (const auto* needed = command.find(first->prerequisite)) {
            first = needed;
        }
    }
    return first == &option ? "Options:" : "Options for " + first->names.back() + ":";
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
        for (const auto& option : command.options) {
            entries += section_of(command, option) == title ? option_entry(option) : "";
        }
        text += entries.empty() ? "" : title + '\n' + entries + '\n';
    }
    return text;
}

}  // namespace

std::string help_footer(std::string_view command) {
    const auto* const examples = std::ranges::find(all_examples, command, &Examples::command);
    std::string text;
    if (examples != all_examples.end()) {
        text.append("Examples:\n").append(examples->lines).append("\n");
    }
    return text.append(exit_codes);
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

}  // namespace hot_backup
