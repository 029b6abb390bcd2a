// Inferred removals: what two images show of a queue whose log does not explain their difference.
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/undo/events/gone_messages.hpp"
#include "sidecar/undo/events/removal_rules.hpp"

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

// RabbitMQ removes a queue's record after its messages, so a backup may have both the deletion and
// the queue. The deletion of a successor of the same type would have been observed.
bool was_being_deleted(const BackupInterval& interval, const FoundRemovals& found) {
    const auto is_its_deletion = [&](const LoggedRemoval& removal) {
        const auto type = removal.is_quorum ? QueueType::quorum : QueueType::classic;
        return removal.is_deletion && removal.queue == interval.queue && interval.had_type(type);
    };
    return found.unobserved.empty() &&
           std::ranges::any_of(interval.earlier->undo_logs(), [&](const auto& log) {
               return std::ranges::any_of(log.second.table.removals, is_its_deletion);
           });
}

// The most messages that consumers held at either backup.
std::uint64_t most_unacknowledged(const BackupInterval& interval, const QueueTraffic& traffic) {
    std::uint64_t most = traffic.own ? traffic.own->unacknowledged : 0;
    for (const auto& backup : {interval.earlier, interval.later}) {
        most = std::max(most, backup->recorded().of(interval.queue).unacknowledged.value_or(0));
    }
    return most;
}

// The positions of the messages that the later image lacks. None if it has more of the last
// messages than consumers held: a purge spares only unacknowledged messages.
std::vector<std::uint64_t> vanished_positions(BackupQueue& earlier, BackupQueue& later,
                                              std::uint64_t unacknowledged) {
    const auto reaches_end = [&](const std::vector<std::uint64_t>& gone) {
        return !gone.empty() && gone.back() + 1 + unacknowledged >= earlier.counts().messages;
    };
    // Most queues have kept their last messages, which a few reads show.
    if (!reaches_end(gone_positions(earlier, later, KeySampling::ends))) {
        return {};
    }
    auto gone = gone_positions(earlier, later, KeySampling::all);
    return reaches_end(gone) ? gone : std::vector<std::uint64_t>();
}

// The result has one gap for the whole time, unless `gap_cause` is empty. No `positions`: all.
RemovalEvent removal_from_image(const BackupInterval& interval, RemovalEvent::Kind kind,
                                const std::optional<std::vector<std::uint64_t>>& positions,
                                const std::string& gap_cause) {
    const auto& queue = interval.queue;
    auto& files = interval.earlier->files();
    QueueResult result{queue, QueueResult::Source::backup, interval.from(), interval.from()};
    if (!gap_cause.empty()) {
        result.gaps.push_back({interval.from(), interval.to(), gap_cause});
        if (const auto omitted = interval.earlier->recorded().of(queue).transient_omitted) {
            result.not_covered.push_back(omitted_transient(*omitted));
        }
    }
    const auto count = positions ? positions->size() : files.open(queue)->counts().messages;
    const auto open = [&chain = interval.chain, queue, before = interval.before, positions] {
        return std::make_unique<VanishedMessages>(chain.open(before), queue, positions);
    };
    RemovedMessages removed{result, count, interval.before, open};
    return {.kind = kind,
            .name = queue,
            .type = files.definitions().at(queue).type,
            .from = interval.from(),
            .to = interval.to(),
            .before = interval.before,
            .after = interval.after,
            .messages = count,
            .locate = [removed] { return removed; }};
}

std::string unknown_traffic_text(const QueueTraffic& traffic) {
    std::string text = "no log shows which messages arrived or were consumed after the backup";
    if (traffic.channels && traffic.channels->consumed > 0) {
        text += "; consumers took at least " + std::to_string(traffic.channels->consumed);
    }
    return text;
}

RemovalEvent inferred_deletion(const BackupInterval& interval) {
    return removal_from_image(interval, RemovalEvent::Kind::deletion, std::nullopt,
                              interval.had_type(QueueType::stream)
                                  ? "no backup has the end of the stream"
                                  : unknown_traffic_text(interval.traffic()));
}

RemovalEvent counted_purge(const BackupInterval& interval,
                           const std::vector<std::uint64_t>& vanished, std::uint64_t purged) {
    const auto lost = purged - vanished.size();
    auto purge = removal_from_image(
        interval, RemovalEvent::Kind::purge, vanished,
        lost == 0 ? "" : "no backup has " + std::to_string(lost) + " of the purged messages");
    purge.messages = purged;
    return purge;
}

