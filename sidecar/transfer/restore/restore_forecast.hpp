// Restore forecast: reads ahead to find what a restore would deliver and evict, and what is left of
// its earlier attempts. It changes nothing in the target.
#pragma once

#include "sidecar/transfer/restore/earlier_delivery.hpp"
#include "sidecar/transfer/restore/eviction.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"
#include "sidecar/transfer/restore/wanted_messages.hpp"

namespace hot_backup {

class RestoreForecast {
public:
    // `source` has the readable queues of `survey`. `journal` may be null. All must outlive it; the
    // plan and the survey may change between calls.
    RestoreForecast(const RestoreRequest& request, const BackupSet& backup, TransferPlan& plan,
                    const QueueSurvey& survey, QueueSource& source, const ReadingRules& rules,
                    const Journal* journal, RestoreListener& listener)
        : request_(request),
          backup_(backup),
          plan_(plan),
          survey_(survey),
          source_(source),
          rules_(rules),
          choice_(rules.choice),
          target_(rules.target),
          journal_(journal),
          listener_(listener) {}

    // Call it before predict() and assess(). Returns the queues that have lost restored messages;
    // a dry run only warns of them. `consumed` is as KnownMessages::consumed_since_restore().
    std::map<QueueName, Error> check_earlier_attempts(
        const std::function<std::uint64_t(const QueueName&)>& consumed);
    // Throws if the filter's regular expression exceeds its limit. That must happen before the
    // first delivery, because the corrected command would not resume this one.
    void try_regex();
    // The messages to deliver, by source queue. Those that need a sandbox are estimated.
    std::map<QueueName, ExpectedCount> predict();
    // After predict(): the messages that it would skip.
    const std::map<QueueName, PresentCounts>& present() const { return present_; }
    // Returns the queues that cannot hold their messages, by their names in the backup, unless the
    // request allows evictions. Throws if a policy would evict. `sandbox`: null without a boot.
    std::map<QueueName, Error> assess(const SandboxSource* sandbox);

private:
    bool only_missing(const PlannedQueue& queue) const {
        return queue.only_missing || request_.non_empty == NonEmptyPolicy::only_missing;
    }
    bool is_period() const { return source_.kind() == QueueSource::Kind::period; }
    std::uint64_t count_to_deliver(const PlannedQueue& queue);
    bool is_expired(const Message& message, const PlannedQueue& queue) const;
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
    const ReadingRules& rules_;
    const MessageChoice& choice_;
    TransferTarget& target_;
    const Journal* journal_;
    RestoreListener& listener_;
    Poll poll_ = [this] { target_.poll(); };
    WarningSink warn_ = [this](const std::string& text) { listener_.warning(text); };
    std::map<QueueName, EarlierDelivery> earlier_;  // by target queue
    std::map<QueueName, PresentCounts> present_;    // by source queue
};

void warn_of_caveats(const QueueName& queue, const FilterCaveats& caveats,
                     const RestoreRequest& request, RestoreListener& listener);

}  // namespace hot_backup
