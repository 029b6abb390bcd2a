// Earlier deliveries: the messages that previous attempts delivered, and whether they remain.
//
// RabbitMQ does not record a purge, so purged and consumed messages look alike. Absent messages are
// therefore reported, and never delivered again automatically.
#pragma once

#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/transfer/restore/journal_directory.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

namespace hot_backup {

struct EarlierDelivery {
    std::uint64_t position = 0;  // where the next attempt resumes
    std::uint64_t refused = 0;   // messages before it that the broker did not accept
    std::uint64_t ahead = 0;     // messages after it that the queue has
    bool exact = true;           // false: the queue may have confirmed more
    bool is_begun = false;
    std::uint64_t in_doubt = 0;  // messages after the position that the queue may have got

    std::uint64_t messages() const { return position - refused + ahead; }
};

// Changes nothing. A queue that was recreated has no earlier delivery.
EarlierDelivery find_earlier_delivery(TransferTarget& target, const Journal& journal,
                                      const QueueName& queue);

// Warns of a changed order, and of absent messages that attached consumers explain. Returns the
// description of any other absence. `absent`: the result of comparing the messages; without it, the
// queue's length gives a lower bound. `explained`: so many may have been consumed or expired.
std::optional<std::string> check_earlier_delivery(
    const QueueName& queue, const EarlierDelivery& earlier, const std::optional<Occupancy>& live,
    std::optional<std::uint64_t> absent, const WarningSink& warn, std::uint64_t explained = 0);

// The hint for a restore that finds previously delivered messages missing.
std::string absence_hint(TransferTarget& target, const Journal& journal, bool is_undo);

// The first messages of a source, which must outlive it.
class FirstMessages final : public MessageSource {
public:
    FirstMessages(MessageSource& source, std::uint64_t count, std::function<void()> poll)
        : source_(source), left_(count), poll_(std::move(poll)) {}

    std::optional<Message> next() override;

private:
    MessageSource& source_;
    std::uint64_t left_;
    std::function<void()> poll_;
};

}  // namespace hot_backup
