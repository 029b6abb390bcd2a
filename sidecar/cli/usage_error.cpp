#include "sidecar/cli/usage_error.hpp"

#include "sidecar/base/nearest.hpp"

#include <algorithm>
#include <optional>

namespace hot_backup {
namespace {

constexpr const char* program = "rabbitmq-hot-backup";

std::vector<std::string> names_of(const std::vector<KnownCommand>& commands) {
    std::vector<std::string> names;
    for (const auto& command : commands) {
        names.push_back(command.name);
    }
    return names;
}

std::string did_you_mean(const std::string& name) {
    return name.empty() ? "" : "Did you mean " + name + "? ";
}

std::string see_help(const std::string& command = {}) {
    return "See " + std::string(program) + " " + (command.empty() ? "" : command + " ") + "--help.";
}

// An option that the command does not have; `name` is without a value.
Error unknown_option(const KnownCommand& command, const std::string& name) {
    std::vector<std::string> names;
    for (const auto& option : command.options) {
        names.push_back(option.name);
    }
    // -repository: it was taken for -r and a value.
    const auto meant = nearest(name.starts_with("--") ? name : "-" + name, names);
    return {ErrorCode::usage, command.name + " has no option " + name,
            did_you_mean(meant) + see_help(command.name)};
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
        const auto known = std::ranges::find(command.options, is_long ? name : name.substr(0, 2),
                                             &KnownOption::name);
        const bool one_dash_too_few =
            !is_long && name.size() > 2 &&
            std::ranges::count(command.options, "-" + name, &KnownOption::name) > 0;
        if (known == command.options.end() || one_dash_too_few) {
            return unknown_option(command, name);
        }
        const bool has_value = is_long ? name != words[i] : words[i].size() > 2;
        i += known->takes_value && !has_value ? 1U : 0U;
    }
    return std::nullopt;
}

// The parser's own reasons are short to the point of riddles.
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
        reason += " do not go together";
    } else if (replace(": 1 required ", " needs a value: ")) {
        replace(" missing", "");
    } else if (!replace(" requires ", " only goes together with ")) {
        replace(": At Most 1 required but received ", ": only one is taken, not ");
    }
    return reason;
}

}  // namespace

Error usage_error(const std::vector<KnownCommand>& commands, const std::vector<std::string>& words,
                  const std::string& reason) {
    if (words.empty()) {
        return {ErrorCode::usage, "no command is given",
                "Begin with `" + std::string(program) + " create` or `list`. " + see_help()};
    }
    const auto& name = words.front();
    if (name.starts_with('-')) {
        return {ErrorCode::usage, "there is no command before " + name,
                "Options come after the command, as in `" + std::string(program) +
                    " list --json`. " + see_help()};
    }
    const auto command = std::ranges::find(commands, name, &KnownCommand::name);
    if (command == commands.end()) {
        return {ErrorCode::usage, "unknown command " + name,
                did_you_mean(nearest(name, names_of(commands))) + see_help()};
    }
    return find_unknown_option(*command, words)
        .value_or(Error(ErrorCode::usage, in_plain_words(reason), see_help(name)));
}

}  // namespace hot_backup
