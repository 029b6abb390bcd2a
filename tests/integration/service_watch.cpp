#include "tests/integration/service_watch.hpp"

#include "sidecar/base/error.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/wait.hpp"

#include <algorithm>
#include <iostream>
#include <memory>

namespace integration {

using harness::AmqpClient;
using hot_backup::Error;
using hot_backup::ErrorCode;
using namespace std::chrono_literals;

namespace {

// docs/internals/consistency.md: the lock on metadata ends at most so long after `max_pause`.
constexpr Duration lock_beyond_pause = 1s;

// Declares the queue now, so that the requests do not depend on the lock on metadata.
std::vector<TimedClient::Request> message_round(const harness::Broker& broker) {
    static const std::string queue = "service.messages";
    AmqpClient preparing(broker.amqp_port());
    preparing.declare_queue(queue);
    preparing.purge_queue(queue);
    const auto number = std::make_shared<unsigned>(0);
    const auto publish = [number](AmqpClient& client) {
        client.publish("", queue, std::to_string(++*number));
    };
    const auto get = [number](AmqpClient& client) {
        if (client.get(queue) != std::to_string(*number)) {
            throw Error(ErrorCode::failed, "a confirmed message is not in its queue");
        }
    };
    return {publish, get};
}

std::vector<TimedClient::Request> metadata_round() {
    return {[](AmqpClient& client) { client.declare_queue("service.watch"); },
            [](AmqpClient& client) { client.delete_queue("service.watch"); }};
}

}  // namespace

TimedClient::TimedClient(const harness::Broker& broker, std::vector<Request> round)
    : round_(std::move(round)) {
    // Not timed: a broker loads the code for its first requests.
    AmqpClient first(broker.amqp_port());
    for (const Request& request : round_) {
        request(first);
    }
    thread_ = std::jthread(
        [this, port = broker.amqp_port()](const std::stop_token& stop) { run(stop, port); });
}

void TimedClient::run(const std::stop_token& stop, std::uint16_t port) {
    try {
        AmqpClient client(port);
        while (!stop.stop_requested()) {
            for (const Request& request : round_) {
                const auto begin = hot_backup::now();
                request(client);
                const auto end = hot_backup::now();
                requests_.push_back({end, end - begin});
            }
            ++rounds_;
            // The pace of the client, to leave the processor to those who are watched.
            std::this_thread::sleep_for(harness::is_soak() ? 20ms : 50ms);
        }
    } catch (const std::exception& error) {
        failure_ = error.what();
    }
}

std::vector<Wait> TimedClient::stop() {
    thread_.request_stop();
    thread_.join();
    if (!failure_.empty() || rounds_ == 0) {
        throw Error(ErrorCode::failed, "the broker did not serve: " + failure_);
    }
    std::vector<Wait> waits = requests_;
    std::ranges::sort(waits, {}, &Wait::length);
    // The lower median is the broker's own work, even if half of the requests met a pause.
    const Duration usual = waits.at((waits.size() - 1) / 2).length;
    for (Wait& wait : waits) {
        wait.length = std::max(wait.length - usual, Duration());
    }
    return waits;
}

ServiceWatch::ServiceWatch(const harness::Broker& broker)
    : node_(broker.node()),
      stalls_(broker),
      messages_(broker, message_round(broker)),
      metadata_(broker, metadata_round()) {}

unsigned ServiceWatch::rounds() const noexcept {
    return std::min(messages_.rounds(), metadata_.rounds());
}

void ServiceWatch::wait_until_it_serves() const {
    const unsigned messages = messages_.rounds();
    const unsigned metadata = metadata_.rounds();
    harness::wait_for("service", 30s, [&] {
        return messages_.rounds() > messages + 5 && metadata_.rounds() > metadata + 5;
    });
}

void ServiceWatch::excuse(const std::string& reason, const std::function<void()>& action) {
    const auto begin = hot_backup::now();
    action();
    const auto end = hot_backup::now();
    excused_.push_back({end, end - begin});
    std::cout << "[bound] waits are excused for " << (end - begin) / 1ms << " ms: " << reason
              << '\n';
}

std::vector<Wait> ServiceWatch::without_excused(std::vector<Wait> waits) const {
    for (const Wait& excused : excused_) {
        std::erase_if(waits, [&](const Wait& wait) {
            return wait.end >= excused.end - excused.length &&
                   wait.end - wait.length <= excused.end;
        });
    }
    return waits;
}

void ServiceWatch::finish(Duration max_pause_of_lock) {
    stalls_.check("waits for messages", node_, WaitKind::request,
                  without_excused(messages_.stop()));
    stalls_.check("waits for metadata changes", node_, WaitKind::request,
                  without_excused(metadata_.stop()), max_pause_of_lock + lock_beyond_pause);
}

JudgedWait ServiceWatch::finish_unchecked() {
    metadata_.stop();
    return stalls_.closest(node_, WaitKind::request, messages_.stop(), max_pause);
}

}  // namespace integration
