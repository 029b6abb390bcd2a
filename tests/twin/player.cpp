#include "tests/twin/player.hpp"

#include "tests/harness/administration.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/wait.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace twin {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

constexpr const char* fanout_exchange = "amq.fanout";
// What a quorum queue makes of an unlimited prefetch.
constexpr std::size_t largest_quorum_prefetch = 2000;

// It begins with its number. The rest is incompressible, and differs between messages.
std::string body_of(std::size_t number, std::size_t size) {
    static const std::string noise = [] {
        std::mt19937 engine;
        std::string bytes(1 << 20, '\0');
        std::ranges::generate(bytes, [&] { return static_cast<char>(engine()); });
        return bytes;
    }();
    std::string body = std::to_string(number) + ' ';
    while (body.size() < size) {
        body.append(noise, (number * 4099 + body.size()) % noise.size(), size - body.size());
    }
    return body;
}

std::string checksum(const std::string& bytes) {
    return std::to_string(std::hash<std::string>()(bytes));
}

std::string describe(const std::string& body) {
    return "message " + body.substr(0, body.find(' ')) + " of " + std::to_string(body.size()) +
           " bytes, checksum " + checksum(body);
}

std::string describe(const harness::Delivery& delivery) {
    return describe(delivery.body) + ", tag " + std::to_string(delivery.tag) + ", route " +
           delivery.exchange + '/' + delivery.routing_key + ", properties " +
           checksum(delivery.properties) + (delivery.redelivered ? ", redelivered" : "");
}

harness::QueueOptions options_of(QueueKind kind) {
    if (kind == QueueKind::priorities) {
        return {.arguments = {{"x-max-priority", {5}}}};
    }
    if (kind == QueueKind::quorum) {
        // Two members would have no majority while either node is down.
        return {.arguments = {{"x-queue-type", {std::string("quorum")}},
                              {"x-quorum-initial-group-size", {1}}}};
    }
    return {.auto_delete = kind == QueueKind::auto_delete};
}

harness::Policy policy_for(const std::string& queue, const std::string& key, std::size_t value) {
    return {.vhost = vhost,
            .name = key,
            .pattern = '^' + queue + '$',
            .definition = "{\"" + key + "\":" + std::to_string(value) + '}'};
}

}  // namespace

Player::Player(const Site& site, const Script& script)
    : site_(site), script_(script), node_(site.at(script.node)) {}

Lines Player::play(const Act& act) {
    for (const auto& step : act) {
        std::visit([this](const auto& alternative) { perform(alternative); }, step);
    }
    for (const auto& [number, queue] : queues_) {
        await_acknowledgements(queue);
    }
    return std::exchange(seen_, {});
}

void Player::perform(const Declare& step) {
    declared(step.queue);
}

void Player::perform(const Publish& step) {
    const auto batch = std::clamp<std::size_t>(1'000'000 / step.size, 1, 50);
    for (std::size_t sent = 0; sent < step.count; sent += batch) {
        const auto count = std::min(batch, step.count - sent);
        publish_batch(step, count);
        for (auto& [number, queue] : queues_) {
            if (step.queue == fanout ? queue.declaration.is_in_fanout : step.queue == number) {
                queue.ready += count;
                receive(queue);
            }
        }
    }
}

void Player::perform(const Subscribe& step) {
    perform(Disconnect{step.queue});
    auto& queue = declared(step.queue);
    const bool is_quorum = queue.declaration.kind == QueueKind::quorum;
    const auto unlimited = is_quorum ? largest_quorum_prefetch : SIZE_MAX;
    queue.consumer = Consumer{std::make_unique<harness::AmqpClient>(node_.amqp_port(), vhost),
                              step.prefetch == 0 ? unlimited : step.prefetch, step.habit};
    queue.consumer->client->consume(queue.name, step.prefetch,
                                    {.acknowledge = step.habit != Habit::needs_no_acknowledgement});
    receive(queue);
}

void Player::perform(const Settle& step) {
    auto& queue = declared(step.queue);
    if (!queue.consumer) {
        return;
    }
    auto& held = queue.consumer->held;
    std::ranges::shuffle(held, std::mt19937(step.order));
    for (const auto kept = held.size() * (100 - step.percent) / 100; held.size() > kept;) {
        if (step.rejects) {
            queue.consumer->client->nack(held.back(), false);
        } else {
            queue.consumer->client->acknowledge(held.back());
        }
        held.pop_back();
    }
    receive(queue);
}

void Player::perform(const Disconnect& step) {
    auto& queue = declared(step.queue);
    if (!queue.consumer) {
        return;
    }
    await_acknowledgements(queue);
    queue.ready += queue.consumer->held.size();
    queue.consumer.reset();
    if (queue.declaration.kind == QueueKind::auto_delete) {
        await_deletion(step.queue);
        return;
    }
    // Until the queue has noticed, it would send new messages to that consumer.
    const auto consumers =
        harness::lookup_queue(vhost, queue.name) + "element(3, rabbit_amqqueue:stat(Q)).";
    harness::wait_for("the end of the consumer of " + queue.name,
                      [&] { return node_.eval(consumers).as_unsigned() == 0U; });
    await_ready_messages(queue);
}

void Player::perform(const Get& step) {
    auto& queue = declared(step.queue);
    for (std::size_t taken = 0; taken < step.count; ++taken) {
        const auto body = client().get(queue.name);
        seen_.push_back(queue.name + ": get " + (body ? describe(*body) : "nothing"));
        if (!body) {
            return;
        }
        --queue.ready;
    }
}

