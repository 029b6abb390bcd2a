// Recent search: `search` for the HTTP API, which is limited in time and hits.
//
// Backups can only be read oldest first, but the newest matter most. So it searches the end of the
// period, then ever longer ends, and reports the longest that it completed.
#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/transfer/search_command.hpp"
#include "sidecar/cli/transfer/search_hits.hpp"
#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class RecentSearch {
public:
    RecentSearch(const SearchArguments& arguments, Output& output)
        : arguments_(arguments), output_(output) {}

    void run() {
        auto pass = search_last(1);
        for (Seconds per_backup{}; !is_whole(pass) && !pass.is_cut_short();) {
            const auto size = next_size(pass, per_backup);
            if (size == pass.backups) {
                break;
            }
            auto longer = search_last(size);
            if (longer.result.timed_out) {
                break;
            }
            per_backup = (longer.time - pass.time) / (size - pass.backups);
            pass = std::move(longer);
        }
        print(pass);
    }

private:
    using Clock = std::chrono::steady_clock;
    using Seconds = std::chrono::duration<double>;

    struct Pass {
        std::size_t backups = 0;
        std::optional<Timestamp> since = {};  // none: that of the period
        SearchResult result = {};
        std::vector<std::string> warnings = {};
        bool has_gaps = false;
        Seconds time = {};

        bool is_cut_short() const { return result.timed_out || result.has_more; }
    };

    bool is_whole(const Pass& pass) const { return pass.backups >= period_.backups.size(); }

    // As many backups as the remaining time probably allows.
    std::size_t next_size(const Pass& pass, Seconds per_backup) const {
        constexpr std::size_t growth = 8;
        constexpr double margin = 0.7;
        const auto most = std::min(pass.backups * growth, period_.backups.size());
        const Seconds spare = (limits_.deadline - Clock::now()) * margin - pass.time;
        const double affordable = std::max(0.0, spare / std::max(per_backup, Seconds(1e-6)));
        return std::min(most, pass.backups + static_cast<std::size_t>(affordable));
    }

    Timestamp instant_or_start(const std::string& backup) const try {
        return repositories_.front().read_summary(backup).instant;
    } catch (const Error&) {
        return time_of_backup(backup);
    }

    Pass search_last(std::size_t backups) {
        const auto start = Clock::now();
        Pass pass{backups};
        auto period = period_;
        if (!is_whole(pass)) {
            const auto first = period.backups.end() - static_cast<std::ptrdiff_t>(backups);
            period.since = pass.since = instant_or_start(*(first - 1));
            period.earlier.assign(period.reads_logs() ? 1 : 0, *(first - 1));
            period.backups.erase(period.backups.begin(), first);
        }
        pins_.add(repositories_, period.all_backups());
        SearchCallbacks callbacks{[&](const Error& error) {
                                      pass.has_gaps = true;
                                      pass.warnings.emplace_back(error.what());
                                  },
                                  [](std::uint64_t) { throw_if_interrupted(); }};
        callbacks.log_warning = [&](const std::string& text) { pass.warnings.push_back(text); };
        pass.result = search_messages(repositories_, period, selection_, arguments_.filter,
                                      callbacks, limits_);
        for (const auto& [queue, caveats] : pass.result.caveats) {
            std::ranges::copy(caveats.warnings(queue, CaveatNumbers::omitted),
                              std::back_inserter(pass.warnings));
        }
        pass.time = Clock::now() - start;
        return pass;
    }

    void print_warnings(const std::vector<std::string>& warnings) {
        const auto shown = std::min<std::size_t>(warnings.size(), 20);
        for (std::size_t number = 0; number < shown; ++number) {
            output_.warning(printable(warnings[number]));
        }
        if (shown < warnings.size()) {
            output_.warning(plural(warnings.size() - shown, "more warning", "more warnings"));
        }
        if (period_.backups.empty()) {
            output_.warning(
                "there is no backup in the period, so only streams and logged queues are searched");
        }
    }

    void print(const Pass& pass) {
        const auto& result = pass.result;
        const bool is_limited = pass.is_cut_short() || !is_whole(pass);
        if (!is_limited && !pass.has_gaps) {
            selection_.throw_if_unmatched();
        }
        std::for_each(result.messages.rbegin(), result.messages.rend(), [&](const auto& found) {
            output_.message(hit_json(found, result, arguments_.filter, repositories_.front()));
        });
        print_warnings(pass.warnings);
        if (result.timed_out) {
            output_.warning("not even one backup was searched completely: select fewer queues");
        }
        output_.summary(
            {{"complete", !is_limited && !pass.has_gaps},
             {"limited_by",
              is_limited ? OrderedJson(result.has_more ? "hits" : "time") : OrderedJson()},
             {"searched_since", pass.since ? OrderedJson(to_text(*pass.since)) : OrderedJson()},
             {"backups", result.backups.size()},
             {"warnings", output_.warnings()}});
    }

    RestoreDestination destination() const {
        const auto& node = arguments_.node_state;
        return node ? RestoreDestination{node->node, true, node->data} : RestoreDestination();
    }

    const SearchArguments& arguments_;
    Output& output_;
    const std::vector<Repository> repositories_ =
        open_cluster_repositories(arguments_.repository, {.node = arguments_.node}, output_);
    const Period period_ = choose_period(
        repositories_.front(), arguments_.period, arguments_.source,
        [this] { return destination(); }, output_);
    const SearchLimits limits_{arguments_.hits,
                               Clock::now() + std::chrono::seconds(arguments_.seconds)};
    PeriodSelection selection_{{arguments_.queues, arguments_.vhosts,
                                arguments_.queues.empty() && arguments_.vhosts.empty()}};
    ReaderPins pins_{"search", output_};
};

}  // namespace

ExitCode recent_search_command(const SearchArguments& arguments, Output& output) {
    RecentSearch(arguments, output).run();
    return exit_done;
}

}  // namespace hot_backup
