#include "sidecar/cli/parsing/command_tree.hpp"

#include "sidecar/base/text.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::array<std::string_view, 13> common_option_names{"--repository",
                                                               "--key-file",
                                                               "--password-file",
                                                               "--password-command",
                                                               "--allow-unencrypted",
                                                               "--node",
                                                               "--longnames",
                                                               "--cookie-file",
                                                               "--tls",
                                                               "--json",
                                                               "--quiet",
                                                               "--verbose",
                                                               "--help"};

// CLI11 appends its validators to the type name: "ZONE:{local,utc}", "N:INT in [1 - 9]". A colon
// in brackets belongs to the placeholder: "USER[:GROUP]".
void read_type_name(const std::string& type_name, KnownOption& option) {
    const auto colon = type_name.find(':');
    const bool in_brackets = colon != std::string::npos && colon > 0 && type_name[colon - 1] == '[';
    option.value = type_name.substr(0, in_brackets ? type_name.find(':', colon + 1) : colon);
    if (const auto begin = type_name.find(":{"); begin != std::string::npos) {
        const auto end = type_name.find('}', begin);
        option.choices = CLI::detail::split(type_name.substr(begin + 2, end - begin - 2), ',');
    }
    if (option.value.empty()) {
        option.value = "VALUE";
    }
}

KnownOption known_option(const CLI::Option& option) {
    KnownOption known;
    for (const auto& name : option.get_snames()) {
        known.names.push_back("-" + name);
    }
    for (const auto& name : option.get_lnames()) {
        known.names.push_back("--" + name);
    }
    if (option.get_items_expected_max() > 0) {
        read_type_name(option.get_type_name(), known);
        const auto default_value = option.get_default_str();
        known.default_value = trimmed(default_value, "[]");
    }
    if (known.names.empty()) {
        known.value = option.get_name();
    }
    known.description = option.get_description();
    for (const auto* needed : option.get_needs()) {
        known.prerequisite = std::max(known.prerequisite, needed->get_name());
    }
    known.required = option.get_required();
    known.repeatable = option.get_expected_max() > 1 ||
                       option.get_multi_option_policy() == CLI::MultiOptionPolicy::TakeAll;
    known.common = std::ranges::contains(common_option_names, option.get_name());
    return known;
}

KnownCommand known_command(const CLI::App& command) {
    KnownCommand known{command.get_name(), command.get_description(), command.get_group(),
                       command.get_footer()};
    for (const auto* option : command.get_options()) {
        auto& listed = option->nonpositional() ? known.options : known.arguments;
        const bool is_hidden = option->get_group().empty() || option->get_group() == hidden_group;
        (is_hidden ? known.hidden_options : listed).push_back(known_option(*option));
    }
    // In a command that opens no repository, --key-file has a meaning of its own.
    for (auto& option : known.options) {
        if (option.names.back() == "--key-file" && known.find("--repository") == nullptr) {
            option.common = false;
        }
    }
    return known;
}

}  // namespace

const std::string& KnownOption::long_name() const {
    return *std::ranges::find_if(names, [](const auto& name) { return name.starts_with("--"); });
}

const KnownOption* KnownCommand::find(std::string_view option_name) const {
    const auto has_name = [&](const KnownOption& option) {
        return std::ranges::contains(option.names, option_name);
    };
    for (const auto* list : {&options, &hidden_options}) {
        if (const auto found = std::ranges::find_if(*list, has_name); found != list->end()) {
            return &*found;
        }
    }
    return nullptr;
}

const KnownCommand* CommandTree::find(std::string_view name) const {
    const auto found = std::ranges::find(commands, name, &KnownCommand::name);
    return found == commands.end() ? nullptr : &*found;
}

std::vector<std::string> CommandTree::command_names() const {
    std::vector<std::string> names(commands.size());
    std::ranges::transform(commands, names.begin(), &KnownCommand::name);
    return names;
}

CommandTree command_tree(const CLI::App& app) {
    CommandTree tree{known_command(app), {}};
    const auto is_public = [](const CLI::App* command) { return !command->get_group().empty(); };
    for (const auto* command : app.get_subcommands(is_public)) {
        tree.commands.push_back(known_command(*command));
        for (const auto& option : tree.commands.back().options) {
            if (option.common && tree.program.find(option.names.back()) == nullptr) {
                tree.program.options.push_back(option);
            }
        }
    }
    return tree;
}

std::vector<std::string> with_command_first(const CommandTree& tree,
                                            std::vector<std::string> words) {
    std::size_t position = 0;
    bool wants_help = false;
    while (position < words.size()) {
        const auto& word = words[position];
        const auto name = word.substr(0, word.starts_with("--") ? word.find('=') : 2);
        const auto* option = tree.program.find(name);
        if (option == nullptr || !option->common) {
            break;
        }
        wants_help = wants_help || option->names.back() == "--help";
        position += option->takes_value() && name == word ? 2U : 1U;
    }
    const auto command =
        words.begin() + static_cast<std::ptrdiff_t>(std::min(position, words.size()));
    if (command != words.end() && tree.find(*command) != nullptr) {
        std::rotate(words.begin(), command, command + 1);
    } else if (wants_help) {
        words = {std::ranges::contains(words, "-h") ? "-h" : "--help"};
    } else {
        words.erase(words.begin(), command);
    }
    return words;
}

}  // namespace hot_backup
