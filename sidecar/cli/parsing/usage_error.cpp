#include "sidecar/cli/parsing/usage_error.hpp"

#include "sidecar/base/nearest.hpp"

#include <algorithm>
#include <array>
#include <optional>

namespace hot_backup {
namespace {

// A command of restic or pgBackRest, and what to use here.
struct ForeignCommand {
    std::string_view name;
    std::string_view advice;
};

constexpr std::array<ForeignCommand, 6> foreign_commands{{
    {"backup", "Use `create` to create a backup."},
    {"init",
     "The first `create` initializes the repository. For an encrypted one, run `key create` "
     "first."},
    {"snapshots", "Use `list` to list the backups."},
    {"info", "Use `list` to list the backups, and `show` for the details of one."},
    {"forget", "Use `prune` to apply retention rules, or `delete` to delete backups by ID."},
    {"expire", "Use `prune` to apply retention rules, or `prune --configured` for the node's."},
}};

std::string did_you_mean(const std::string& name) {
    return name.empty() ? "" : "Did you mean " + name + "? ";
}

std::string see_help(const std::string& command = {}) {
    return "See " + std::string(program_name) + " " + (command.empty() ? "" : command + " ") +
           "--help.";
}

// `name` is without a value.
std::string nearest_option(const KnownCommand& command, const std::string& name) {
    std::vector<std::string> names;
    for (const auto& option : command.options) {
        names.insert(names.end(), option.names.rbegin(), option.names.rend());
    }
    // -repository: it was taken for -r and a value.
    return nearest(name.starts_with("--") ? name : "-" + name, names);
}

// The first option that the command does not have.
std::optional<Error> find_unknown_option(const KnownCommand& command,
                                         const std::vector<std::string>& words) {
    for (std::size_t i = 1; i < words.size() && words[i] != "--"; ++i) {
        const auto name = words[i].substr(0, words[i].find('='));
        const bool is_long = name.starts_with("--");
        if (!is_long && (name.size() < 2 || name.front() != '-')) {
            continue;
        }
        // A short one may have its value behind it.
        const auto* known = command.find(is_long ? name : name.substr(0, 2));
        const bool one_dash_too_few = !is_long && command.find("-" + name) != nullptr;
        if (known == nullptr || one_dash_too_few) {
            return Error(ErrorCode::usage, command.name + " has no option " + name,
                         did_you_mean(nearest_option(command, name)) + see_help(command.name));
        }
        const bool has_value = is_long ? name != words[i] : words[i].size() > 2;
        i += known->takes_value() && !has_value ? 1U : 0U;
    }
    return std::nullopt;
}

Error misplaced_option(const CommandTree& tree, const std::string& word) {
    const auto name = word.substr(0, word.find('='));
    if (std::ranges::any_of(tree.commands, [&](const KnownCommand& command) {
            return command.find(name) != nullptr;
        })) {
        return {ErrorCode::usage, name + " must come after the command",
                "Only common options, such as --repository and --json, may come before it. " +
                    see_help()};
    }
    return {ErrorCode::usage, "unknown option " + name,
            did_you_mean(nearest_option(tree.program, name)) + see_help()};
}

// Rewords the messages of CLI11 that are hard to understand.
std::string in_plain_words(std::string reason) {
    const auto replace = [&reason](std::string_view words, std::string_view plain) {
        const auto place = reason.find(words);
        if (place == std::string::npos) {
            return false;
        }
        reason.replace(place, words.size(), plain);
        return true;
    };
    if (replace(" excludes ", " and ")) {
        reason += " cannot be used together";
    } else if (replace(": 1 required ", " needs a value: ")) {
        replace(" missing", "");
        reason.resize(std::min({reason.size(), reason.find(":{"), reason.find(":INT in")}));
    } else if (replace(" not in {", " is not one of: ")) {
        replace("}", "");
    } else {
        replace(": At Most 1 required but received ", ": expected one value, got ");
        replace("The following argument was not expected:", "unexpected argument:");
        replace("The following arguments were not expected:", "unexpected arguments:");
        replace("Could not convert:", "invalid value:");
    }
    return reason;
}

}  // namespace

Error unknown_command(const CommandTree& tree, const std::string& name) {
    const auto* foreign = std::ranges::find(foreign_commands, name, &ForeignCommand::name);
    return {
        ErrorCode::usage, "unknown command " + name,
        (foreign != foreign_commands.end() ? std::string(foreign->advice) + " "
                                           : did_you_mean(nearest(name, tree.command_names()))) +
            see_help()};
}

Error usage_error(const CommandTree& tree, const std::vector<std::string>& words,
                  const std::string& reason) {
    if (words.empty()) {
        return {ErrorCode::usage, "no command given",
                "Start with `" + std::string(program_name) + " create` or `list`. " + see_help()};
    }
    const auto& name = words.front();
    if (name.starts_with('-')) {
        return misplaced_option(tree, name);
    }
    const auto* command = tree.find(name);
    if (command == nullptr) {
        return unknown_command(tree, name);
    }
    return find_unknown_option(*command, words)
        .value_or(Error(ErrorCode::usage, in_plain_words(reason), see_help(name)));
}

}  // namespace hot_backup
