// Replay gaps: accounts for the period of one queue. Its sources add the intervals that they have
// proven, and the gaps within those. Whatever remains is a gap too. One failure may leave several
// overlapping gaps, which become one error.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/contents/queue_result.hpp"
#include "sidecar/contents/replay/period.hpp"

#include <functional>
#include <map>

namespace hot_backup {

class ReplayGaps {
public:
    // The period outlives it.
    ReplayGaps(const Period& period, QueueName queue, std::function<void(const Error&)> report)
        : period_(period), queue_(std::move(queue)), report_(std::move(report)) {}

    const QueueName& queue() const noexcept { return queue_; }

    void add(Timestamp from, Timestamp to, const std::string& cause);
    // Records that messages that were waiting at --since may be missing.
    void add_unknown_start();
    // Reports the gaps added since the last call.
    void flush();

    void prove(Timestamp from, Timestamp to);
    // For an error that the caller reports itself.
    void add_unreadable(ResultGap gap) { found_.push_back(std::move(gap)); }
    // Reports what is not proven up to `end`, and returns all gaps. `last_backup` explains a
    // missing end.
    std::vector<ResultGap> conclude(Timestamp end, Timestamp last_backup);

private:
    const Period& period_;
    QueueName queue_;
    std::function<void(const Error&)> report_;
    std::multimap<Timestamp, std::pair<Timestamp, std::string>> pending_;  // by their start
    std::pair<Timestamp, Timestamp> last_reported_;
    std::vector<std::pair<Timestamp, Timestamp>> proven_;
    std::vector<ResultGap> found_;
};

}  // namespace hot_backup
