// Notifier: decides which outcomes go to `notify.url`, and when. No round waits for it.
//
// A round is notified with its result, which includes the copies of all members. There are two
// exceptions. A failure of its steps is final. And the heartbeat of a frequent schedule cannot wait
// for copies, so it does not while they succeed. No round is notified after a newer one, whose
// outcome it would hide.
//
// One request is in progress at a time, and at most two outcomes wait: the newest failure, and the
// newest success after it.
#pragma once

#include "sidecar/controller/node.hpp"

#include <deque>
#include <map>

namespace hot_backup::controller {

struct NotificationFailure {
    WallTime time;
    StepError error;
};

class Notifier {
public:
    explicit Notifier(const Node& node);

    // `number` increases with each round that this node coordinates.
    void steps_ended(std::uint64_t number, const RoundResult& steps, const Settings& settings);
    void round_ended(std::uint64_t number, const RoundResult& result, const Settings& settings);
    // Only the coordinator knows the results of the other members.
    void part_ended() { is_healthy_ = false; }
    // For a drill or a copy. Their success is not reported, because a heartbeat service would take
    // it for a backup.
    void failed(Step kind, const StepError& error, const Settings& settings);
    // A planned stop of this node or of another member may break the rounds around it.
    void expect_failures();

    // Of the last request.
    const std::optional<NotificationFailure>& failure() const { return failure_; }
    bool is_busy() const { return is_sending_ || !waiting_.empty(); }

private:
    void add_round(std::uint64_t number, const RoundResult& result, const Settings& settings);
    void add(Notification notification, const Settings& settings);
    Task<> send_all();

    const Node& node_;
    std::uint64_t last_round_ = 0;
    bool is_healthy_ = false;  // the last round that created a backup has succeeded
    Instant tolerant_until_;

    std::deque<Notification> waiting_;
    bool is_sending_ = false;
    bool are_recent_failures_ = false;
    std::map<Step, Instant> recent_;  // accepted since the outcome last changed
    std::string reported_state_;
    std::optional<NotificationFailure> failure_;
    TaskGroup tasks_;
};

}  // namespace hot_backup::controller
