#include "sidecar/contents/history/emptied_queues.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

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
        const auto [newest_index, newest] = *listings_.rbegin();
        std::set<QueueName> queues;
        for (const auto& [name, type] : newest.catalogue->entries()) {
            if (type != QueueType::stream) {
                queues.insert(name);
            }
        }
        add_losses(queues, newest);
        for (const auto& name : queues) {
            const auto depths = depths_of(name);
            const auto limits = limits_after(depths);
            if (limits.without_consumers > 0) {
                const auto& listing = listings_.at(depths.back().backup);
                found_.push_back({listing.queue(listing.catalogue->find(name).value()),
                                  series_.backups[depths.back().backup], limits});
            }
        }
        return std::move(found_);
    }

private:
    // In the backups that were read, oldest first. A client may declare a deleted queue again.
    std::vector<DepthPoint> depths_of(const QueueName& name) const {
        std::vector<DepthPoint> depths;
        const QueueCatalogue* catalogue = nullptr;
        std::optional<std::size_t> position;
        for (const auto& [index, listing] : listings_) {
            if (catalogue != listing.catalogue.get()) {
                catalogue = listing.catalogue.get();
                position = catalogue->find(name);
            }
            if (position && listing.depths[*position].basis != RecordedDepth::Basis::unknown) {
                depths.push_back({index, listing.depths[*position].messages});
            } else if (!position && series_.backups[index]->missing_nodes().empty()) {
                depths.push_back({index, 0});
            }
        }
        return depths;
    }

    bool is_recent(std::size_t backup) const {
        constexpr std::chrono::hours recent_loss_age{24};
        return series_.backups[backup]->instant + recent_loss_age >=
               series_.backups.back()->instant;
    }

    struct SharpFall {
        std::uint64_t messages = 0;  // 0: there is none
        std::size_t before = 0;
        std::size_t after = 0;
    };

    SharpFall largest_recent_fall(const QueueName& name) const {
        const auto depths = depths_of(name);
        SharpFall largest;
        for (std::size_t next = 1; next < depths.size(); ++next) {
            const auto [before, after] = std::pair(depths[next - 1], depths[next]);
            if (is_recent(after.backup) && is_sharp_fall(before, after) &&
                before.messages - after.messages >= largest.messages) {
                largest = {before.messages - after.messages, before.backup, after.backup};
            }
        }
        return largest;
    }

    // Bisects the largest falls in the sample, which may be hours wide.
    void add_sharp_falls(const std::set<QueueName>& queues, LossSearch::Suspects& suspects,
                         const ReadDeadline& deadline) {
        constexpr std::size_t most_queues = 16;
        std::vector<std::pair<std::uint64_t, QueueName>> fallen;
        for (const auto& name : queues) {
            if (const auto fall = largest_recent_fall(name); fall.messages > 0) {
                fallen.emplace_back(fall.messages, name);
            }
        }
        std::ranges::sort(fallen, std::greater());
        fallen.resize(std::min(fallen.size(), most_queues));
        for (const auto& [messages, name] : fallen) {
            auto fall = largest_recent_fall(name);
            auto unread = sampler_.unread_between(fall.before, fall.after);
            for (; unread && !deadline.has_passed();
                 unread = sampler_.unread_between(fall.before, fall.after)) {
                sampler_.read(*unread);
                fall = largest_recent_fall(name);
            }
            // A recorded depth may lag behind the event.
            suspects[fall.before].insert(name);
            suspects[fall.after].insert(name);
        }
    }

    void add_losses(const std::set<QueueName>& queues, const BackupListing& newest) {
        const ReadDeadline deadline(series_.budget);
        auto suspects = search_.suspects(queues, deadline);
        add_sharp_falls(queues, suspects, deadline);
        std::erase_if(suspects,
                      [&](auto& entry) { return entry.first == 0 || !is_recent(entry.first); });
        std::set<QueueName> lost;
        for (const auto& [index, names] : suspects) {
            if (!deadline.has_passed()) {
                sampler_.read(index - 1);
                sampler_.read(index);
            }
            for (const auto& name : names) {
                if (!lost.contains(name) && add_loss(newest, name, index, deadline)) {
                    lost.insert(name);
                }
            }
        }
    }

    // Returns whether the queue lost messages just before this backup.
    bool add_loss(const BackupListing& newest, const QueueName& name, std::size_t backup,
                  const ReadDeadline& deadline) {
        const auto depths = depths_of(name);
        const auto after = std::ranges::find(depths, backup, &DepthPoint::backup);
        if (after == depths.begin() || after == depths.end()) {
            return false;
        }
        const auto before = *std::prev(after);
        const auto loss = search_.find_loss(name, before, *after, deadline);
        if (!loss) {
            return false;
        }
        const auto restored = loss->left + loss->messages;
        const auto is_restored = [&](DepthPoint depth) { return depth.messages >= restored; };
        if (std::none_of(std::find_if_not(after, depths.end(), is_restored), depths.end(),
                         is_restored)) {
            auto queue = newest.queue(newest.catalogue->find(name).value());
            queue.statistics.ready = loss->messages;
            queue.exact = loss->is_exact;
            found_.push_back({queue, series_.backups[before.backup], {restored, restored}});
        }
        return true;
    }

    const BackupSeries& series_;
    std::map<std::size_t, BackupListing> listings_;
    std::vector<QueueBacklog> found_;
    LossSearch search_{series_};
    BackupSampler sampler_;
};

}  // namespace

std::vector<QueueBacklog> find_queue_backlogs(const BackupSeries& series) {
    return BacklogFinder(series).find();
}

}  // namespace hot_backup
