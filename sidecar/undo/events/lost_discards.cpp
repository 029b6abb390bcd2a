// Lost discards: a discarded message is lost unless it was dead-lettered into a queue. No log shows
// that, so the routes in the backups before and after it decide, if they agree.
#include "sidecar/contents/dead_letter_routes.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/undo/events/removal.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class LostMessages final : public MessageSource {
public:
    LostMessages(std::unique_ptr<MessageSource> discarded, std::vector<bool> is_queued)
        : discarded_(std::move(discarded)), is_queued_(std::move(is_queued)) {}

    std::optional<Message> next() override {
        while (auto message = discarded_->next()) {
            const auto position = read_++;
            if (position >= is_queued_.size() || !is_queued_[position]) {
                message->restarts_ttl = true;
                return message;
            }
        }
        return std::nullopt;
    }
    WorkDone work_done() const override { return discarded_->work_done(); }

private:
    std::unique_ptr<MessageSource> discarded_;
    std::vector<bool> is_queued_;
    std::size_t read_ = 0;
};

struct DiscardFates {
    std::vector<bool> is_queued = {};  // by position; empty if the messages were not read
    std::uint64_t queued = 0;
    DeadLetterFate of_others = DeadLetterFate::lost;
};

class DeadLetterCheck {
public:
    DeadLetterCheck(BackupChain& chain, const RemovalEvent& event)
        : event_(event),
          earlier_(open_if_readable(chain, event.before)),
          later_(chain.open(event.after)) {}

    DiscardFates run() const {
        const auto& route = *event_.discard->dead_letters;
        const auto common = fate_of(route);
        if (common != DeadLetterFate::unknown || route.key) {
            return {.of_others = common};
        }
        return by_routing_keys(route.exchange);
    }

private:
    // Mnesia keeps transient exchanges, queues and bindings only in memory.
    static bool has_all_routes(const LoggedBackup& backup) {
        const auto& summary = backup.set().with_metadata().summary;
        return summary.metadata.store == "khepri" && !summary.not_bootable;
    }

    DeadLetterFate fate_of(const DeadLetterRoute& route) const {
        if (!earlier_) {
            return DeadLetterFate::unknown;
        }
        const auto fate = later_->routes().fate(event_.name, route);
        // A queue that is newer than the earlier backup was declared together with its routes.
        if (fate == DeadLetterFate::queued && !earlier_->files().has_queue(event_.name)) {
            return fate;
        }
        const bool can_prove_loss =
            event_.before != event_.after && has_all_routes(*earlier_) && has_all_routes(*later_);
        const bool is_certain = fate == earlier_->routes().fate(event_.name, route) &&
                                (fate == DeadLetterFate::queued || can_prove_loss);
        return is_certain ? fate : DeadLetterFate::unknown;
    }

    DiscardFates by_routing_keys(const std::string& exchange) const {
        DiscardFates fates;
        const auto discarded = event_.locate();
        bool has_doubt = discarded.count != event_.messages || !event_.discard->cut_off.empty();
        const auto messages = discarded.open();
        while (const auto message = messages->next()) {
            const auto fate = fate_of({exchange, message->routing_key});
            fates.is_queued.push_back(fate == DeadLetterFate::queued);
            if (fate == DeadLetterFate::queued) {
                ++fates.queued;
            } else if (fate == DeadLetterFate::unknown || has_further_keys(*message)) {
                has_doubt = true;
            }
        }
        fates.of_others = has_doubt ? DeadLetterFate::unknown : DeadLetterFate::lost;
        return fates;
    }

    static bool has_further_keys(const Message& message) {
        return BasicProperties::decode(message.properties).rename_routing_headers();
    }

    const RemovalEvent& event_;
    std::shared_ptr<LoggedBackup> earlier_;
    std::shared_ptr<LoggedBackup> later_;
};

DiscardFates find_discard_fates(BackupChain& chain, const RemovalEvent& event) try {
    return event.discard->dead_letters ? DeadLetterCheck(chain, event).run() : DiscardFates();
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return {.of_others = DeadLetterFate::unknown};
}

std::vector<ResultGap> gaps_of_discard(const RemovalEvent& event) {
    std::vector<ResultGap> gaps;
    if (!event.discard->cut_off.empty()) {
        gaps.push_back({event.to, event.to, event.discard->cut_off});
    }
    if (event.discard->delivered > 0) {
        gaps.push_back({event.to, event.to,
                        "a consumer without acknowledgements received " +
                            std::to_string(event.discard->delivered) +
                            " of these messages, and the undo log cannot tell which"});
    }
    if (const auto& route = event.discard->dead_letters) {
        gaps.push_back({event.to, event.to,
                        "the backups do not show whether the dead letter exchange \"" +
                            route->exchange + "\" routed the messages to a queue"});
    }
    return gaps;
}

// Returns whether anything may be lost.
bool narrow_to_lost(RemovalEvent& event, const DiscardFates& fates) {
    event.failed_route = event.discard->dead_letters;
    if (fates.of_others == DeadLetterFate::lost) {
        event.discard->dead_letters.reset();
    }
    if (event.messages) {
        event.messages = excess_over(*event.messages, fates.queued);
    }
    event.locate = [locate = event.locate, fates, gaps = gaps_of_discard(event)] {
        auto lost = locate();
        lost.result.gaps.insert(lost.result.gaps.begin(), gaps.begin(), gaps.end());
        lost.count = excess_over(lost.count, fates.queued);
        lost.open = [open = lost.open, is_queued = fates.is_queued] {
            return std::make_unique<LostMessages>(open(), is_queued);
        };
        return lost;
    };
    const bool has_others = event.messages != 0U || !event.discard->cut_off.empty();
    return has_others && fates.of_others != DeadLetterFate::queued;
}

}  // namespace

void keep_lost_discards(BackupChain& chain, std::vector<RemovalEvent>& events) {
    std::vector<RemovalEvent> kept;
    for (auto& event : events) {
        if (!event.discard || narrow_to_lost(event, find_discard_fates(chain, event))) {
            kept.push_back(std::move(event));
        }
    }
    events = std::move(kept);
}

}  // namespace hot_backup
