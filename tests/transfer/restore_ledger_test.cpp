// Seeded restores with defaults only: into a broker that is empty, in use, or already
// restored, with interruptions, repeats, newer backups and consumers. The witness is what clients
// have published and received.
#include "tests/harness/seed.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <map>
#include <random>

namespace restore_ledger_cases {

using namespace transfer_tests;
using namespace std::chrono_literals;
using harness::AmqpClient;
using hot_backup::Error;
using hot_backup::ErrorCode;

// How often each body occurs, by queue.
using Ledger = std::map<std::pair<std::string, std::string>, std::size_t>;

constexpr auto short_ttl = 200ms;
const std::string equal_body = "equal";
const std::string expired_body = "expired";

class Round {
public:
    Round(std::uint32_t seed, std::size_t number)
        : random_(seed), prefix_("ledger" + std::to_string(number) + '.') {}

    void play(bool is_target_in_use) {
        declare_queues(source_broker());
        publish_to_source();
        if (is_target_in_use) {
            declare_queues(target_broker());
            for (const auto& queue : queues()) {
                publish(target_broker(), queue, equal_body, 1 + below(3));
            }
        }
        for (auto steps = 2 + below(5); steps > 0; --steps) {
            take_step();
        }
        // The first run may only finish one that began with an older backup.
        restore(false);
        const bool is_complete = restore(false);
        for (const auto& queue : queues()) {
            consume(queue, SIZE_MAX);
            AmqpClient(source_broker().amqp_port()).delete_queue(queue);
            AmqpClient(target_broker().amqp_port()).delete_queue(queue);
        }
        for (const auto& [message, count] : received_) {
            CAPTURE(message.first, message.second);
            REQUIRE(count <= published_[message]);
        }
        if (is_complete) {
            std::erase_if(published_, [](const auto& entry) { return entry.second == 0; });
            REQUIRE((received_ == published_));
        }
    }

    // Why the last restore failed; empty if it succeeded.
    const std::string& refusal() const { return refusal_; }

private:
    std::size_t below(std::size_t limit) { return random_() % limit; }
    std::vector<std::string> queues() const { return {prefix_ + "classic", prefix_ + "quorum"}; }

    void declare_queues(const harness::Broker& broker) const {
        for (const auto& queue : queues()) {
            AmqpClient(broker.amqp_port())
                .declare_queue(queue, of_type(queue.substr(prefix_.size())));
        }
    }

    void publish(const harness::Broker& broker, const std::string& queue, const std::string& text,
                 std::size_t count) {
        AmqpClient client(broker.amqp_port());
        std::uint64_t sent = 0;
        for (std::size_t n = 0; n < count; ++n) {
            const auto body = text.empty() ? std::to_string(++next_id_) : text;
            const bool expires = text == expired_body;
            sent = client.send(
                "", queue, body,
                {.persistent = below(4) > 0,
                 .expiration =
                     expires ? std::optional(std::to_string(short_ttl.count())) : std::nullopt});
            published_[{queue, body}] += expires ? 0 : 1;
        }
        wait_for_confirms(client, sent);
    }

    // Only the head of a queue expires, so the backup has the expired messages.
    void publish_to_source() {
        for (const auto& queue : queues()) {
            publish(source_broker(), queue, "", 1 + below(2500));
            publish(source_broker(), queue, equal_body, 1 + below(20));
            publish(source_broker(), queue, expired_body, 1 + below(3));
        }
        const auto deadline = std::chrono::steady_clock::now() + short_ttl;
        back_up_source();
        harness::wait_for("the deadline",
                          [&] { return std::chrono::steady_clock::now() > deadline; });
    }

    void take_step() {
        const auto step = below(6);
        if (step == 0) {
            publish_to_source();
        } else if (step == 1) {
            restore(false);
        } else {
            restore(true);
        }
        if (step == 2) {
            forget_deliveries();
        }
        if (has_target_queues_ && below(2) == 0) {
            consume(queues()[below(2)], 1 + below(60));
        }
    }

