#include "tests/production/retry_loop.hpp"

#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/wait.hpp"

#include <deque>
#include <set>

namespace production {

using harness::AmqpClient;
using namespace std::chrono_literals;

RetryLoop::RetryLoop(const harness::Broker& work, const harness::Broker& retry, LoopOptions options)
    : port_(work.amqp_port()),
      options_(std::move(options)),
      messages_(40 + static_cast<std::size_t>(options_.rate / 4)) {
    const auto& name = options_.name;
    // One way leads through the default exchange, the other through an alternate exchange and an
    // exchange-to-exchange binding.
    AmqpClient other(retry.amqp_port());
    other.declare_queue(name + ".retry",
                        {.arguments = {{"x-queue-type", {options_.retry_type}},
                                       {"x-message-ttl", {300}},
                                       {"x-dead-letter-exchange", {""}},
                                       {"x-dead-letter-routing-key", {name + ".work"}}}});
    other.declare_exchange(name + ".first", "direct",
                           {.arguments = {{"alternate-exchange", {name + ".second"}}}});
    other.declare_exchange(name + ".second", "fanout");
    other.declare_exchange(name + ".third", "fanout");
    other.bind_exchange(name + ".third", name + ".second", "");
    other.bind_queue(name + ".retry", name + ".third", "");
    AmqpClient client(port_);
    client.declare_queue(name + ".work",
                         {.arguments = {{"x-queue-type", {options_.work_type}},
                                        {"x-dead-letter-exchange", {name + ".first"}}}});
    harness::await_metadata_replication(work);
    for (std::size_t number = 0; number < messages_; ++number) {
        client.publish("", name + ".work",
                       std::to_string(number) + std::string(options_.body_size, '.'));
    }
    clients_.push_back(std::async(std::launch::async, [this] { consume(); }));
    clients_.push_back(std::async(std::launch::async, [this] { publish_others(); }));
}

RetryLoop::~RetryLoop() {
    stopped_ = true;
}

void RetryLoop::finish() {
    stopped_ = true;
    for (auto& client : clients_) {
        client.get();
    }
    for (const char* queue : {".work", ".retry"}) {
        AmqpClient(port_).delete_queue(options_.name + queue);
    }
}

void RetryLoop::consume() {
    using Clock = std::chrono::steady_clock;
    AmqpClient client(port_);
    client.consume(options_.name + ".work", 2000);
    std::mt19937 random(harness::seed());
    std::exponential_distribution<double> interval(std::max(options_.rate / 2, 1e-6));
    const auto draw = [&] {
        return std::chrono::duration_cast<Clock::duration>(interval(random) * 1s);
    };
    std::deque<std::uint64_t> failed;
    for (auto due = Clock::now() + draw(); !stopped_;) {
        const auto wait = std::chrono::ceil<std::chrono::milliseconds>(due - Clock::now());
        if (const auto delivery = client.next_delivery(std::clamp(wait, 1ms, 100ms))) {
            if (delivery->body == "other") {
                client.acknowledge(delivery->tag);
            } else {
                failed.push_back(delivery->tag);
            }
        }
        for (; due <= Clock::now(); due += draw()) {
            if (!failed.empty()) {
                client.nack(failed.front(), false);
                failed.pop_front();
                ++rejections_;
            }
        }
    }
}

void RetryLoop::publish_others() const {
    for (AmqpClient client(port_); !stopped_;) {
        const auto next = std::chrono::steady_clock::now() + 20ms;
        client.publish("", options_.name + ".work", "other");
        std::this_thread::sleep_until(next);
    }
}

std::size_t RetryLoop::missing(const std::filesystem::path& repository,
                               const std::string& backup) const {
    std::set<std::string> bodies;
    for (const char* queue : {".work", ".retry"}) {
        const auto result = harness::run_cli({"messages", backup, "--json", "--repository",
                                              repository, "--queue", options_.name + queue});
        if (result.exit_code != 0) {
            throw hot_backup::Error(hot_backup::ErrorCode::failed, result.line("error").dump());
        }
        for (const auto& line : result.lines) {
            bodies.insert(line.value("body", "other"));
        }
    }
    bodies.erase("other");
    return messages_ - bodies.size();
}

}  // namespace production
