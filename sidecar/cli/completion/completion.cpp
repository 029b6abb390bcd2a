// Shell completion: generates a script that completes commands, options, their choices and paths.
// For the names in a repository it runs the program on $PATH: see completion_names.cpp.
#include "sidecar/base/text.hpp"
#include "sidecar/cli/commands.hpp"

namespace hot_backup {
namespace {

// What the shell offers for a value.
struct Candidates {
    enum class Kind { words, files, directories, names };
    Kind kind = Kind::words;
    std::string words;  // separated by spaces; may be empty. For names: their kind
};

Candidates candidates_of(const CommandTree& tree, const KnownOption& option) {
    using Kind = Candidates::Kind;
    if (option.value == "FILE") {
        return {Kind::files, {}};
    }
    if (option.value == "DIR") {
        return {Kind::directories, {}};
    }
    if (option.value == "ID") {
        return {Kind::names, "backups"};
    }
    if (option.value == "TAG") {
        return {Kind::names, "tags"};
    }
    const auto name = option.names.empty() ? "" : option.names.back();
    if (name == "--queue" || name == "--exclude-queue") {
        return {Kind::names, "queues"};
    }
    if (name.ends_with("-vhost")) {
        return {Kind::names, "vhosts"};
    }
    const bool is_command = option.names.empty() && option.value == "COMMAND";
    return {Kind::words, joined(is_command ? tree.command_names() : option.choices, " ")};
}

std::string first_sentence(const std::string& text) {
    return std::string(trimmed(std::string_view(text).substr(0, text.find(". ")), "."));
}

std::string with_backslashes(std::string_view text, std::string_view special) {
    std::string result;
    for (const char character : text) {
        if (special.contains(character)) {
            result += '\\';
        }
        result += character;
    }
    return result;
}

std::string zsh_quoted(std::string_view text) {
    std::string result = "'";
    for (const char character : text) {
        result += character == '\'' ? std::string("'\\''") : std::string(1, character);
    }
    return result + "'";
}

std::string fish_quoted(std::string_view text) {
    return "'" + with_backslashes(text, "\\'") + "'";
}

// The options before the command whose value could be mistaken for the command.
std::vector<std::string> leading_value_options(const CommandTree& tree) {
    std::vector<std::string> names;
    for (const auto& option : tree.program.options) {
        if (option.takes_value()) {
            names.append_range(option.names);
        }
    }
    return names;
}

std::string bash_offer(const Candidates& candidates) {
    switch (candidates.kind) {
        case Candidates::Kind::files:
            return "offer=(-f)";
        case Candidates::Kind::directories:
            return "offer=(-d)";
        case Candidates::Kind::names:
            return "names=" + candidates.words;
        case Candidates::Kind::words:
            break;
    }
    return "offer=(-W '" + candidates.words + "')";
}

// The branches of `case "$command:$previous"` for one command.
std::string bash_branches(const CommandTree& tree, const KnownCommand& command,
                          const std::string& name, const Candidates& argument) {
    std::string text;
    std::vector<std::string> all_names;
    for (const auto& option : command.options) {
        all_names.append_range(option.names);
        if (option.takes_value()) {
            text += "        " + name + ":" + joined(option.names, " | " + name + ":") + ") " +
                    bash_offer(candidates_of(tree, option)) + " ;;\n";
        }
    }
    return text + "        " + name + ":*) " + bash_offer(argument) + "; options='" +
           joined(all_names, " ") + "' ;;\n";
}

std::string bash_script(const CommandTree& tree) {
    std::string text = R"sh(# bash completion for rabbitmq-hot-backup
_rabbitmq_hot_backup() {
    local current=${COMP_WORDS[COMP_CWORD]} previous
    local command='' options='' names='' offer=() i=$COMP_CWORD
    # Bash splits --option=value into three words, and s3://bucket too.
    [[ $current == = ]] && current=''
    while ((i > 1)) && [[ ${COMP_WORDS[i - 1]} != -* ]] &&
        [[ ${COMP_WORDS[i]} == [:=@]* || ${COMP_WORDS[i - 1]} != *[^:=@]* ]]; do
        ((i--))
    done
    previous=${COMP_WORDS[i - 1]}
    for ((i = 1; i < COMP_CWORD; i++)); do
        case ${COMP_WORDS[i]} in
            = | : | @ | )sh";
    text += joined(leading_value_options(tree), " | ") +
            ") [[ ${COMP_WORDS[i + 1]} == = ]] || ((i++)) ;;\n            " +
            joined(tree.command_names(), " | ") + R"sh() command=${COMP_WORDS[i]}; break ;;
        esac
    done
    case $command:$previous in
)sh";
    text += bash_branches(tree, tree.program, "",
                          {Candidates::Kind::words, joined(tree.command_names(), " ")});
    for (const auto& command : tree.commands) {
        text += bash_branches(
            tree, command, command.name,
            command.arguments.empty() ? Candidates() : candidates_of(tree, command.arguments[0]));
    }
    return text + R"sh(    esac
    if [[ $current == -* && -n $options ]]; then
        offer=(-W "$options")
    elif [[ -n $names ]]; then
        # Not through compgen, which would expand them.
        mapfile -t COMPREPLY < <(printf '%s\0' "$COMP_LINE" "${COMP_LINE:0:COMP_POINT}" "$2" |
            command rabbitmq-hot-backup complete-names --bash "$names" 2> /dev/null)
        return
    fi
    [[ ${offer[0]} == -W ]] || compopt -o filenames
    mapfile -t COMPREPLY < <(compgen "${offer[@]}" -- "$current")
}
complete -F _rabbitmq_hot_backup rabbitmq-hot-backup
)sh";
}

