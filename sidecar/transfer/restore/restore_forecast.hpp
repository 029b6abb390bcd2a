// Restore forecast: reads ahead to find what a restore would deliver and evict, and what is left of
// its earlier attempts. It changes nothing in the target.
#pragma once

#include "sidecar/transfer/restore/earlier_delivery.hpp"
#include "sidecar/transfer/restore/eviction.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

namespace hot_backup {

class RestoreForecast {
public:
    // `source` has the readable queues of `survey`, and `choice` selects their messages. `journal`
    // may be null. All must outlive it; the plan and the survey may change between calls.
    RestoreForecast(const RestoreRequest& request, const BackupSet& backup, TransferPlan& plan,
                    const QueueSurvey& survey, QueueSource& source, const MessageChoice& choice,
                    TransferTarget& target, const Journal* journal, RestoreListener& listener)
        : request_(request),
          backup_(backup),
          plan_(plan),
          survey_(survey),
          source_(source),
          choice_(choice),
          target_(target),
          journal_(journal),
          listener_(listener) {}

    // Call it before predict() and assess(). Returns the queues that have lost restored messages;
    // a dry run only warns of them.
    std::map<QueueName, Error> check_earlier_attempts();
    // Throws if the filter's regular expression exceeds its limit. That must happen before the
    // first delivery, because the corrected command would not resume this one.
    void try_regex();
    // The messages to deliver, by source queue. Those that need a sandbox are estimated.
    std::map<QueueName, ExpectedCount> predict();
    // After predict(): the messages that --missing would skip.
    const std::map<QueueName, std::uint64_t>& present() const { return present_; }
    // Reports evictions, and throws unless the request allows them. `sandbox`: null without a boot.
    // Returns the queues that it has removed from the plan instead, for an undo of many.
    std::map<QueueName, Error> assess(const SandboxSource* sandbox);

private:
    bool only_missing(const PlannedQueue& queue) const {
        return queue.only_missing || request_.non_empty == NonEmptyPolicy::only_missing;
    }
    bool is_period() const { return source_.kind() == QueueSource::Kind::period; }
    std::uint64_t count_to_deliver(const PlannedQueue& queue);
    LiveMessages live_messages(const PlannedQueue& queue);
    std::uint64_t count_missing(const PlannedQueue& queue, MessageSource& chosen);
    PendingMessages pending(const PlannedQueue& queue,
                            const std::map<QueueName, ExpectedCount>& booted);
    QueueLoad measure(const PlannedQueue& queue, std::uint64_t delivered);
    std::optional<std::uint64_t> count_absent(const PlannedQueue& queue,
                                              const EarlierDelivery& earlier);

    const RestoreRequest& request_;
    const BackupSet& backup_;
    TransferPlan& plan_;
    const QueueSurvey& survey_;
    QueueSource& source_;
    const MessageChoice& choice_;
    TransferTarget& target_;
    const Journal* journal_;
    RestoreListener& listener_;
    Poll poll_ = [this] { target_.poll(); };
    WarningSink warn_ = [this](const std::string& text) { listener_.warning(text); };
    std::map<QueueName, EarlierDelivery> earlier_;  // by target queue
    std::map<QueueName, std::uint64_t> present_;    // by source queue
};

void warn_of_caveats(const QueueName& queue, const FilterCaveats& caveats,
                     const RestoreRequest& request, RestoreListener& listener);

}  // namespace hot_backup
