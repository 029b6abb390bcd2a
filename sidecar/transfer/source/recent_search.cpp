#include "sidecar/transfer/source/recent_search.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class RecentSearch {
public:
    RecentSearch(const std::vector<Repository>& repositories, const Period& period,
                 PeriodSelection& selection, const MessageChoice& choice,
                 const SearchLimits& limits, PinSet& pins)
        : repositories_(repositories),
          period_(period),
          selection_(selection),
          choice_(choice),
          limits_(limits),
          pins_(pins) {}

    RecentMatches run() {
        auto pass = search_last(1);
        for (Seconds per_backup{}; !is_whole(pass) && !pass.is_cut_short();) {
            const auto size = next_size(pass, per_backup);
            if (size == pass.backups) {
                break;
            }
            auto longer = search_last(size);
            if (longer.found.result.timed_out) {
                break;
            }
            per_backup = (longer.time - pass.time) / (size - pass.backups);
            pass = std::move(longer);
        }
        pass.found.is_limited = pass.is_cut_short() || !is_whole(pass);
        return std::move(pass.found);
    }

private:
    using Clock = std::chrono::steady_clock;
    using Seconds = std::chrono::duration<double>;

    struct Pass {
        std::size_t backups = 0;
        RecentMatches found = {};
        Seconds time = {};

        bool is_cut_short() const { return found.result.timed_out || found.result.has_more; }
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
        auto& found = pass.found;
        auto period = period_;
        if (!is_whole(pass)) {
            const auto first = period.backups.end() - static_cast<std::ptrdiff_t>(backups);
            period.since = found.since = instant_or_start(*(first - 1));
            period.earlier.assign(period.reads_logs() ? 1 : 0, *(first - 1));
            period.backups.erase(period.backups.begin(), first);
        }
        pins_.add(repositories_, period.all_backups());
        SearchCallbacks callbacks{[&](const Error& error) {
                                      found.has_gaps = true;
                                      found.warnings.emplace_back(error.what());
                                  },
                                  [](std::uint64_t) { throw_if_interrupted(); }};
        callbacks.log_warning = [&](const std::string& text) { found.warnings.push_back(text); };
        found.result =
            search_messages(repositories_, period, selection_, choice_, callbacks, limits_);
        for (const auto& [queue, caveats] : found.result.caveats) {
            found.warnings.append_range(caveats.warnings(queue, CaveatNumbers::omitted));
        }
        pass.time = Clock::now() - start;
        return pass;
    }

    const std::vector<Repository>& repositories_;
    const Period& period_;
    PeriodSelection& selection_;
    const MessageChoice& choice_;
    const SearchLimits& limits_;
    PinSet& pins_;
};

}  // namespace

RecentMatches search_recent_messages(const std::vector<Repository>& repositories,
                                     const Period& period, PeriodSelection& selection,
                                     const MessageChoice& choice, const SearchLimits& limits,
                                     PinSet& pins) {
    auto matches = RecentSearch(repositories, period, selection, choice, limits, pins).run();
    if (matches.is_complete()) {
        selection.throw_if_unmatched();
    }
    return matches;
}

}  // namespace hot_backup