void Player::perform(const Limit& step) {
    auto& queue = declared(step.queue);
    const auto policy = policy_for(queue.name, "max-length", step.length);
    harness::set_policy(node_, policy);
    queue.ready = std::min(queue.ready, step.length);
    await_ready_messages(queue);
    harness::clear_policy(node_, policy);
}

void Player::perform(const Remove& step) {
    if (step.how == Removal::expiry) {
        perform(Disconnect{step.queue});
    }
    auto& queue = declared(step.queue);
    if (step.how == Removal::purge) {
        client().purge_queue(queue.name);
        queue.ready = 0;
    } else if (step.how == Removal::deletion) {
        client().delete_queue(queue.name);
        queues_.erase(step.queue);
    } else {
        // With x-expires, a slow machine would decide when the queue goes.
        const auto policy = policy_for(queue.name, "expires", 10);
        harness::set_policy(node_, policy);
        await_deletion(step.queue);
        harness::clear_policy(node_, policy);
    }
}

void Player::perform(const BackUp&) {
    site_.back_up();
}

void Player::perform(const Administer& step) {
    for (std::size_t number = 0; number < script_.queues.size(); ++number) {
        if (queues_.contains(number)) {
            perform(Disconnect{number});
        }
    }
    client_.reset();
    for (const auto& [node, line, may_fail] : step.commands) {
        if (may_fail) {
            const auto result = site_.at(node).shell(line, harness::default_deadline);
            seen_.push_back(line + ": exit status " + std::to_string(result.exit_code));
        } else {
            type_command(site_.at(node), line);
        }
    }
    // The commands may have deleted queues, or their transient messages.
    std::erase_if(queues_, [this](const auto& entry) { return !exists(entry.second); });
    for (auto& [number, queue] : queues_) {
        const auto& name = queue.name;
        queue.ready = *harness::wait_for("the recovery of " + name,
                                         [&] { return harness::depth_of(node_, name, vhost); });
        seen_.push_back(name + ": " + std::to_string(queue.ready) + " messages remain");
    }
}

harness::AmqpClient& Player::client() {
    if (!client_) {
        harness::add_vhost(node_, vhost);
        client_.emplace(node_.amqp_port(), vhost);
    }
    return *client_;
}

// Each declaration has a new name, because RabbitMQ may still be deleting the previous queue.
Player::LiveQueue& Player::declared(std::size_t number) {
    if (!queues_.contains(number)) {
        const auto& declaration = script_.queues.at(number);
        const auto name = "queue" + std::to_string(number) + '-' + std::to_string(++declarations_);
        client().declare_queue(name, options_of(declaration.kind));
        if (declaration.is_in_fanout) {
            client().bind_queue(name, fanout_exchange, "");
        }
        queues_.emplace(number, LiveQueue{name, declaration});
    }
    return queues_.at(number);
}

void Player::publish_batch(const Publish& step, std::size_t count) {
    const std::string exchange = step.queue == fanout ? fanout_exchange : "";
    const std::string key = step.queue == fanout ? "" : declared(step.queue).name;
    const harness::PublishOptions options{step.is_persistent, step.priority};
    std::vector<std::uint64_t> unconfirmed(count);
    for (auto& number : unconfirmed) {
        number = client().send(exchange, key, body_of(++messages_, step.size), options);
    }
    while (!unconfirmed.empty()) {
        const auto event = client().next_event(harness::default_deadline);
        if (!event || std::get<harness::Confirm>(*event).refused) {
            throw Error(ErrorCode::failed, "the broker has blocked or rejected a publisher");
        }
        const auto& confirm = std::get<harness::Confirm>(*event);
        std::erase_if(unconfirmed, [&](std::uint64_t number) {
            return confirm.multiple ? number <= confirm.number : number == confirm.number;
        });
    }
}

void Player::receive(LiveQueue& queue) {
    auto& consumer = queue.consumer;
    for (; consumer && queue.ready > 0 && consumer->held.size() < consumer->prefetch;
         --queue.ready) {
        const auto delivery = consumer->client->next_delivery(harness::default_deadline);
        if (!delivery) {
            throw Error(ErrorCode::failed, "a delivery from " + queue.name + " is missing");
        }
        seen_.push_back(queue.name + ": " + describe(*delivery));
        const bool is_small = delivery->body.size() <= largest_small_body;
        if (consumer->habit == Habit::holds_all ||
            (consumer->habit == Habit::holds_small && is_small)) {
            consumer->held.push_back(delivery->tag);
        } else if (consumer->habit != Habit::needs_no_acknowledgement) {
            consumer->client->acknowledge(delivery->tag);
        }
    }
}

void Player::await_acknowledgements(const LiveQueue& queue) const {
    const auto depth = queue.ready + (queue.consumer ? queue.consumer->held.size() : 0);
    harness::wait_for(std::to_string(depth) + " messages in " + queue.name,
                      [&] { return harness::depth_of(node_, queue.name, vhost) == depth; });
}

void Player::await_ready_messages(const LiveQueue& queue) {
    harness::wait_for(std::to_string(queue.ready) + " ready messages in " + queue.name,
                      [&] { return client().queue_length(queue.name) == queue.ready; });
}

void Player::await_deletion(std::size_t number) {
    const auto& queue = queues_.at(number);
    harness::wait_for("the deletion of " + queue.name, [&] { return !exists(queue); });
    queues_.erase(number);
}

bool Player::exists(const LiveQueue& queue) const {
    const auto name = erlang::tuple({erlang::atom("resource"), erlang::binary(vhost),
                                     erlang::atom("queue"), erlang::binary(queue.name)});
    return node_.call("rabbit_amqqueue", "exists", {name}).is_atom("true");
}

}  // namespace twin
