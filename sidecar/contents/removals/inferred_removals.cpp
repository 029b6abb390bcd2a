// Inferred removals: what two images show of a queue whose log does not explain their difference.
#include "sidecar/contents/removals/removal_rules.hpp"
#include "sidecar/contents/replay/classic_replay.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Some or all messages of an image.
class VanishedMessages final : public MessageSource {
public:
    VanishedMessages(std::shared_ptr<LoggedBackup> backup, const QueueName& queue,
                     std::optional<std::vector<std::uint64_t>> positions)
        : backup_(std::move(backup)),
          image_(backup_->files().open(queue)),
          positions_(std::move(positions)) {}

    std::optional<Message> next() override {
        if (!positions_) {
            return image_->next();
        }
        return next_ < positions_->size() ? image_->read((*positions_)[next_++]) : std::nullopt;
    }
    WorkDone work_done() const override {
        return positions_ ? WorkDone::messages(next_, positions_->size()) : image_->work_done();
    }

private:
    std::shared_ptr<LoggedBackup> backup_;
    std::unique_ptr<BackupQueue> image_;
    std::optional<std::vector<std::uint64_t>> positions_;
    std::size_t next_ = 0;
};

bool was_deleted(const BackupInterval& interval) {
    const auto& queue = interval.queue;
    auto& earlier = interval.earlier->files();
    auto& later = interval.later->files();
    if (!later.has_queue(queue)) {
        return true;
    }
    const auto& old = earlier.definitions().at(queue);
    const auto& present = later.definitions().at(queue);
    const auto old_uids = earlier.member_uids(queue);
    const auto uids = later.member_uids(queue);
    return old.type != present.type || old.placement.directory != present.placement.directory ||
           (!old_uids.empty() && !uids.empty() &&
            std::ranges::find_first_of(uids, old_uids) == uids.end());
}

// The positions of the messages that the later image lacks. None if it still has the last message,
// which a purge would have taken.
std::vector<std::uint64_t> vanished_positions(BackupQueue& earlier, BackupQueue& later) {
    std::vector<std::pair<std::uint64_t, std::uint64_t>> kept;
    kept.reserve(later.counts().messages);
    for (std::uint64_t position = 0; position < later.counts().messages; ++position) {
        kept.emplace_back(later.key(position), position);
    }
    std::ranges::sort(kept);
    // A queue that was declared again reuses the keys.
    const auto is_kept = [&](std::uint64_t position) {
        const auto key = earlier.key(position);
        const auto found = std::ranges::lower_bound(kept, std::pair(key, std::uint64_t{0}));
        return found != kept.end() && found->first == key &&
               replay_identity(earlier.read(position).value()) ==
                   replay_identity(later.read(found->second).value());
    };
    const auto count = earlier.counts().messages;
    std::vector<std::uint64_t> vanished;
    if (count > 0 && !is_kept(count - 1)) {
        for (std::uint64_t position = 0; position < count; ++position) {
            if (!is_kept(position)) {
                vanished.push_back(position);
            }
        }
    }
    return vanished;
}

QueueResult result_of_image(const BackupInterval& interval) {
    QueueResult result{interval.queue, QueueResult::Source::backup, interval.from(),
                       interval.from()};
    result.gaps.push_back(
        {interval.from(), interval.to(),
         interval.had_type(QueueType::stream)
             ? "no backup has the end of the stream"
             : "no log shows which messages arrived or were consumed after the backup"});
    if (const auto omitted = interval.earlier->recorded().of(interval.queue).transient_omitted) {
        result.not_covered.push_back(omitted_transient(*omitted));
    }
    return result;
}

}  // namespace

void infer_removal(const BackupInterval& interval, FoundRemovals& found) {
    const auto& queue = interval.queue;
    if (!interval.earlier || !interval.earlier->files().is_durable(queue) || has_deletion(found)) {
        return;
    }
    const bool is_deleted = was_deleted(interval);
    if (!is_deleted && (!may_hide_purge(found) || interval.had_type(QueueType::stream))) {
        return;
    }
    const auto image = interval.earlier->files().open(queue);
    std::optional<std::vector<std::uint64_t>> positions;  // none: all
    if (!is_deleted &&
        (image->counts().messages == 0 ||
         positions.emplace(vanished_positions(*image, *interval.later->files().open(queue)))
             .empty())) {
        return;
    }
    const auto count = positions ? positions->size() : image->counts().messages;
    const auto open = [&chain = interval.chain, queue, before = interval.before, positions] {
        return std::make_unique<VanishedMessages>(chain.open(before), queue, positions);
    };
    found.removals.push_back(
        {.kind = is_deleted ? RemovalEvent::Kind::deletion : RemovalEvent::Kind::drop,
         .name = queue,
         .type = interval.earlier->files().definitions().at(queue).type,
         .from = interval.from(),
         .to = interval.to(),
         .before = interval.before,
         .after = interval.after,
         .messages = count,
         .may_be_transient = !is_deleted && count <= image->counts().transient &&
                             count <= interval.later->recorded().of(queue).transient_omitted,
         .locate = [removed = RemovedMessages{result_of_image(interval), count, interval.before,
                                              open}] { return removed; }});
}

}  // namespace hot_backup
