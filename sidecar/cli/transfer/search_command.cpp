#include "sidecar/cli/transfer/search_command.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/log_catch_up.hpp"
#include "sidecar/cli/transfer/search_hits.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void bind_search(CLI::App& command, SearchArguments& arguments) {
    add_repository(command, arguments.repository);
    add_message_filter(command, arguments.filter, "TEXT");
    add_match_by(command, arguments.filter);
    command.get_option("TEXT")->check(
        [](const std::string& text) { return text.empty() ? "the search string is empty" : ""; });
    add_value(command, "--queue", "PATTERN", arguments.queues,
              "Search only this queue: NAME, VHOST/NAME or a shell pattern. Can be repeated.")
        ->expected(1)
        ->allow_extra_args(false)
        ->take_all();
    add_value(
        command, "--vhost", "VHOST",
        [&arguments](const std::string& vhost) { arguments.vhosts = {vhost}; },
        "Virtual host of --queue NAME. Without --queue: search all its queues.");
    add_allow_minority(command, arguments.allow_minority);
    auto& period = arguments.period;
    add_period_limit(command, "--since", period.since, period.typed,
                     "Search only backups since this time, such as 14:05 or \"2 hours ago\". For a "
                     "stream or a logged queue: the messages that entered it since then.");
    add_period_limit(command, "--until", period.until, period.typed,
                     "Search only backups up to this time.");
    add_consumed(command, period);
    add_value(command, "--source", "NODE", arguments.source,
              "Node, cluster, identity or timeline whose backups to search, if the "
              "repository has several.");
    add_value(command, "--with", "DIR", arguments.repository.with,
              "Another repository that holds parts of a cluster's backups. Can be repeated.")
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

std::string sighting_text(const PeriodReader::Backup& backup) {
    return moment_text(backup.instant) + "  backup " + backup.id;
}

void print_found(const FoundMessage& found, const SearchResult& result, Output& output) {
    const auto& first = result.backups[found.first_backup];
    const auto& last = result.backups[found.last.backup];
    const auto number = found.last.position + 1;
    const auto excerpt = replace_invalid_utf8(found.excerpt.body);
    const auto field = replace_invalid_utf8(found.excerpt.field);
    output.line(printable(describe(found.queue)));
    output.line("  first seen  " + sighting_text(first));
    output.line("  last seen   " + sighting_text(last) +
                (found.from_log ? ", in its log" : ", message " + std::to_string(number)));
    if (!field.empty()) {
        output.line("  found in    " + printable(field));
    }
    output.line("  body        " + printable(excerpt) +
                (found.excerpt.body.size() < found.excerpt.body_bytes
                     ? " (of " + std::to_string(found.excerpt.body_bytes) + " bytes)"
                     : ""));
    output.message(match_json(found, result));
}

std::vector<std::string> print_restore_commands(const SearchResult& result, const Period& period,
                                                const Repository& repository,
                                                const SearchArguments& arguments, Output& output) {
    constexpr std::size_t most_hits = 100;
    if (result.messages.size() > most_hits) {
        output.paragraph(
            "To restore so many, give the same period and filter to `restore --queue NAME --since "
            "TIME`, with the text as --grep.");
        return {};
    }
    auto commands = restore_commands(result, period, repository);
    if (!commands.empty()) {
        output.line("To restore them, unless their queues still have them:");
    }
    for (auto& command : commands) {
        command += (arguments.node.given ? into_options(arguments.node.name) : "") +
                   (arguments.source.empty() ? "" : " --source " + shell_word(arguments.source)) +
                   repository_options(arguments.repository);
        output.command(command);
        command = replace_invalid_utf8(command);
    }
    return commands;
}

void throw_if_not_all_searched(const std::vector<Error>& errors) {
    if (errors.empty()) {
        return;
    }
    const bool damaged = std::ranges::contains(errors, ErrorCode::damaged, &Error::code);
    throw Error(
        damaged ? ErrorCode::damaged : ErrorCode::failed,
        std::string("the search is incomplete: ") + errors.front().what() +
            (errors.size() > 1 ? "; and " + std::to_string(errors.size() - 1) + " more" : ""),
        errors.front().hint());
}

ExitCode search_command(const SearchArguments& arguments, Output& output) {
    if (arguments.hits > 0) {
        return recent_search_command(arguments, output);
    }
    const auto limits = catch_up_for_reading(arguments.repository, arguments.node, arguments.period,
                                             arguments.source, output);
    const auto repositories =
        open_cluster_repositories(arguments.repository, {.node = arguments.node}, output);
    const auto period = choose_period(
        repositories.front(), limits, arguments.source, [] { return RestoreDestination(); },
        output);
    ReaderPins pins("search", output);
    pins.add(repositories, period.all_backups());
    PeriodSelection selection(
        {arguments.queues, arguments.vhosts, arguments.queues.empty() && arguments.vhosts.empty()});
    if (period.backups.empty() && !period.consumed) {
        output.warning(std::string("there is no backup in the period, so only streams ") +
                       (period.reads_logs() ? "and logged queues " : "") + "are searched");
    }
    std::vector<Error> errors;
    std::uint64_t bytes = 0;
    const auto left_out = [&](const Error& error) {
        errors.push_back(error);
        output.warning(printable(error.what()));
        output.message(
            {{"message_type", "not_searched"}, {"reason", error.what()}, {"hint", error.hint()}});
    };
    const auto before_read = [&](std::uint64_t size) {
        throw_if_interrupted();
        output.report_status("search", bytes += size, 0);
    };
    SearchCallbacks callbacks{left_out, before_read};
    const auto warn = [&](const std::string& text) { output.warning(printable(text)); };
    callbacks.log_warning = warn;
    callbacks.progress = [&](const WorkDone& work) { output.show_work("search", work); };
    if (arguments.allow_minority) {
        callbacks.minority = warn;
    }
    const auto result =
        search_messages(repositories, period, selection, arguments.filter, callbacks);
    for (const auto& found : result.messages) {
        throw_if_interrupted();
        if (Output::reader_left()) {
            return exit_failed;
        }
        print_found(found, result, output);
    }
    for (const auto& [queue, caveats] : result.caveats) {
        for (const auto& text : caveats.warnings(queue, CaveatNumbers::omitted)) {
            output.warning(printable(text));
        }
    }
    if (errors.empty()) {
        selection.throw_if_unmatched();
    }
    const auto commands =
        print_restore_commands(result, period, repositories.front(), arguments, output);
    output.line(plural(result.messages.size(), "message", "messages") + " found in " +
                plural(result.backups.size(), "backup", "backups"));
    output.summary({{"messages", result.messages.size()},
                    {"backups", result.backups.size()},
                    {"bytes", bytes},
                    {"restore_commands", commands},
                    {"not_searched", errors.size()},
                    {"warnings", output.warnings()}});
    throw_if_not_all_searched(errors);
    return exit_done;
}

}  // namespace

void define_search(Commands& commands) {
    commands.add<SearchArguments>({
        .name = "search",
        .description = "Search messages for a string, across queues and backups.",
        .examples =
            "  sudo rabbitmq-hot-backup search order-1234\n"
            "  sudo rabbitmq-hot-backup search order-1234 --queue orders --since \"2 hours ago\"\n",
        .bind = bind_search,
        .validate = validate_search,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = true, .node = arguments.node, .scratch = {ScratchUse::at_once}};
        },
        .run = search_command,
    });
}

}  // namespace hot_backup