    // Returns whether its exit status would be 0.
    bool restore(bool is_interrupted) {
        const auto last = is_interrupted ? 1 + below(3000) : SIZE_MAX;
        const auto interrupt = [&](std::uint64_t messages) {
            if (messages == last) {
                throw Error(ErrorCode::interrupted, "interrupted");
            }
        };
        has_target_queues_ = true;
        try {
            const auto result =
                transfer({"//" + prefix_ + '*'}, {.callbacks = {.progress = interrupt},
                                                  .scratch = scratch_.path(),
                                                  .throws_if_incomplete = false});
            refusal_ = result.failures.empty() ? "" : result.failures.front().what();
            return result.failures.empty();
        } catch (const Error& error) {
            REQUIRE(error.code() == ErrorCode::interrupted);
            for (const auto& queue : queues()) {
                await_deliveries(target_broker(), queue);
            }
            return false;
        }
    }

    void consume(const std::string& queue, std::size_t most) {
        if (most == SIZE_MAX) {
            for (const auto& message : consume_all(target_broker(), "/", queue)) {
                ++received_[{queue, message.body}];
            }
            return;
        }
        AmqpClient client(target_broker().amqp_port());
        for (; most > 0; --most) {
            if (const auto body = client.get(queue)) {
                ++received_[{queue, *body}];
            }
        }
    }

    std::mt19937 random_;
    std::string prefix_;
    harness::TempDir scratch_;
    Ledger published_;
    Ledger received_;
    std::uint64_t next_id_ = 0;
    bool has_target_queues_ = false;
    std::string refusal_;
};

// Production moves its orders with a shovel that names its address, which a restore must not start.
void start_production_shovel() {
    AmqpClient client(source_broker().amqp_port());
    client.declare_queue("inbox");
    client.declare_queue("orders");
    source_broker().eval(
        R"(ok = rabbit_runtime_parameters:set(<<"/">>, <<"shovel">>, <<"intake">>, [{<<"src-uri">>, <<"amqp://127.0.0.1:)" +
        std::to_string(source_broker().amqp_port()) +
        R"(">>}, {<<"src-queue">>, <<"inbox">>}, {<<"dest-uri">>, <<"amqp://">>}, {<<"dest-queue">>, <<"orders">>}], none).)");
}

TEST_CASE("no message arrives twice or late, and a successful restore leaves none out") {
    if (source_broker().version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        harness::skip("messages have a time of arrival from RabbitMQ 3.13 on");
    }
    // As with the management plugin. Only these counters tell consumption from a purge.
    target_broker().eval("application:set_env(rabbit, collect_statistics, fine).");
    start_production_shovel();
    const auto rehearsal = transfer({"//inbox", "//orders"}, {.definitions = {.parameters = true},
                                                              .throws_if_incomplete = false});
    REQUIRE(rehearsal.failures.size() == 1);

    std::mt19937 seeds(harness::seed());
    const std::size_t rounds = harness::is_soak() ? 300 : 16;
    std::vector<std::string> refusals;
    for (std::size_t number = 0; number < rounds; ++number) {
        CAPTURE(number);
        AmqpClient(source_broker().amqp_port()).publish("", "inbox", "order");
        Round round(static_cast<std::uint32_t>(seeds()), number);
        round.play(number % 2 == 1);
        if (!round.refusal().empty()) {
            refusals.push_back(round.refusal());
        }
    }
    // A restore that always gave up would pass the rounds too.
    CAPTURE(refusals);
    CHECK(4 * refusals.size() <= rounds);

    harness::wait_for("the orders",
                      [&] { return count(source_broker(), "/", "orders") == rounds; });
    CHECK(count(target_broker(), "/", "orders") == 0);
    CHECK(transfer({"//orders"}).outcomes.at(0).messages == rounds);
}

}  // namespace restore_ledger_cases
