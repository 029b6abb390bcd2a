// The options of the message filter, which `messages`, `search` and `restore` share.
#include "sidecar/cli/parser.hpp"
#include "sidecar/transfer/messages/content_filter.hpp"

namespace hot_backup {
namespace {

CLI::Option* repeatable_filter(CLI::Option* option, const char* value_name) {
    return option->type_name(value_name)->expected(1)->allow_extra_args(false)->take_all();
}

// NAMEs takes a file. The hidden NAME takes an ID: the plugin must not name files for its users.
void add_id_options(CLI::App& command, const std::string& name, std::optional<IdList>& list,
                    const char* description, std::vector<CLI::Option*>& options) {
    auto* file = command.add_option_function<std::string>(
        name + "s", [&list](const std::string& path) { list.emplace(read_id_file(path)); },
        description);
    auto* single = command.add_option_function<std::vector<std::string>>(
        name,
        [&list](const std::vector<std::string>& ids) { list.emplace(with_trimmed_ids(ids)); });
    options.push_back(file->type_name("FILE"));
    options.push_back(repeatable_filter(single, "ID")->group("")->excludes(file));
}

}  // namespace

std::vector<CLI::Option*> add_message_filter(CLI::App& command, MessageChoice& choice,
                                             const std::string& text_option) {
    auto* text = command.add_option(
        text_option, choice.text,
        "Select messages whose decoded body, routing key, properties or headers contain TEXT.");
    std::vector<CLI::Option*> options{
        text->type_name("TEXT"),
        command.add_flag("--regex", choice.regex, "TEXT is a regular expression (PCRE2)."),
        command.add_flag("--ignore-case", choice.ignore_case,
                         "Ignore case in TEXT, --header, --property and --routing-key."),
        repeatable_filter(
            command.add_option(
                "--header", choice.headers,
                "Select messages with this header value. If repeated, all must match."),
            "NAME=VALUE"),
        repeatable_filter(command.add_option("--property", choice.properties,
                                             "Select messages with this property value, such as "
                                             "type=invoice. If repeated, all must match."),
                          "NAME=VALUE"),
        add_value(
            command, "--routing-key", "PATTERN",
            [&choice](const std::string& key) { choice.routing_key = key; },
            "Select messages whose routing key matches this topic pattern, such as order.#.")};
    add_id_options(command, "--only-id", choice.only_ids,
                   "Select messages whose ID is in this file, one per line.", options);
    add_id_options(command, "--skip-id", choice.skip_ids,
                   "Skip messages whose ID is in this file, one per line.", options);
    options.push_back(
        repeatable_filter(command.add_option("--only-digest", choice.only_digests), "DIGEST")
            ->delimiter(',')
            ->group(""));
    return options;
}

CLI::Option* add_match_by(CLI::App& command, MessageChoice& choice) {
    return add_value(
        command, "--match-by", "KEY",
        [&choice](const std::string& key) { choice.match_by = MessageKey::parse(key); },
        "Identify messages by the application's ID: message-id or header:NAME. Default for ID "
        "files: message-id.");
}

void check_filter_options(const MessageChoice& choice) {
    if (choice.regex && choice.text.empty()) {
        throw Error(ErrorCode::usage, "--regex needs a text to search for",
                    "Pass the expression with --grep, or as the TEXT of `search`.");
    }
    validate_filter(choice);
}

}  // namespace hot_backup