// The ":message:action" part of a specification for _arguments.
std::string zsh_value(const CommandTree& tree, const KnownOption& option) {
    const auto candidates = candidates_of(tree, option);
    const auto message = ":" + with_backslashes(option.value, ":") + ":";
    switch (candidates.kind) {
        case Candidates::Kind::files:
            return message + "_files";
        case Candidates::Kind::directories:
            return message + "_files -/";
        case Candidates::Kind::names:
            return message + "{_rabbitmq-hot-backup-names " + candidates.words + "}";
        case Candidates::Kind::words:
            break;
    }
    return message + (candidates.words.empty() ? " " : "(" + candidates.words + ")");
}

std::string zsh_specifications(const CommandTree& tree, const KnownCommand& command) {
    std::string text;
    const auto add = [&text](const std::string& specification) {
        text += " \\\n            " + zsh_quoted(specification);
    };
    for (const auto& option : command.options) {
        const auto description =
            "[" + with_backslashes(first_sentence(option.description), "\\[]:") + "]";
        for (const auto& name : option.names) {
            const auto* separator = name.starts_with("--") ? "=" : "+";
            add((option.repeatable ? "*" : "") + name +
                (option.takes_value() ? separator + description + zsh_value(tree, option)
                                      : description));
        }
    }
    for (const auto& argument : command.arguments) {
        add((argument.repeatable ? "*" : "") + zsh_value(tree, argument));
    }
    return text;
}

std::string zsh_script(const CommandTree& tree) {
    std::string text = R"sh(#compdef rabbitmq-hot-backup
_rabbitmq-hot-backup-names() {
    local -a expl names=(${(f)"$(printf '%s\0' "${(@Q)typed_words}" |
        command rabbitmq-hot-backup complete-names $1 2> /dev/null)"})
    _wanted $1 expl $1 compadd -a names
}
_rabbitmq-hot-backup() {
    local curcontext=$curcontext state state_descr line
    local -A opt_args
    local -a typed_words=("${words[@]}")
    local -a subcommands=(
)sh";
    for (const auto& command : tree.commands) {
        text += "        " + zsh_quoted(command.name + ":" + first_sentence(command.description)) +
                "\n";
    }
    text += "    )\n    _arguments -C -A '-*'" + zsh_specifications(tree, tree.program) +
            R"sh( \
            ':command:->command' '*::argument:->argument' && return
    case $state:$words[1] in
        command:*) _describe command subcommands ;;
)sh";
    for (const auto& command : tree.commands) {
        text += "        argument:" + command.name + ") _arguments" +
                zsh_specifications(tree, command) + " ;;\n";
    }
    return text + R"sh(    esac
}
# Works both when autoloaded from $fpath and when sourced.
if [[ $funcstack[1] == _rabbitmq-hot-backup ]]; then
    _rabbitmq-hot-backup "$@"
