#include "sidecar/transfer/restore/removed_in_period.hpp"

#include "sidecar/transfer/messages/missing_messages.hpp"
#include "sidecar/undo/events/removal_search.hpp"

#include <ranges>
#include <utility>

namespace hot_backup {
namespace {

// The backups of the period, with one on either side.
std::vector<std::string> backups_around(Period period) {
    period.later.resize(std::min<std::size_t>(period.later.size(), 1));
    return period.all_backups();
}

// The messages of the backups, then those of each event that were not read before.
class ThenRemovedMessages final : public MessageSource {
public:
    ThenRemovedMessages(std::unique_ptr<MessageSource> stored, const QueueName& queue,
                        const std::vector<RemovalEvent>& events, Poll poll)
        : reader_(std::move(stored)),
          events_(events),
          read_{queue.name, {}, {.queues = {queue.name}, .ignores_expiration = true}},
          poll_(std::move(poll)) {}

    std::optional<Message> next() override {
        while (true) {
            auto message = reader_->next();
            if (!message && next_event_ == events_.size()) {
                return std::nullopt;
            }
            if (!message) {
                reader_ = events_[next_event_++].locate().open();
                earlier_.emplace(read_, poll_);
            } else if (!earlier_ || !earlier_->claim(*message)) {
                read_.fingerprints.push_back(
                    Fingerprint::of(stable_identity_of(*message, read_.rules)));
                return message;
            }
        }
    }

    WorkDone work_done() const override { return reader_->work_done(); }

private:
    std::unique_ptr<MessageSource> reader_;
    const std::vector<RemovalEvent>& events_;
    std::size_t next_event_ = 0;
    LiveMessages read_;
    std::optional<MessageClaims> earlier_;  // those that were read before the current event
    Poll poll_;
};

}  // namespace

WithRemovedMessages::WithRemovedMessages(PeriodSource& backups,
                                         const std::vector<Repository>& repositories,
                                         const Period& period, const Poll& poll)
    : backups_(backups),
      period_(period),
      chain_(repositories, backups_around(period), [poll](std::uint64_t) { poll(); }) {}

void WithRemovedMessages::find_events(const std::set<QueueName>& queues) try {
    events_.clear();
    if (queues.empty() || chain_.open(chain_.ids().size() - 1)->undo_logs().empty()) {
        return;
    }
    const auto has_queue = [&](const QueueName& queue) { return queues.contains(queue); };
    auto survey = survey_removals(
        chain_, {period_.first_time(), period_.until.value_or(Timestamp::max()), has_queue});
    for (auto& event : survey.removals | std::views::reverse) {
        if (event.object == RemovalEvent::Object::queue && event.is_recorded() &&
            event.messages != 0U && has_queue(event.name)) {
            events_[event.name].push_back(std::move(event));
        }
    }
} catch (const Error& error) {
    // The reader of the backups reports one that is unreadable.
    if (!is_about_backup(error)) {
        throw;
    }
}

std::unique_ptr<MessageSource> WithRemovedMessages::open(const QueueName& queue, const Poll& poll) {
    auto stored = backups_.open(queue, poll);
    if (!has_events(queue)) {
        return stored;
    }
    return std::make_unique<ThenRemovedMessages>(std::move(stored), queue, events_.at(queue), poll);
}

}  // namespace hot_backup
