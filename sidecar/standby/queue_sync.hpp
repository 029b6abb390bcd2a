// Queue sync: makes a classic or quorum queue of the standby equal to that of a backup.
//
// Consumed messages are taken from the head and acknowledged. The plugin keeps holding a message
// that precedes a removed one: requeuing it in each round would exhaust its delivery limit.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/standby/definition_sync.hpp"
#include "sidecar/standby/queue_change.hpp"
#include "sidecar/standby/queue_difference.hpp"
#include "sidecar/transfer/target/deadlines.hpp"
#include "sidecar/transfer/target/delivery.hpp"

namespace hot_backup {

// The queue would drop one of the messages, or has done so.
class MustBeDeferred : public std::exception {};

class QueueSync {
public:
    struct Subject {
        QueueName name;
        StandbyQueue queue;
        std::uint64_t count = 0;  // the current message count on the standby
        std::string backup_version;
        std::function<void()> before_change;
        AlarmListener blocked;
        bool may_be_reordered = false;  // so positions do not identify the messages at its head
    };

    // `held` lasts from one round to the next. All arguments outlive the object.
    QueueSync(Broker& standby, const Subject& subject, std::vector<TakenMessage>& held,
              BackupQueue& wanted);

    // Assumes that the standby's queue equals `previous`. Reads only the added and removed
    // messages, unless the assumption proves wrong.
    QueueChange apply_difference(BackupQueue& previous);
    // Nothing is known of the standby's queue: reads all messages on both sides.
    QueueChange apply_by_content();
    // Empties the queue. Call it after either function above has thrown MustBeDeferred.
    QueueChange defer();
    // For a promotion: appends all messages, whatever the queue does with them.
    void fill(Deadlines& deadlines);

private:
    bool try_difference(BackupQueue& previous);
    std::string try_by_content();
    // Returns false if some of the messages could not be removed.
    bool remove_from_head(HeadRemoval removal, std::uint64_t batch);
    bool take_and_acknowledge(HeadRemoval& removal, std::uint64_t batch);
    void purge();
    std::vector<std::uint64_t> all_positions() const;
    void append(const std::vector<std::uint64_t>& positions);
    std::optional<std::uint64_t> count();
    unsigned priority_of(const Message& message) const;

    Broker& standby_;
    const Subject& subject_;
    std::vector<TakenMessage>& held_;
    BackupQueue& wanted_;
    KeyOrder order_;  // of `wanted_`
    QueueChange change_;
};

}  // namespace hot_backup