// Most queues are idle in most intervals, and this is much cheaper than opening them.
bool is_unchanged_classic_queue(const BackupInterval& interval) {
    return interval.had_type(QueueType::classic) &&
           interval.earlier->files().fingerprint(interval.queue, true) ==
               interval.later->files().fingerprint(interval.queue, true);
}

// A backlog that vanished is a purge if the counters prove that, and otherwise a drop.
std::optional<RemovalEvent> find_vanished_backlog(const BackupInterval& interval,
                                                  const QueueTraffic& traffic) {
    if (is_unchanged_classic_queue(interval)) {
        return std::nullopt;
    }
    const auto earlier = interval.earlier->files().open(interval.queue);
    if (earlier->counts().messages == 0) {
        return std::nullopt;
    }
    const auto later = interval.later->files().open(interval.queue);
    const auto vanished =
        vanished_positions(*earlier, *later, most_unacknowledged(interval, traffic));
    if (vanished.empty()) {
        return std::nullopt;
    }
    const VanishedBacklog backlog{earlier->counts().messages, vanished.size(),
                                  later->counts().messages, interval.had_type(QueueType::quorum)};
    // Without a flush, an image may have messages that were already acknowledged.
    const bool was_flushed = !interval.earlier->recorded().of(interval.queue).unflushed;
    if (was_flushed && proves_purge(traffic, backlog)) {
        return counted_purge(interval, vanished, traffic.own.value().departed);
    }
    auto drop = removal_from_image(interval, RemovalEvent::Kind::drop, vanished,
                                   unknown_traffic_text(traffic));
    drop.is_consumed = shows_consumption(traffic, backlog);
    drop.may_be_transient =
        vanished.size() <= earlier->counts().transient &&
        vanished.size() <= interval.later->recorded().of(interval.queue).transient_omitted;
    return drop;
}

// The transient messages of the earlier image, except those before a persistent one that is gone:
// consumers have got past them.
std::vector<std::uint64_t> unconsumed_transient(BackupQueue& earlier, BackupQueue& later) {
    std::vector<std::uint64_t> positions;
    for (const auto position : gone_positions(earlier, later, KeySampling::all)) {
        if (BasicProperties::decode(earlier.read(position).value().properties).delivery_mode == 2) {
            positions.clear();
        } else {
            positions.push_back(position);
        }
    }
    return positions;
}

// No log records what a restart discards.
std::optional<RemovalEvent> find_loss_by_restart(const BackupInterval& interval) {
    const auto& queue = interval.queue;
    auto& earlier = *interval.earlier;
    const bool may_have_lost = interval.had_type(QueueType::classic) &&
                               has_restarted(earlier.flow(), interval.later->flow(), queue,
                                             earlier.files().home_of(queue)) &&
                               earlier.recorded().of(queue).transient_included > 0U;
    if (!may_have_lost) {
        return std::nullopt;
    }
    const auto lost =
        unconsumed_transient(*earlier.files().open(queue), *interval.later->files().open(queue));
    if (lost.empty()) {
        return std::nullopt;
    }
    auto drop = removal_from_image(interval, RemovalEvent::Kind::drop, lost,
                                   "no log shows which transient messages arrived or were consumed "
                                   "between the backup and the restart");
    drop.is_by_restart = true;
    return drop;
}

// The discards that a log has recorded explain a vanished backlog of their size.
std::optional<RemovalEvent> find_hidden_purge(const BackupInterval& interval,
                                              FoundRemovals& found) {
    if (!may_hide_purge(found) || interval.had_type(QueueType::stream)) {
        return std::nullopt;
    }
    const auto traffic = interval.traffic();
    const auto discarded = count_discarded(found.removals);
    if (const auto departed = unexplained_departures(traffic)) {
        found.unexplained = excess_over(*departed, discarded);
    }
    auto removal = find_vanished_backlog(interval, traffic);
    return removal && removal->messages > discarded ? removal : std::nullopt;
}

}  // namespace

void infer_removal(const BackupInterval& interval, FoundRemovals& found) {
    const bool has_image = interval.earlier && interval.earlier->files().is_durable(interval.queue);
    if (!has_image || has_deletion(found)) {
        return;
    }
    if (was_deleted(interval)) {
        if (!was_being_deleted(interval, found)) {
            found.removals.push_back(inferred_deletion(interval));
        }
        return;
    }
    auto removal = find_hidden_purge(interval, found);
    auto transient = found.removals.empty() ? find_loss_by_restart(interval) : std::nullopt;
    if (transient && (!removal || removal->messages <= transient->messages)) {
        removal = std::move(transient);
    }
    if (removal) {
        found.removals.push_back(std::move(*removal));
    }
}

}  // namespace hot_backup