else
    compdef _rabbitmq-hot-backup rabbitmq-hot-backup
fi
)sh";
}

std::string fish_offer(const Candidates& candidates) {
    switch (candidates.kind) {
        case Candidates::Kind::files:
            return " -F";
        case Candidates::Kind::directories:
            return " -f -a '(__fish_complete_directories)'";
        case Candidates::Kind::names:
            return " -f -a '(__rabbitmq_hot_backup_names " + candidates.words + ")'";
        case Candidates::Kind::words:
            break;
    }
    return candidates.words.empty() ? " -f" : " -f -a " + fish_quoted(candidates.words);
}

std::string fish_condition(const std::string& command) {
    return "complete -c rabbitmq-hot-backup -n '__rabbitmq_hot_backup_is " + command + "'";
}

std::string fish_lines(const CommandTree& tree, const KnownCommand& command,
                       const std::string& name) {
    std::string text;
    for (const auto& option : command.options) {
        text += fish_condition(name);
        for (const auto& spelling : option.names) {
            text += spelling.starts_with("--") ? " -l " + spelling.substr(2)
                                               : " -s " + spelling.substr(1);
        }
        text += (option.takes_value() ? " -r" + fish_offer(candidates_of(tree, option)) : "") +
                " -d " + fish_quoted(first_sentence(option.description)) + "\n";
    }
    if (!command.arguments.empty()) {
        text += fish_condition(name) + fish_offer(candidates_of(tree, command.arguments[0])) + "\n";
    }
    return text;
}

std::string fish_script(const CommandTree& tree) {
    std::string text = R"sh(# fish completion for rabbitmq-hot-backup
# Succeeds if the line has the given command, or, without an argument, no command yet.
function __rabbitmq_hot_backup_is
    set -l words (commandline -opc)
    set -e words[1]
    while string match -q -- '-*' "$words[1]"
        contains -- $words[1] )sh";
    text += joined(leading_value_options(tree), " ") + R"sh(; and set -e words[1]
        set -e words[1]
    end
    test "$words[1]" = "$argv[1]"
end
function __rabbitmq_hot_backup_names
    command -q rabbitmq-hot-backup; or return
    string join0 -- (commandline -op) | command rabbitmq-hot-backup complete-names $argv 2> /dev/null
end
complete -c rabbitmq-hot-backup -f
)sh" + fish_lines(tree, tree.program, "");
    for (const auto& command : tree.commands) {
        text += fish_condition("") + " -a " + command.name + " -d " +
                fish_quoted(first_sentence(command.description)) + "\n" +
                fish_lines(tree, command, command.name);
    }
    return text;
}

std::string completion_script(const CommandTree& tree, std::string_view shell) {
    if (shell == "bash") {
        return bash_script(tree);
    }
    return shell == "zsh" ? zsh_script(tree) : fish_script(tree);
}

}  // namespace

void define_completion(Commands& commands) {
    commands.add_text({
        .name = "completion",
        .description = "Print a shell completion script.",
        .examples = "  source <(rabbitmq-hot-backup completion bash)\n"
                    "  rabbitmq-hot-backup completion fish | source\n",
        .bind =
            [](CLI::App& command) {
                command.add_option("SHELL")
                    ->description("bash, zsh or fish.")
                    ->required()
                    ->check(CLI::IsMember({"bash", "zsh", "fish"}));
            },
        .text =
            [](const CLI::App& command, const CommandTree& tree) {
                return completion_script(tree, given_value(command, "SHELL"));
            },
    });
}

}  // namespace hot_backup
