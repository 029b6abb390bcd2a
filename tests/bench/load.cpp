#include "tests/bench/load.hpp"

#include "sidecar/base/error.hpp"
#include "tests/bench/publisher.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/harness/amqp_client.hpp"

#include <cstdio>
#include <thread>

namespace bench {

using namespace std::chrono_literals;
using harness::AmqpClient;
using Clock = std::chrono::steady_clock;

namespace {

void declare(std::uint16_t port, const std::string& queue, const std::string& type) {
    AmqpClient(port).declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
}

}  // namespace

struct Load::Client {
    std::vector<Confirmed> confirmed;  // the thread's until it has ended
    std::string failure;
    std::jthread thread;

    void publish(std::stop_token stop, std::uint16_t port, const std::string& queue,
                 const LoadOptions& options) try {
        Publisher publisher(port, options.body_size);
        const auto share = options.bytes_per_second / static_cast<double>(options.publishers);
        const auto interval =
            std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(
                share > 0 ? static_cast<double>(options.body_size) / share : 0));
        auto next = Clock::now();
        while (!stop.stop_requested()) {
            if (!publisher.is_full() && Clock::now() >= next) {
                publisher.randomize_body();
                publisher.send("", queue);
                next = std::max(next + interval, Clock::now() - 1s);
            }
            const bool wait = publisher.is_full() || Clock::now() < next;
            publisher.take_confirms(wait ? 1ms : 0ms, &confirmed);
        }
    } catch (const std::exception& error) {
        failure = error.what();
    }

    void consume(std::stop_token stop, std::uint16_t port, const std::string& queue) try {
        AmqpClient client(port);
        client.consume(queue, 200);
        while (!stop.stop_requested()) {
            if (const auto delivery = client.next_delivery(100ms)) {
                client.acknowledge(delivery->tag);
            }
        }
    } catch (const std::exception& error) {
        failure = error.what();
    }
};

Load::Load(const harness::Broker& broker, const LoadOptions& options) {
    for (std::size_t n = 0; n < options.publishers; ++n) {
        const auto queue = "load." + std::to_string(n);
        declare(broker.amqp_port(), queue, options.queue_type);
        for (const bool publishes : {true, false}) {
            auto& client = *clients_.emplace_back(std::make_unique<Client>());
            client.thread = std::jthread([&client, publishes, queue, options,
                                          port = broker.amqp_port()](std::stop_token stop) {
                publishes ? client.publish(stop, port, queue, options)
                          : client.consume(stop, port, queue);
            });
        }
    }
}

Load::~Load() = default;

std::vector<Confirmed> Load::finish() {
    std::vector<Confirmed> all;
    for (auto& client : clients_) {
        client->thread.request_stop();
    }
    for (auto& client : clients_) {
        client->thread.join();
        if (!client->failure.empty()) {
            throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                    "a client failed: " + client->failure);
        }
        all.insert(all.end(), client->confirmed.begin(), client->confirmed.end());
    }
    clients_.clear();
    return all;
}

void print_latency(const std::vector<Confirmed>& confirmed, const std::vector<Period>& periods) {
    std::vector<double> within;
    std::vector<double> outside;
    for (const Confirmed& message : confirmed) {
        const auto sent = message.at - std::chrono::duration<double>(message.latency);
        const bool overlaps = std::ranges::any_of(periods, [&](const Period& period) {
            return sent <= period.end && message.at >= period.begin;
        });
        (overlaps ? within : outside).push_back(message.latency * 1000);
    }
    std::printf(
        "confirms, median and 99 %%: %.1f and %.1f ms meanwhile, %.1f and %.1f ms otherwise\n",
        median(within), percentile(within, 0.99), median(outside), percentile(outside, 0.99));
}

void fill(const harness::Broker& broker, const std::string& queue, const std::string& queue_type,
          std::size_t count, std::size_t body_size) {
    fill_in_turns(broker, {queue}, queue_type, count, body_size);
}

void fill_in_turns(const harness::Broker& broker, const std::vector<std::string>& queues,
                   const std::string& queue_type, std::size_t count, std::size_t body_size) {
    for (const auto& queue : queues) {
        declare(broker.amqp_port(), queue, queue_type);
    }
    Publisher publisher(broker.amqp_port(), body_size);
    for (std::size_t n = 0; n < count * queues.size(); ++n) {
        while (publisher.is_full()) {
            publisher.take_confirms(100ms, nullptr);
        }
        publisher.randomize_body();
        publisher.send("", queues[n % queues.size()]);
    }
    publisher.wait();
}

std::vector<std::string> numbered_queues(const std::string& prefix, std::size_t count) {
    std::vector<std::string> queues;
    while (queues.size() < count) {
        queues.push_back(prefix + std::to_string(queues.size() + 1));
    }
    return queues;
}

}  // namespace bench
