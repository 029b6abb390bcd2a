#include "sidecar/transfer/source/routed_source.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/transfer/messages/message_origin.hpp"
#include "sidecar/transfer/messages/message_route.hpp"

#include <ranges>

namespace hot_backup {
namespace {

void reroute(Message& message, const Rerouting& rerouting) {
    message.in_stream.reset();
    if (rerouting.expired_in) {
        record_expiry(message, *rerouting.expired_in);
    }
    if (rerouting.exchange) {
        set_message_route(message, *rerouting.exchange,
                          rerouting.routing_key.value_or(message.routing_key));
    } else if (const auto origin =
                   rerouting.to_origin ? find_message_origin(message.properties) : std::nullopt) {
        set_message_route(message, origin->exchange, origin->routing_key);
    }
}

class ReroutedMessages final : public MessageSource {
public:
    ReroutedMessages(std::unique_ptr<MessageSource> all, const MessageChoice& choice,
                     const Rerouting& rerouting, const Poll& poll)
        : all_(std::move(all)), chosen_(*all_, choice, poll), rerouting_(rerouting) {}

    std::optional<Message> next() override {
        auto message = chosen_.next();
        if (!message) {
            return message;
        }
        reroute(*message, rerouting_);
        return message;
    }

    std::optional<std::uint64_t> number_in_queue() const override { return chosen_.number(); }
    WorkDone work_done() const override { return all_->work_done(); }

private:
    std::unique_ptr<MessageSource> all_;
    ChosenMessages chosen_;
    const Rerouting& rerouting_;
};

}  // namespace

void RoutedSource::Share::add(std::uint64_t number) {
    ++count;
    if (auto& ranges = messages.numbers; ranges.empty() || ranges.back().last + 1 != number) {
        ranges.push_back({number, number});
    } else {
        ranges.back().last = number;
    }
}

RoutedSource::RoutedSource(QueueSource& source, QueueMove queue, const MessageChoice& choice,
                           Rerouting rerouting, TransferTarget& target)
    : source_(source), queue_(std::move(queue)), rerouting_(std::move(rerouting)) {
    if (target.plugin() == nullptr && !rerouting_.to_origin) {
        throw Error(ErrorCode::usage, "--via-exchange needs the plugin on the target",
                    "Pass a node name to --into.");
    }
    // With the largest properties added, a request stays below its limit of 1 MiB.
    constexpr std::size_t request_bytes = 256 * 1024;
    constexpr std::size_t address_bytes = 600;
    const Poll poll = [&] { target.poll(); };
    const auto all = source_.open(queue_.from, poll);
    ChosenMessages chosen(*all, choice, poll);
    for (auto message = chosen.next(); message;) {
        std::vector<Address> batch;
        for (std::size_t bytes = 0; message && bytes < request_bytes; message = chosen.next()) {
            batch.push_back(address_of(std::move(*message), chosen.number()));
            bytes += address_bytes + batch.back().properties.size();
        }
        if (target.plugin() != nullptr) {
            route_by_plugin(batch, *target.plugin());
        } else {
            route_by_name(batch, target);
        }
    }
    caveats_ = chosen.caveats();
}

// A known origin is addressed through the default exchange. No queue has an empty name.
RoutedSource::Address RoutedSource::address_of(Message message, std::uint64_t number) const {
    if (rerouting_.to_origin) {
        const auto origin = find_message_origin(message.properties).value_or(DeadLetterOrigin());
        if (origin.exchange.empty() || !origin.queue.empty()) {
            return {{"", origin.queue}, number};
        }
    }
    reroute(message, rerouting_);
    return {{std::move(message.exchange), std::move(message.routing_key),
             std::move(message.properties)},
            number};
}

void RoutedSource::route_by_plugin(const std::vector<Address>& batch, Broker& plugin) {
    const auto routes = find_routes(plugin, queue_.to.vhost, {batch.begin(), batch.end()});
    for (std::size_t n = 0; n < batch.size(); ++n) {
        const auto& names = routes.queues.at(n);
        if (names.empty() || (rerouting_.to_origin && names.size() > 1)) {
            reject(batch[n]);
            continue;
        }
        for (const auto& name : names) {
            const QueueName queue{queue_.to.vhost, name};
            const auto& type = routes.types.at(name);
            if (!type.supported()) {
                throw Error(
                    ErrorCode::failed,
                    "messages would reach " + describe(queue) + ", whose type " + type.name() +
                        " is not supported",
                    "Nothing was restored. Name another exchange, or restore into a queue.");
            }
            destinations_[queue].type = *type.supported();
            destinations_[queue].add(batch[n].number);
        }
    }
}

void RoutedSource::route_by_name(const std::vector<Address>& batch, TransferTarget& target) {
    std::set<std::string> absent{""};
    for (const auto& address : batch) {
        const QueueName queue{queue_.to.vhost, address.exchange.empty() ? address.routing_key : ""};
        if (destinations_.contains(queue) ||
            (!absent.contains(queue.name) && target.look_at_queues({queue}).at(0))) {
            destinations_[queue].add(address.number);
        } else {
            absent.insert(queue.name);
            reject(address);
        }
    }
}

void RoutedSource::reject(const Address& address) {
    if (unroutable_.count == 0) {
        first_unroutable_ = address;
    }
    unroutable_.add(address.number);
}

std::vector<Error> RoutedSource::failures() const {
    if (unroutable_.count == 0) {
        return {};
    }
    constexpr std::size_t listed_ranges = 100;
    const auto& ranges = unroutable_.messages.numbers;
    std::string list;
    for (const auto& [first, last] : ranges | std::views::take(listed_ranges)) {
        list += (list.empty() ? "" : ",") + std::to_string(first) +
                (first == last ? "" : "-" + std::to_string(last));
    }
    const auto& key = first_unroutable_.routing_key;
    auto cause =
        "exchange \"" + first_unroutable_.exchange + "\" has no route for the key \"" + key + '"';
    std::string hint =
        "Declare the missing queue or binding, then restore only these messages from the same "
        "backup ID, with --message or a filter.";
    const auto& exchange = first_unroutable_.exchange;
    if (rerouting_.to_origin && exchange.empty() && !key.empty()) {
        cause = "its origin, queue " + key + ", does not exist";
    } else if (rerouting_.to_origin) {
        cause = exchange.empty()
                    ? "it has no x-death header, and none of NServiceBus, MassTransit or Spring"
                    : "its headers name only exchange \"" + exchange + "\" and the key \"" + key +
                          "\", which are not known to lead to exactly one queue";
        hint =
            "Restore these messages from the same backup ID, with --message or a filter, and name "
            "their queue with --as.";
    }
    return {Error(ErrorCode::failed,
                  describe(queue_.from) + " of the backup has " +
                      plural(unroutable_.count, "unroutable message", "unroutable messages") +
                      " (" + list + (ranges.size() > listed_ranges ? ",..." : "") + "); message " +
                      std::to_string(first_unroutable_.number) + ": " + cause,
                  hint)};
}

std::unique_ptr<MessageSource> RoutedSource::open(const QueueName& queue, const Poll& poll) {
    return std::make_unique<ReroutedMessages>(source_.open(queue_.from, poll),
                                              destinations_.at(queue).messages, rerouting_, poll);
}

}  // namespace hot_backup
