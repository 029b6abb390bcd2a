#include "sidecar/contents/history/queue_backlogs.hpp"

#include <algorithm>
#include <map>

namespace hot_backup {
namespace {

// Publishers may refill a purged queue to a half before it is looked at.
constexpr std::uint64_t emptied_ratio = 2;
constexpr std::uint64_t similar_ratio = 10;
constexpr std::uint64_t smallest_standing_backlog = 10;
constexpr std::ptrdiff_t routine_repeats = 2;
constexpr std::chrono::hours recent_loss_age{24};

struct BacklogPoint {
    std::size_t index = 0;  // in the series
    std::uint64_t messages = 0;
};

// The depths of one queue in the backups that were read, oldest first.
struct BacklogCurve {
    std::vector<BacklogPoint> points;

    bool vanishes_after(std::size_t at) const {
        return points[at].messages > 0 &&
               points[at + 1].messages <= points[at].messages / emptied_ratio;
    }

    // The last backlog that vanished, unless the queue was as long again since.
    std::optional<std::size_t> last_vanished() const {
        std::uint64_t highest_since = 0;
        for (std::size_t after = points.size(); after-- > 1;) {
            highest_since = std::max(highest_since, points[after].messages);
            if (vanishes_after(after - 1) && highest_since < points[after - 1].messages &&
                !is_routine(after - 1)) {
                return after - 1;
            }
        }
        return std::nullopt;
    }

    bool is_routine(std::size_t at) const {
        std::ptrdiff_t similar = 0;
        for (std::size_t other = 0; other + 1 < points.size(); ++other) {
            similar += other != at && vanishes_after(other) &&
                       points[other].messages > points[at].messages / similar_ratio;
        }
        return similar >= routine_repeats;
    }

    bool is_shrinking(std::size_t at) const {
        return at > 0 && points[at - 1].messages > points[at].messages + points[at].messages / 2;
    }

    bool is_standing(std::size_t at) const {
        return at > 0 &&
               std::min(points[at - 1].messages, points[at].messages) >= smallest_standing_backlog;
    }
};

class BacklogFinder {
public:
    explicit BacklogFinder(const BackupSeries& series)
        : series_(series),
          sampler_(series, [this](std::size_t index, const BackupListing& queues, bool damaged) {
              if (!damaged) {
                  listings_[index] = queues;
              }
          }) {}

    std::vector<QueueBacklog> find() {
        sampler_.sample(ReadDeadline(series_.budget));
        if (listings_.empty()) {
            return {};
        }
        const ReadDeadline deadline(series_.budget);
        for (const auto& [name, type] : listings_.rbegin()->second.catalogue->entries()) {
            if (type == QueueType::stream) {
                continue;
            }
            auto curve = curve_of(name);
            while (!deadline.has_passed() && (narrow(curve) || count(name, curve))) {
                curve = curve_of(name);
            }
            if (const auto at = recently_vanished(curve)) {
                add(name, curve, *at, curve.points[*at].messages);
            }
            if (const auto& points = curve.points; !points.empty() && points.back().messages > 0) {
                add(name, curve, points.size() - 1, points.back().messages / emptied_ratio + 1);
            }
        }
        return std::move(found_);
    }

private:
    BacklogCurve curve_of(const QueueName& name) const {
        BacklogCurve curve;
        const QueueCatalogue* catalogue = nullptr;
        std::optional<std::size_t> position;
        for (const auto& [index, listing] : listings_) {
            if (catalogue != listing.catalogue.get()) {
                catalogue = listing.catalogue.get();
                position = catalogue->find(name);
            }
            if (!position && !series_.backups[index]->missing_nodes().empty()) {
                continue;
            }
            if (!position) {
                curve.points.push_back({index, 0});  // a client may declare a deleted queue again
            } else if (listing.depths[*position].basis != RecordedDepth::Basis::unknown) {
                curve.points.push_back({index, listing.depths[*position].messages});
            }
        }
        return curve;
    }

    std::optional<std::size_t> recently_vanished(const BacklogCurve& curve) const {
        const auto at = curve.last_vanished();
        return at && series_.backups[curve.points[*at + 1].index]->instant + recent_loss_age >=
                           series_.backups.back()->instant
                   ? at
                   : std::nullopt;
    }

    // Reads one more backup next to the vanished backlog. False: its neighbours are known.
    bool narrow(const BacklogCurve& curve) {
        const auto at = recently_vanished(curve);
        if (!at) {
            return false;
        }
        const auto index = curve.points[*at].index;
        auto unread = sampler_.unread_between(index, curve.points[*at + 1].index);
        if (!unread && index >= 2) {
            unread = sampler_.unread_between(index - 2, index);
        }
        if (unread) {
            sampler_.read(*unread);
        }
        return unread.has_value();
    }

    // Statistics may still show a backlog that is gone. Counts one such depth in the queue's files.
    bool count(const QueueName& name, const BacklogCurve& curve) {
        if (curve.points.empty() || counts_left_ == 0) {
            return false;
        }
        const auto point = curve.points[recently_vanished(curve).value_or(curve.points.size() - 1)];
        auto& listing = listings_.at(point.index);
        const auto position = listing.catalogue->find(name);
        if (point.messages == 0 ||
            listing.depths[position.value()].basis == RecordedDepth::Basis::flush) {
            return false;
        }
        --counts_left_;
        auto queue = listing.queue(*position);
        sampler_.count(point.index, {&queue});
        listing.depths[*position] = {RecordedDepth::Basis::flush, messages_of(queue).value_or(0)};
        return true;
    }

    void add(const QueueName& name, const BacklogCurve& curve, std::size_t at,
             std::uint64_t lost_below) {
        if (curve.is_routine(at) || curve.is_shrinking(at)) {
            return;
        }
        const auto index = curve.points[at].index;
        const auto& listing = listings_.at(index);
        found_.push_back({listing.queue(listing.catalogue->find(name).value()),
                          series_.backups[index], lost_below, curve.is_standing(at)});
    }

    const BackupSeries& series_;
    std::map<std::size_t, BackupListing> listings_;
    std::vector<QueueBacklog> found_;
    std::size_t counts_left_ = 8;
    BackupSampler sampler_;
};

}  // namespace

std::vector<QueueBacklog> find_queue_backlogs(const BackupSeries& series) {
    return BacklogFinder(series).find();
}

}  // namespace hot_backup
