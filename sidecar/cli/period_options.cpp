#include "sidecar/base/moment.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

CLI::Option* add_limit(CLI::App& command, const char* name, std::optional<Timestamp>& moment,
                       std::string& typed, const char* description) {
    return command
        .add_option_function<std::string>(
            name,
            [name, &moment, &typed](const std::string& text) {
                moment = parse_moment(text, now());
                typed += std::string(typed.empty() ? "" : " ") + name + " " + text;
            },
            description)
        ->type_name("TIME");
}

CLI::Option* add_consumed(CLI::App& command, PeriodArguments& period) {
    return command.add_flag_callback(
        "--consumed",
        [&period] {
            period.consumed = true;
            period.typed += " --consumed";
        },
        "Include the consumed messages of quorum queues that the backups still have. Gaps are "
        "reported, with exit status 1.");
}

CLI::Option* add_as_of(CLI::App& command, PeriodArguments& period) {
    return command
        .add_option_function<std::string>(
            "--as-of",
            [&period](const std::string& text) {
                period.since = period.until = parse_moment(text, now());
                period.typed = "--as-of " + text;
                period.as_of = true;
            },
            "Instead of an ID: exactly what a quorum queue held at this time, even between two "
            "backups.")
        ->type_name("TIME")
        ->excludes("--since", "--until", "--consumed");
}

}  // namespace

void add_restore_period(CLI::App& restore, PeriodArguments& period) {
    auto* since = add_limit(
        restore, "--since", period.since, period.typed,
        "Instead of an ID: restore each message found in any backup since this "
        "time, once. For a stream or a logged queue: the messages that entered it since then.");
    add_limit(restore, "--until", period.until, period.typed, "End of the period. Default: now.")
        ->needs(since);
    add_consumed(restore, period)->needs(since);
    auto* as_of = add_as_of(restore, period);
    for (const auto* other : {"--target-dir", "--at", "--tag", "--message", "--boot",
                              "--definitions-only", "--delayed-only"}) {
        since->excludes(restore.get_option(other));
        as_of->excludes(restore.get_option(other));
    }
}

void add_messages_period(CLI::App& messages, MessagesArguments& arguments) {
    auto& period = arguments.period;
    for (auto* limit :
         {add_limit(
              messages, "--since", period.since, period.typed,
              "Instead of an ID: print each message found in any backup since this time, "
              "once. For a stream or a logged queue: the messages that entered it since then."),
          add_limit(messages, "--until", period.until, period.typed,
                    "End of the period. Default: now."),
          add_consumed(messages, period), add_as_of(messages, period)}) {
        limit->excludes("--at", "--tag", "--boot", "--serve", "--page", "--from-directory");
    }
    messages
        .add_option("--source", arguments.backup.source,
                    "For a period: the node, cluster, identity or timeline whose backups to read.")
        ->type_name("NODE");
}

void bind_search(CLI::App& command, SearchArguments& arguments) {
    add_repository(command, arguments.repository);
    add_message_filter(command, arguments.filter, "TEXT");
    add_match_by(command, arguments.filter);
    command.get_option("TEXT")->check(
        [](const std::string& text) { return text.empty() ? "the search string is empty" : ""; });
    command
        .add_option("--queue", arguments.queues,
                    "Search only this queue: NAME, VHOST/NAME or a shell pattern. Can be repeated.")
        ->type_name("PATTERN")
        ->expected(1)
        ->allow_extra_args(false)
        ->take_all();
    command
        .add_option_function<std::string>(
            "--vhost", [&arguments](const std::string& vhost) { arguments.vhosts = {vhost}; },
            "Virtual host of --queue NAME. Without --queue: search all its queues.")
        ->type_name("VHOST");
    add_allow_minority(command, arguments.allow_minority);
    auto& period = arguments.period;
    add_limit(command, "--since", period.since, period.typed,
              "Search only backups since this time, such as 14:05 or \"2 hours ago\". For a "
              "stream or a logged queue: the messages that entered it since then.");
    add_limit(command, "--until", period.until, period.typed,
              "Search only backups up to this time.");
    add_consumed(command, period);
    command
        .add_option("--source", arguments.source,
                    "Node, cluster, identity or timeline whose backups to search, if the "
                    "repository has several.")
        ->type_name("NODE");
    command
        .add_option("--with", arguments.repository.with,
                    "Another repository that holds parts of a cluster's backups. Can be repeated.")
        ->type_name("DIR")
        ->allow_extra_args(false);
    add_log_node(command, arguments.node);
    // For the plugin, whose TEXT may look like an option.
    command.add_option("--grep", arguments.filter.text)->group("");
    command.add_option("--hits", arguments.hits)->group("");
    command.add_option("--seconds", arguments.seconds)->group("");
    add_node_state(command, arguments.node_state);
}

void validate_search(const CLI::App&, SearchArguments& arguments) {
    check_period(arguments.period);
    check_filter_options(arguments.filter);
    if (!arguments.filter.filters_content()) {
        throw Error(
            ErrorCode::usage, "search needs TEXT or a filter",
            "Name the text to find, or use --header, --property, --routing-key or --only-ids.");
    }
}

}  // namespace hot_backup
