// Receipts: what restores have delivered to a broker's queues. Its nodes keep them, so that a
// restore or an undo delivers nothing twice, whoever runs it. docs/internals/protocol.md,
// "Receipts".
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/transfer/messages/arrival_range.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct UndoneEvent {
    std::string id;  // these are as in RemovalEvent
    Timestamp from;
    Timestamp to;
    bool is_discard = false;

    bool operator==(const UndoneEvent&) const = default;
};

// What all receipts of a job have in common. Versions up to 2.0.0 recorded none of it.
struct ReceiptJob {
    std::string task = {};    // the same in all attempts with one journal
    std::string source = {};  // the identity of the backup's data
    std::string target = {};  // the identity and the timeline of the target's data

    bool operator==(const ReceiptJob&) const = default;
};

// Which messages a job has delivered to a queue, and the state of that queue before.
struct DeliveryRecord {
    std::string selection = {};  // equal for the same choice of messages from the same source
    std::string backup = {};     // set if that is the whole queue of this backup
    ArrivalRange arrivals = ArrivalRange::unknown();
    std::uint64_t consumed = 0;  // as in Receipts::consumed()
    std::string queue = {};      // as in QueueDelivery::identity()
    bool is_declared = false;    // by this job

    bool operator==(const DeliveryRecord&) const = default;
};

// One attempt at one queue.
struct Receipt {
    Timestamp time = {};
    std::optional<UndoneEvent> event = {};
    std::optional<std::uint64_t> messages = {};  // none: it has not finished
    bool is_proven = false;                      // its result had no gap
    DeliveryRecord delivery = {};
    ReceiptJob job = {};

    bool operator==(const Receipt&) const = default;
};

class Receipts {
public:
    Receipts() = default;
    // Reads those of all running nodes. Error failed: the plugin cannot read them.
    explicit Receipts(Broker& broker);
    // Lines that are not receipts are skipped: a crash may have cut one off.
    explicit Receipts(const std::vector<std::string>& files);
    // A target without the plugin keeps none, so this user's cache directory has them.
    static Receipts read(TransferTarget& target);

    // Oldest first.
    std::vector<Receipt> of(const QueueName& queue) const;
    bool has_any_since(Timestamp time) const { return newest_ >= time; }
    // A lower bound of the messages that consumers have taken from the queue. It starts again when
    // a node does.
    std::uint64_t consumed(const QueueName& queue) const;

private:
    void parse(const std::vector<std::string>& files);

    std::map<std::string, std::vector<Receipt>> by_queue_;  // by the digest of its name
    std::map<QueueName, std::uint64_t> consumed_;
    Timestamp newest_ = {};
};

// The name under which the receipts of an exchange's delayed messages are kept.
QueueName receipt_name_of_exchange(const QueueName& exchange);
// As in ReceiptJob::target.
std::string receipt_target(const NodeIdentity& target);

// A job writes before it delivers, and again at its end. The second line replaces the first.
std::string receipt_line(const std::string& job, bool is_final,
                         const std::map<QueueName, Receipt>& receipts);
// Throws like Receipts().
void add_receipt_line(TransferTarget& target, const std::string& line);

}  // namespace hot_backup
