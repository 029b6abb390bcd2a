// Queue sync: makes a classic or quorum queue of the standby equal to that of a backup.
//
// Consumed messages are taken from the head and acknowledged. One that stays although a later one
// goes remains held by the plugin: returning it in each round would exhaust its delivery limit.
#pragma once

#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/standby/definition_sync.hpp"
#include "sidecar/standby/queue_change.hpp"
#include "sidecar/standby/queue_difference.hpp"
#include "sidecar/transfer/target/delivery.hpp"

namespace hot_backup {

KeyOrder key_order_of(const BackupQueue& queue);

// The queue would drop one of the messages, or has done so.
class MustBeDeferred : public std::exception {};

class QueueSync {
public:
    struct Subject {
        QueueName name;
        StandbyQueue queue;
        std::uint64_t count = 0;  // of the messages that the standby has now
        std::string backup_version;
        std::function<void()> before_change;
        AlarmListener blocked;
    };

    // `held` lasts from one round to the next. All arguments outlive the object.
    QueueSync(Broker& standby, const Subject& subject, std::vector<TakenMessage>& held,
              BackupQueue& wanted);

    // The standby's queue is believed to be equal to `previous`. Reads only the messages that come
    // and go, unless that proves wrong.
    QueueChange apply_difference(BackupQueue& previous);
    // Nothing is known of the standby's queue: reads all messages on both sides.
    QueueChange apply_by_content();
    // Both throw MustBeDeferred. The queue is then emptied with this.
    QueueChange defer();
    // For a promotion: appends all messages, whatever the queue does with them.
    void fill();

private:
    bool try_difference(BackupQueue& previous);
    std::string try_by_content();
    // False: not all could be removed.
    bool remove_from_head(HeadRemoval removal, std::uint64_t batch);
    bool take_and_acknowledge(HeadRemoval& removal, std::uint64_t batch);
    void purge();
    std::vector<std::uint64_t> all_positions() const;
    void append(const std::vector<std::uint64_t>& positions, bool may_expire = false);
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
