#include "tests/ordinary/application.hpp"

#include "tests/harness/administration.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/wait.hpp"

#include <array>
#include <future>

namespace ordinary {
namespace {

using namespace std::chrono_literals;

constexpr std::uint16_t prefetch = 20;
constexpr std::size_t most_held = 3;
// Primes, so that all combinations with priorities and persistence occur.
constexpr std::size_t large_every = 5;
constexpr std::size_t requeue_every = 11;
constexpr std::size_t hold_every = 13;
constexpr std::size_t retry_every = 17;
constexpr std::size_t priorities = 7;

bool has_consumer(Pace pace) {
    return pace != Pace::idle && pace != Pace::absent;
}

std::string describe(Pace pace) {
    constexpr std::array names{"no clients", "no consumer", "stalled consumer", "slow consumer",
                               "fast consumer"};
    return names.at(static_cast<std::size_t>(pace));
}

harness::AmqpTable dead_lettering_to(const std::string& queue) {
    return {{"x-dead-letter-exchange", {std::string()}}, {"x-dead-letter-routing-key", {queue}}};
}

// The deletion of a vhost closes its connections.
void acknowledge_if_connected(harness::AmqpClient& client, const harness::Delivery& delivery) try {
    client.acknowledge(delivery.tag);
} catch (const hot_backup::Error&) {
    return;
}

}  // namespace

Application::Application(Profile profile, const harness::Broker& node, History& history)
    : profile_(std::move(profile)), history_(history), ledger_(address()) {
    declare(node);
    connect(node);
}

bool Application::queue_exists(const harness::Broker& node) const {
    const auto lookup = harness::lookup_queue(profile_.vhost, profile_.queue);
    return node.eval("catch begin " + lookup + "true end.").is_atom("true");
}

bool Application::lives_on(const harness::Broker& node) const {
    const auto home =
        harness::lookup_queue(profile_.vhost, profile_.queue) + "node(amqqueue:get_pid(Q)).";
    return !profile_.is_quorum && node.eval(home).is_atom(node.node());
}

Fingerprints Application::outstanding() {
    const std::lock_guard lock(mutex_);
    return ledger_.outstanding_messages();
}

Fingerprints Application::settled_backlog() {
    const std::lock_guard lock(mutex_);
    if (client_) {
        settle();
    }
    return ledger_.outstanding_messages();
}

void Application::tick() {
    const std::unique_lock lock(mutex_, std::try_to_lock);
    if (!lock || !client_ || pace_ == Pace::idle) {
        return;
    }
    publish(1);
    if (pace_ == Pace::slow) {
        take_delivery(0ms);
    } else if (pace_ == Pace::fast) {
        catch_up();
    }
}

void Application::set_pace(Pace pace) {
    const std::lock_guard lock(mutex_);
    if (client_) {
        change_pace(pace);
    }
}

void Application::add_backlog(std::size_t messages) {
    const std::lock_guard lock(mutex_);
    if (client_) {
        publish(messages);
        note("burst of " + std::to_string(messages));
    }
}

void Application::surge(std::size_t messages) {
    constexpr std::size_t batch = 2500;
    const std::lock_guard lock(mutex_);
    if (!client_) {
        return;
    }
    // A second consumer with a larger prefetch waits for fewer disk syncs of a quorum queue.
    client_->consume(profile_.queue, 500, {.acknowledge = !profile_.has_auto_ack});
    for (std::size_t done = 0; done < messages; done += batch) {
        publish(std::min(batch, messages - done));
        drain();
    }
    close();
    open();
    note("surge of " + std::to_string(messages) + ", all consumed");
}

void Application::publish_confirmed(std::size_t messages) {
    const std::lock_guard lock(mutex_);
    harness::AmqpClient client(node_->amqp_port(), profile_.vhost);
    for (std::size_t sent = 0; sent < messages; ++sent) {
        client.publish(profile_.exchange, profile_.queue, ledger_.publish(false, 100));
    }
    note(std::to_string(messages) + " confirmed");
}

void Application::consume(std::size_t deliveries) {
    const std::lock_guard lock(mutex_);
    for (std::size_t taken = 0; taken < deliveries; ++taken) {
        await("a delivery", [&] { return take_delivery(100ms); });
    }
    note("took " + std::to_string(deliveries));
}

void Application::pause() {
    const std::lock_guard lock(mutex_);
    drain();
    close();
    pace_ = Pace::idle;
    open();
    note("paused");
}

void Application::declare(const harness::Broker& node) {
    const std::lock_guard lock(mutex_);
    harness::AmqpClient client(node.amqp_port(), profile_.vhost);
    client.declare_queue(profile_.queue, declaration());
    declare_route(client);
    if (profile_.has_retry_loop) {
        auto arguments = dead_lettering_to(profile_.queue);
        arguments.push_back({"x-message-ttl", {100}});
        client.declare_queue(profile_.queue + ".retry", {.arguments = arguments});
    }
    harness::await_metadata_replication(node);
    note("declared on " + node.node());
}

void Application::migrate(const harness::Broker& node) {
    {
        const std::lock_guard lock(mutex_);
        drain();
        client_->delete_queue(profile_.queue);
        close();
        profile_.is_quorum = !profile_.is_quorum;
    }
    harness::await_metadata_replication(*node_);
    declare(node);
    connect(node);
}

void Application::connect(const harness::Broker& node) {
    const std::lock_guard lock(mutex_);
    if (client_ || !queue_exists(node)) {
        return;
    }
    node_ = &node;
    harness::wait_for("the leader of " + address(), [&] { return depth(); });
    open();
}

void Application::disconnect_for_restart_of(const harness::Broker& node) {
    const std::lock_guard lock(mutex_);
    if (!client_) {
        return;
    }
    const bool drops_messages = profile_.transient_every > 0 && lives_on(node);
    if (drops_messages && removed_ > 0) {
        // Otherwise the ledger could not tell the accident's losses from the restart's.
        drain();
    } else {
        settle();
        if (drops_messages) {
            ledger_.drop_transient();
        }
    }
    close();
    may_lack_route_ = !profile_.has_durable_exchange;
    note(drops_messages ? "disconnected; transient messages will be dropped" : "disconnected");
}

void Application::lose_messages(const std::function<std::size_t()>& accident) {
    const std::lock_guard lock(mutex_);
    ensure_backlog();
    auto removal = std::async(std::launch::async, accident);
    const bool consumes = pace_ == Pace::slow || pace_ == Pace::fast;
    const auto interval = pace_ == Pace::fast ? 200us : 5000us;
    while (removal.wait_for(interval) == std::future_status::timeout) {
        if (pace_ != Pace::idle) {
            publish(1);
        }
        if (consumes) {
            take_delivery(0ms);
        }
    }
    const auto messages = removal.get();
    removed_ += messages;
    note("ACCIDENT: " + std::to_string(messages) + " messages removed");
}

std::size_t Application::lose_queue(const std::function<void()>& accident) {
    const std::lock_guard lock(mutex_);
    ensure_backlog();
    while (has_consumer(pace_) && held_.size() < prefetch) {
        held_.push_back(*harness::wait_for("a prefetched message of " + address(),
                                           [&] { return client_->next_delivery(1s); }));
    }
    accident();
    note("ACCIDENT: queue deleted");
    // The broker has not seen these acknowledgements, so the ledger expects the messages again.
    for (const auto& delivery : held_) {
        acknowledged_too_late_.insert(Ledger::number_of(delivery.body));
        acknowledge_if_connected(*client_, delivery);
    }
    removed_ = ledger_.outstanding();
    const auto processed = held_.size();
    close();
    return processed;
}

void Application::expect_redeliveries() {
    const std::lock_guard lock(mutex_);
    expects_redeliveries_ = true;
}

std::string Application::audit() {
    const std::lock_guard lock(mutex_);
    removed_ = 0;
    // This message is lost if a recovery has left out the binding.
    publish(1);
    drain();
    acknowledged_too_late_.clear();
    expects_redeliveries_ = false;
    return ledger_.audit();
}

std::optional<std::size_t> Application::depth() const {
    return harness::depth_of(*node_, profile_.queue, profile_.vhost);
}

harness::QueueOptions Application::declaration() const {
    harness::QueueOptions options;
    if (profile_.has_retry_loop) {
        options.arguments = dead_lettering_to(profile_.queue + ".retry");
    }
    if (profile_.is_quorum) {
        options.arguments.push_back({"x-queue-type", {std::string("quorum")}});
    } else if (profile_.has_priorities) {
        options.arguments.push_back({"x-max-priority", {3}});
    }
    if (profile_.has_delayed_retries &&
        harness::tested_version() >= hot_backup::RabbitmqVersion{4, 3, 0}) {
        options.arguments.push_back({"x-delayed-retry-type", {std::string("all")}});
        options.arguments.push_back({"x-delayed-retry-min", {1000}});
    }
    return options;
}

void Application::note(const std::string& step) {
    history_.add(step + " (" + describe(pace_) + ", backlog " + std::to_string(backlog()) +
                     ", next message " + std::to_string(ledger_.published()) + ')',
                 address());
}

void Application::declare_route(harness::AmqpClient& client) const {
    if (!profile_.exchange.empty()) {
        client.declare_exchange(profile_.exchange, "topic",
                                {.durable = profile_.has_durable_exchange});
        client.bind_queue(profile_.queue, profile_.exchange, profile_.queue);
    }
}

void Application::open() {
    client_.emplace(node_->amqp_port(), profile_.vhost);
    client_->disable_confirms();
    // The broker refuses this if a recovery has changed the queue's type or arguments.
    client_->declare_queue(profile_.queue, declaration());
    if (std::exchange(may_lack_route_, false)) {
        declare_route(*client_);
    }
    if (has_consumer(pace_)) {
        client_->consume(profile_.queue, prefetch, {.acknowledge = !profile_.has_auto_ack});
    }
}

void Application::close() {
    client_.reset();
    held_.clear();
}

void Application::change_pace(Pace pace) {
    if (!can_lag() && (pace == Pace::stalled || pace == Pace::slow)) {
        pace = Pace::absent;
    }
    if (pace == pace_) {
        return;
    }
    if (has_consumer(pace_) && !has_consumer(pace)) {
        settle();
        close();
        pace_ = pace;
        open();
    } else if (!has_consumer(pace_) && has_consumer(pace)) {
        client_->consume(profile_.queue, prefetch, {.acknowledge = !profile_.has_auto_ack});
    }
    pace_ = pace;
    note("new pace");
}

void Application::publish(std::size_t messages) {
    for (std::size_t sent = 0; sent < messages; ++sent) {
        publish_to(profile_.exchange);
    }
}

void Application::publish_to(const std::string& exchange) {
    const auto number = ledger_.published();
    const bool is_transient =
        profile_.transient_every > 0 && number % profile_.transient_every == 0;
    // A classic queue keeps bodies above 4 kB in the vhost's message store.
    const bool is_large = profile_.has_large_bodies && number % large_every == 0;
    const auto padding = is_large ? 5000 * (1 + number % 29) : number % 300;
    const auto priority = profile_.has_priorities ? number % priorities : 0;
    client_.value().send(
        exchange, profile_.queue, ledger_.publish(is_transient, padding),
        {.persistent = !is_transient, .priority = static_cast<std::uint8_t>(priority)});
}

bool Application::take_delivery(std::chrono::milliseconds timeout) {
    auto delivery = client_->next_delivery(timeout);
    if (!delivery) {
        return false;
    }
    const auto number = Ledger::number_of(delivery->body);
    if (acknowledged_too_late_.erase(number) > 0 && expects_redeliveries_ &&
        !delivery->redelivered) {
        ledger_.report("back without being marked as redelivered", number);
    }
    const bool is_retry = retrying_.erase(number) > 0;
    if (profile_.has_retry_loop && number % retry_every == 0 && !is_retry) {
        retrying_.insert(number);
        client_->nack(delivery->tag, false);
    } else if (can_lag() && number % requeue_every == 0 && requeued_.insert(number).second) {
        client_->nack(delivery->tag, true);
    } else if (can_lag() && number % hold_every == 0 && held_.size() < most_held) {
        held_.push_back(std::move(*delivery));
    } else {
        process(*delivery);
    }
    return true;
}

void Application::process(const harness::Delivery& delivery) {
    ledger_.process(delivery.body);
    if (!profile_.has_auto_ack) {
        client_->acknowledge(delivery.tag);
        has_acknowledged_ = true;
    }
}

void Application::catch_up() {
    while (take_delivery(backlog() > prefetch ? 20ms : 1ms)) {
    }
    for (const auto& delivery : std::exchange(held_, {})) {
        process(delivery);
    }
}

// It does not rely on the ledger's count, which is wrong after an inexact recovery. Once the last
// message has come back, all earlier ones have reached the queue.
void Application::drain() {
    change_pace(Pace::fast);
    const auto last = ledger_.published();
    publish_to("");
    await("the consumer to empty the queue", [&] {
        catch_up();
        return !ledger_.is_outstanding(last) && retrying_.empty() && depth() == 0U;
    });
    has_acknowledged_ = false;
}

// Waits until the queue has applied all that the client has sent.
void Application::settle() {
    if (!can_lag() && has_consumer(pace_)) {
        drain();
        return;
    }
    // Equally many acknowledgements and messages in flight would also give the expected depth.
    // That cannot happen if more messages follow than there can be acknowledgements.
    if (std::exchange(has_acknowledged_, false)) {
        publish(prefetch + 1U);
    }
    await("the queue to hold the backlog", [&] { return depth() == backlog(); });
}

void Application::await(const std::string& what, const std::function<bool()>& condition) {
    try {
        harness::wait_for(what, condition);
    } catch (const hot_backup::Error& error) {
        const auto state =
            node_->eval("catch begin " + harness::lookup_queue(profile_.vhost, profile_.queue) +
                        "rabbit_amqqueue:info(Q, [messages, messages_ready, consumers]) end.");
        note("the broker reports " + erlang::to_string(state));
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                address() + ": " + error.what() + '\n' + history_.of(address()));
    }
}

// Leaves ready messages beyond those that the consumer has prefetched.
void Application::ensure_backlog() {
    constexpr std::size_t least = 3 * std::size_t{prefetch};
    if (!can_lag() && has_consumer(pace_)) {
        change_pace(Pace::absent);
    }
    if (backlog() < least) {
        publish(least);
    }
    settle();
}

}  // namespace ordinary
