// Journaled delivery: the delivery loop of restores and imports, for one queue.
//
// It records each batch in the journal before sending it, and skips what earlier attempts
// delivered.
#pragma once

#include "sidecar/base/checksum.hpp"
#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/transfer/restore/announcements.hpp"
#include "sidecar/transfer/restore/journal.hpp"
#include "sidecar/transfer/restore/stream_delivery.hpp"
#include "sidecar/transfer/target/deadlines.hpp"
#include "sidecar/transfer/target/queue_audit.hpp"

namespace hot_backup {

// An exception interrupts the delivery.
class DeliveryListener {
public:
    virtual ~DeliveryListener() = default;

    // Called regularly while the messages of earlier attempts are skipped.
    virtual void poll() = 0;
    // Called before and after each message is added to a batch.
    virtual void adding(const Message& message) = 0;
    virtual void added() = 0;
    // Called between the two. Its changes may differ in each attempt, because the journal ignores
    // them.
    virtual MessageFate adapt(Message&, QueueDelivery&) { return MessageFate::enqueued; }
    // As in DeliveryCallbacks.
    virtual void confirmed(std::uint64_t position) = 0;
    virtual void blocked(const std::vector<std::string>& alarms) = 0;
    virtual void refused(const std::string& reason) = 0;
};

class JournaledDelivery {
public:
    // Begins or resumes the delivery. It starts over if the queue was recreated since the last
    // attempt. The references must outlive it.
    JournaledDelivery(TransferTarget& target, Journal& journal, QueueName queue, Destination kind,
                      DeliveryListener& listener);
    JournaledDelivery(const JournaledDelivery&) = delete;
    JournaledDelivery& operator=(const JournaledDelivery&) = delete;

    // Changes are written to the journal with the next batch.
    QueueJournal& entry() { return entry_; }
    const QueueJournal& entry() const { return entry_; }
    QueueDelivery& transport() const { return *transport_; }

    // Whether send() would notice any change in the messages that it skips.
    bool can_verify_source() const;

    // Lets one sync of the journal announce several batches, out of so many `messages` in all. If
    // the process is killed and the target forgets the delivery, all of them are in doubt.
    void announce_ahead(std::uint64_t messages) { announcements_.expect(messages); }
    // Sends the messages, without waiting for the last confirms. Every attempt must pass the same
    // messages, from the first one; errors call them `source_name`. With `stream`, they are sent as
    // chunks.
    void send(MessageSource& messages, const std::string& source_name, QueueAudit& audit,
              StreamDelivery* stream = nullptr);
    // Waits for those confirms, and records the queue as done. The caller syncs the journal.
    void finish();

private:
    void begin();
    void record_doubt();
    void skip_delivered(MessageSource& messages, const std::string& source_name);
    [[noreturn]] void throw_source_changed(const std::string& source_name) const;
    void advance(const Message& message);
    void record_batch(std::uint64_t end);
    void confirm(std::uint64_t position);
    void record_failure();

    TransferTarget& target_;
    Journal& journal_;
    QueueName queue_;
    Destination kind_;
    DeliveryListener& listener_;
    QueueJournal entry_;
    Checksum checksum_;
    MessagePrefix current_;      // includes the current message
    MessagePrefix previous_;     // excludes it
    MessagePrefix chunk_start_;  // excludes a stream's open chunk
    Announcements announcements_;
    std::unique_ptr<QueueDelivery> transport_;
};

}  // namespace hot_backup
