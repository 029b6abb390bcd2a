// Routed source: distributes the messages of one backed-up queue among live queues, for
// --via-exchange and --to-origin.
//
// All routes are resolved before anything is delivered. Each destination is then restored like any
// other queue, so it is checked for eviction, journaled and counted.
#pragma once

#include "sidecar/transfer/messages/chosen_messages.hpp"
#include "sidecar/transfer/source/queue_source.hpp"
#include "sidecar/transfer/target/live_routes.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

namespace hot_backup {

struct Rerouting {
    bool to_origin = false;                       // otherwise through an exchange
    std::optional<std::string> exchange = {};     // none: each message's own
    std::optional<std::string> routing_key = {};  // likewise
    std::optional<std::string> expired_in = {};   // the queue that was to dead-letter them

    // As on the command line.
    std::string option() const {
        return to_origin    ? "--to-origin"
               : expired_in ? "--overdue"
                            : "--via-exchange" + (exchange ? '=' + *exchange : "");
    }
};

class RoutedSource final : public QueueSource {
public:
    struct Share {
        QueueType type = QueueType::classic;  // the default if the target reports no type
        std::uint64_t count = 0;
        MessageChoice messages = {};  // by their numbers in the backup

        void add(std::uint64_t number);
    };

    // Routes the chosen messages of `queue.from` in the vhost of `queue.to`. Changes nothing.
    // `source` must outlive it. Error usage: the target cannot route through exchanges.
    RoutedSource(QueueSource& source, QueueMove queue, const MessageChoice& choice,
                 Rerouting rerouting, TransferTarget& target);

    const QueueMove& source_queue() const { return queue_; }
    const std::map<QueueName, Share>& destinations() const { return destinations_; }
    std::uint64_t unroutable() const { return unroutable_.count; }
    const FilterCaveats& caveats() const { return caveats_; }
    // Names the messages that have no destination, if there are any.
    std::vector<Error> failures() const;

    // These take the name of a destination.
    Kind kind() const override { return Kind::routed; }
    std::optional<std::uint64_t> count(const QueueName& queue) override {
        return destinations_.at(queue).count;
    }
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll& poll) override;

private:
    struct Address : MessageAddress {
        std::uint64_t number = 0;
    };

    Address address_of(Message message, std::uint64_t number) const;
    void route_by_plugin(const std::vector<Address>& batch, Broker& plugin);
    void route_by_name(const std::vector<Address>& batch, TransferTarget& target);
    void reject(const Address& address);

    QueueSource& source_;
    QueueMove queue_;
    Rerouting rerouting_;
    std::map<QueueName, Share> destinations_;
    FilterCaveats caveats_;
    Share unroutable_;
    Address first_unroutable_;
};

}  // namespace hot_backup
