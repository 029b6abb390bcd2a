#include "sidecar/contents/history/queue_history.hpp"

#include "sidecar/base/nearest.hpp"
#include "sidecar/contents/history/readable_backups.hpp"

#include <algorithm>
#include <map>

namespace hot_backup {
namespace {

// In a longer series, a queue's own count at the flush is checked only where it matters.
constexpr std::size_t longest_counted_series = 50;
// What is examined in a sample of a long series.
constexpr std::size_t sample_falls = 5;
constexpr std::size_t sample_counts = 2;

std::optional<std::uint64_t> depth_of(const QueueDepth& depth) {
    return depth.queue ? messages_of(*depth.queue) : std::nullopt;
}

// Indexes are those of the series until finish().
class HistoryReader {
public:
    HistoryReader(const BackupSeries& series, const std::vector<QueueName>& names)
        : series_(series),
          names_(names),
          sampler_(series, [this](std::size_t index, const BackupListing& queues, bool damaged) {
              take(index, queues, damaged);
          }) {}

    QueueHistory read() {
        sampler_.sample(ReadDeadline(series_.budget));
        if (choose_name()) {
            read_suspects();
            if (const std::size_t newest = points_.rbegin()->first; is_uncounted(newest)) {
                count(newest);
            }
            // The latest fall is what the operator is looking for, so it has a budget of its own.
            refine_falls(ReadDeadline(series_.budget), 1);
            const ReadDeadline deadline(series_.budget);
            const std::size_t most_falls = series_.trusts_flush() ? sample_falls : SIZE_MAX;
            refine_falls(deadline, most_falls);
            const auto total = static_cast<std::size_t>(std::ranges::count_if(
                sampler_.order(), [&](std::size_t index) { return is_worth_counting(index); }));
            std::size_t done = 0;
            for (const std::size_t index : sampler_.order()) {
                if (!deadline.has_passed() && is_worth_counting(index)) {
                    sampler_.report_counted(done++, total, deadline);
                    count(index);
                    if (series_.budget) {
                        refine_falls(deadline, most_falls);
                    }
                }
            }
            refine_falls(ReadDeadline(series_.budget), 1);
        }
        return finish();
    }

private:
    struct Point {
        QueueDepth depth;
        bool counted = false;         // or tried to
        bool lags = true;             // the recorded depth is not from the flush
        std::size_t name = SIZE_MAX;  // the first of the names that the backup has
    };

    void take(std::size_t index, const BackupListing& queues, bool damaged) {
        if (points_.empty()) {
            newest_queues_ = queues.catalogue;
        }
        auto& point = points_[index];
        point.depth.backup = series_.backups[index];
        for (std::size_t name = 0; name < names_.size(); ++name) {
            const auto position = queues.catalogue->find(names_[name]);
            if (position && name == chosen_.value_or(name)) {
                point.name = name;
                point.depth.queue = queues.queue(*position);
                point.depth.damaged = damaged;
                point.lags = queues.depths[*position].basis != RecordedDepth::Basis::flush;
                return;
            }
        }
        const auto absent = sampler_.on_absent_nodes(index);
        point.depth.is_node_absent = std::ranges::find_first_of(names_, absent) != names_.end();
    }

    bool choose_name() {
        for (const auto& [index, point] : points_) {
            if (point.name < chosen_.value_or(SIZE_MAX)) {
                chosen_ = point.name;
            }
        }
        for (auto& [index, point] : points_) {
            if (point.name != chosen_) {
                point.depth = {.backup = point.depth.backup,
                               .is_node_absent = point.depth.is_node_absent};
            }
        }
        return chosen_.has_value();
    }

    void read_suspects() {
        const ReadDeadline deadline(series_.budget);
        suspects_ = search_.suspects({names_[*chosen_]}, deadline);
        for (const auto& [index, queues] : suspects_) {
            if (!deadline.has_passed()) {
                sampler_.read(index - 1);
                sampler_.read(index);
            }
        }
    }

    bool is_worth_counting(std::size_t index) const {
        if (series_.trusts_flush() && index + sample_counts < series_.backups.size()) {
            return false;
        }
        return is_uncounted(index) && (!series_.budget || points_.at(index).lags ||
                                       series_.backups.size() <= longest_counted_series);
    }

    bool is_uncounted(std::size_t index) const {
        const auto point = points_.find(index);
        return point != points_.end() && point->second.depth.queue && !point->second.counted &&
               (point->second.lags || !series_.trusts_flush());
    }

    void count(std::size_t index) {
        auto& point = points_.at(index);
        point.counted = true;
        point.depth.damaged |= sampler_.count(index, {&*point.depth.queue});
    }

    // The nearest backup from `before` back that is not damaged, while the queue has messages.
    std::size_t restore_point(std::size_t before) const {
        auto point = std::make_reverse_iterator(points_.upper_bound(before));
        for (; point != points_.rend(); ++point) {
            const auto& depth = point->second.depth;
            if (!depth.queue || depth_of(depth) == 0U) {
                break;
            }
            if (!depth.damaged) {
                return point->first;
            }
        }
        return before;
    }

