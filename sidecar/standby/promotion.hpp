// Promotion: turns a standby into a production broker, or rehearses that. docs/standby.md.
//
// It applies the backup, releases the policies, fills the deferred queues, restores retained
// messages, starts the links, and records the promotion. If it is interrupted before that, the next
// round or promotion finds `applying` in the state, and makes the standby inert and exact again.
// A provisional promotion is repeated in the same way, while the broker stays promoted.
#pragma once

#include "sidecar/standby/promotion_source.hpp"
#include "sidecar/standby/replica.hpp"
#include "sidecar/transfer/target/deadlines.hpp"

namespace hot_backup {

struct PromotionForecast {
    std::uint64_t to_deliver = 0;  // messages
    std::chrono::seconds duration{};
};

class Promotion {
public:
    // Error usage: clients have used the standby, and the request is not `as_is`. All references
    // outlive the object.
    Promotion(PluginTarget& target, StandbyState& state, LocalCopy& copy,
              const PromotionRequest& request, AlarmListener blocked);

    // Delivers the backup's delayed messages, or throws.
    using RestoreDelayed = std::function<void(const PromotionSource&)>;
    // Call take_over_standby() first. Anything left missing is listed in the state's problems.
    std::optional<Round> run(const RestoreDelayed& restore_delayed);
    // Simulates a promotion. Changes only this process's copy of the state.
    PromotionForecast rehearse();
    const PromotionSource& source() const { return source_; }

private:
    void check_activity();
    bool reopen();
    void record_source();
    void report_unavailable_backup();
    void end_retry_delays();
    void release();
    // The rule of both the promotion and its rehearsal. `length` is unknown if the round has not
    // synchronized the queue.
    struct FillPlan {
        bool delivers_all = false;
        bool is_late = false;  // its delays do not keep their due times
    };
    FillPlan plan_fill(const QueueName& name, bool is_deferred,
                       std::optional<std::uint64_t> length);
    std::vector<QueueName> queues_to_fill();
    // Returns null if the local copy lacks the backup.
    BackupQueues* open_local(const std::string& backup);
    void fill(const QueueName& name);
    void report_late_queues();
    void restore_retained();
    void finish(const RestoreDelayed& restore_delayed);
    void check_length_limit(const QueueName& name, std::uint64_t messages);
    bool may_have_delayed_messages();
    void add_problems(const std::vector<std::string>& problems);

    PluginTarget& target_;
    Broker& standby_;
    StandbyState& state_;
    const LocalCopy& copy_;
    bool as_is_;
    AlarmListener blocked_;
    PromotionSource source_;
    Replica replica_;
    Deadlines deadlines_;
    std::vector<std::string> late_queues_;  // their delays start again
    struct LocalBackup {
        BackupSet set;
        std::optional<BackupQueues> queues;
    };
    std::map<std::string, LocalBackup> local_backups_;
    bool is_up_to_date_ = false;  // a repeated promotion has no other backup to apply
    bool may_remove_ = true;      // no client has used the standby, and all nodes say so
};

}  // namespace hot_backup
