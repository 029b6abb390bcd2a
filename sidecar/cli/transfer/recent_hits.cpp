// Recent hits: `search --hits`, which prints the result of a recent search for the HTTP API.
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/transfer/search_command.hpp"
#include "sidecar/cli/transfer/search_hits.hpp"
#include "sidecar/transfer/source/recent_search.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void print_recent_warnings(const RecentMatches& matches, const Period& period, Output& output) {
    const auto& warnings = matches.warnings;
    const auto shown = std::min<std::size_t>(warnings.size(), 20);
    for (std::size_t number = 0; number < shown; ++number) {
        output.warning(printable(warnings[number]));
    }
    if (shown < warnings.size()) {
        output.warning(plural(warnings.size() - shown, "more warning", "more warnings"));
    }
    if (period.backups.empty()) {
        output.warning(
            "there is no backup in the period, so only streams and logged queues are searched");
    }
    if (matches.result.timed_out) {
        output.warning("not even one backup was searched completely: select fewer queues");
    }
}

void print_recent_summary(const RecentMatches& matches, Output& output) {
    const auto& since = matches.since;
    const char* limit = matches.result.has_more ? "hits" : "time";
    output.summary({{"complete", matches.is_complete()},
                    {"limited_by", matches.is_limited ? OrderedJson(limit) : OrderedJson()},
                    {"searched_since", since ? OrderedJson(to_text(*since)) : OrderedJson()},
                    {"backups", matches.result.backups.size()},
                    {"warnings", output.warnings()}});
}

}  // namespace

ExitCode recent_search_command(const SearchArguments& arguments, Output& output) {
    const auto repositories =
        open_cluster_repositories(arguments.repository, {.node = arguments.node}, output);
    const auto destination = [&] {
        const auto& node = arguments.node_state;
        return node ? RestoreDestination{node->node, true, node->data} : RestoreDestination();
    };
    const auto period = choose_period(repositories.front(), arguments.period, arguments.source,
                                      destination, output);
    const SearchLimits limits{
        arguments.hits, std::chrono::steady_clock::now() + std::chrono::seconds(arguments.seconds)};
    const bool selects_all = arguments.queues.empty() && arguments.vhosts.empty();
    PeriodSelection selection{{arguments.queues, arguments.vhosts, selects_all}};
    ReaderPins pins("search", output);

    const auto matches =
        search_recent_messages(repositories, period, selection, arguments.filter, limits, pins);
    const auto& result = matches.result;
    std::for_each(result.messages.rbegin(), result.messages.rend(), [&](const auto& found) {
        output.message(hit_json(found, result, arguments.filter, repositories.front()));
    });
    print_recent_warnings(matches, period, output);
    print_recent_summary(matches, output);
    return exit_done;
}

}  // namespace hot_backup