    // The deletions, and the changes of depth that `is_fall` accepts.
    std::vector<QueueFall> falls(const auto& is_fall) const {
        std::vector<QueueFall> found;
        std::optional<std::size_t> present;  // the last backup so far, while they have the queue
        std::optional<DepthPoint> known;     // the last of these with a depth
        for (const auto& [index, point] : points_) {
            if (point.depth.is_node_absent) {
                continue;
            }
            if (!point.depth.queue) {
                if (present) {
                    found.push_back({*present, index, restore_point(*present)});
                }
                present.reset();
                known.reset();
                continue;
            }
            present = index;
            if (const auto depth = depth_of(point.depth)) {
                if (known && is_fall(*known, DepthPoint{index, *depth})) {
                    found.push_back({known->backup, index, restore_point(known->backup)});
                }
                known = {index, *depth};
            }
        }
        return found;
    }

    // The latest are examined first, because the time may not suffice for all.
    std::vector<QueueFall> losses() {
        auto found = falls([&](DepthPoint before, DepthPoint after) {
            return is_sharp_fall(before, after) || suspects_.contains(after.backup);
        });
        const ReadDeadline deadline(series_.budget);
        const auto point_at = [&](std::size_t index) {
            return DepthPoint{index, depth_of(points_.at(index).depth).value()};
        };
        std::ranges::reverse(found);
        std::erase_if(found, [&](const QueueFall& fall) {
            const bool is_deletion = !points_.at(fall.after).depth.queue;
            return !is_deletion && !search_.find_loss(names_[*chosen_], point_at(fall.before),
                                                      point_at(fall.after), deadline);
        });
        std::ranges::reverse(found);
        return found;
    }

    // Takes one step of a bisection. False: nothing more can be learned about this fall.
    bool refine(const QueueFall& fall) {
        if (const auto index = sampler_.unread_between(fall.restore_from, fall.after)) {
            sampler_.read(*index);
            return true;
        }
        std::vector<std::size_t> uncounted;
        for (std::size_t index = fall.restore_from; index <= fall.after; ++index) {
            if (is_uncounted(index)) {
                uncounted.push_back(index);
            }
        }
        if (!uncounted.empty()) {
            count(uncounted[(uncounted.size() - 1) / 2]);
        }
        return !uncounted.empty();
    }

    // Refines the `limit` latest falls.
    void refine_falls(const ReadDeadline& deadline, std::size_t limit) {
        for (bool refined = true; refined && !deadline.has_passed();) {
            auto latest = falls(is_sharp_fall);
            std::ranges::reverse(latest);
            latest.resize(std::min(latest.size(), limit));
            refined =
                std::ranges::any_of(latest, [&](const QueueFall& fall) { return refine(fall); });
        }
    }

    std::string similar_name() const {
        std::vector<std::string> known;
        for (const auto& [name, type] : newest_queues_->entries()) {
            known.push_back(name.vhost + '/' + name.name);
        }
        return nearest(names_.back().vhost + '/' + names_.back().name, known);
    }

    // `index`, or an earlier backup if the queue needs a part that this one lacks.
    std::size_t with_parts(std::size_t index) {
        const auto found = find_earlier_readable(series_, index, {names_[*chosen_]});
        if (found.empty()) {
            return index;
        }
        const std::size_t earlier = found.begin()->second;
        sampler_.read(earlier);
        if (is_uncounted(earlier)) {
            count(earlier);
        }
        return points_.contains(earlier) && points_.at(earlier).depth.queue ? earlier : index;
    }

    std::size_t last_with_queue() const {
        const auto has_queue = [](const auto& point) {
            return point.second.depth.queue.has_value();
        };
        return std::find_if(points_.rbegin(), points_.rend(), has_queue)->first;
    }

    LiveLimits live_limits() const {
        const auto& newest = points_.rbegin()->second.depth;
        if (!depth_of(newest) || newest.queue->type == QueueType::stream) {
            return {};
        }
        std::vector<DepthPoint> depths;
        for (const auto& [index, point] : points_) {
            if (const auto depth = depth_of(point.depth)) {
                depths.push_back({index, *depth});
            }
        }
        return limits_after(depths);
    }

    QueueHistory finish() {
        auto found = losses();
        for (auto& fall : found) {
            fall.restore_from = with_parts(fall.restore_from);
        }
        const std::size_t last = chosen_ ? with_parts(last_with_queue()) : 0;
        QueueHistory history;
        history.unreadable = sampler_.unreadable();
        history.unread = sampler_.unread();
        if (!chosen_) {
            history.similar = newest_queues_ ? similar_name() : "";
            return history;
        }
        history.queue = names_[*chosen_];
        std::map<std::size_t, std::size_t> places;
        for (const auto& [index, point] : points_) {
            if (point.depth.queue || !history.depths.empty()) {
                places[index] = history.depths.size();
                history.depths.push_back(point.depth);
            }
        }
        history.last_restorable = places.at(last);
        history.limits = live_limits();
        for (const auto& fall : found) {
            history.falls.push_back(
                {places.at(fall.before), places.at(fall.after), places.at(fall.restore_from)});
        }
        return history;
    }

    const BackupSeries& series_;
    const std::vector<QueueName>& names_;
    std::optional<std::size_t> chosen_;
    std::shared_ptr<const QueueCatalogue> newest_queues_;
    std::map<std::size_t, Point> points_;  // of the backups that were read
    LossSearch search_{series_};
    LossSearch::Suspects suspects_;
    BackupSampler sampler_;
};

}  // namespace

QueueHistory read_queue_history(const BackupSeries& series, const std::vector<QueueName>& names) {
    return HistoryReader(series, names).read();
}

}  // namespace hot_backup
