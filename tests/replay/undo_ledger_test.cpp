// `undo` against the ledger of default clients, in seeded random histories: it exits with status 0
// only if it has restored exactly what was removed, and does so whenever its log was intact.
#include "tests/harness/rotation.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/soak.hpp"
#include "tests/replay/undo_support.hpp"

#include <iostream>
#include <list>

namespace undo_ledger_cases {
namespace {

using namespace replay_tests;
using Bodies = std::multiset<std::string>;

std::size_t below(std::size_t limit) {
    static std::mt19937 random(harness::seed());
    return random() % limit;
}

bool is_transient(const std::string& body) {
    return body.starts_with("transient");
}

class LedgerQueue {
public:
    LedgerQueue(const std::string& prefix, const std::string& kind)
        : name_(prefix + "ledger-" + kind),
          type_(kind == "priority" ? "classic" : kind),
          declaration_(transfer_tests::of_type(type_)) {
        if (kind == "priority") {
            declaration_.arguments.push_back({"x-max-priority", {2}});
        } else if (kind == "quorum") {
            declaration_.arguments.push_back({"x-delivery-limit", {1000}});
        }
        declare();
    }

    void work() {
        publish();
        if (type_ == "stream") {
            return;
        }
        for (auto left = below(ready_.size() / 2 + 1); left > 0; --left) {
            take(client().get(name_).value());
        }
        if (!ready_.empty() && below(2) == 0) {
            hold(1 + below(std::min<std::size_t>(ready_.size(), 6)));
        }
        settle();
    }

    void disconnect() {
        consumers_.clear();
        client_.reset();
        ready_.merge(held_);
    }

    // What a crash leaves is up to the broker, so the ledger starts again from there.
    void restarted(const harness::Broker& node, bool was_killed) {
        is_disturbed_ = is_disturbed_ || was_killed || !is_logged() ||
                        (type_ == "classic" && has_acknowledged_out_of_order_);
        if (type_ == "classic" && &node == home_) {
            std::erase_if(ready_, is_transient);
        }
        if (was_killed && type_ == "classic") {
            ready_ = peek();
        }
        settle();
    }

    void rolled_over() { is_disturbed_ = is_disturbed_ || !is_logged(); }

    void backed_up() {
        is_disturbed_ = false;
        in_backup_ = ready_;
        in_backup_.insert(held_.begin(), held_.end());
        since_ = moment();
    }

    void lose() {
        publish();
        if (type_ != "stream" && below(2) == 0) {
            client().purge_queue(name_);
        } else {
            client().delete_queue(name_);
            AmqpClient(home_->amqp_port()).delete_queue(name_);
            disconnect();
            exists_ = false;
        }
        removed_ = std::exchange(ready_, {});
        if (!exists_ && below(2) == 0) {
            declare();
        }
        if (exists_) {
            publish();
        }
    }

    void undo_and_compare(const Texts& options) {
        const auto result = undo(arguments(options));
        CAPTURE(name_, result.output, result.error_output);
        REQUIRE(result.exit_code <= 1);
        if (type_ == "stream" || (type_ == "classic" && !is_logged())) {
            CHECK(result.exit_code == 1);
            CHECK_THAT(result.output,
                       Catch::Contains(type_ == "stream" ? "hot_backup.schedule" : "undo_log"));
        } else if (!is_disturbed_) {
            CHECK(result.exit_code == 0);
        }
        home_ = std::exchange(exists_, true) ? home_ : &site().front();
        const auto summary = result.line("summary");
        auto restored = peek(summary.is_null() ? 0 : summary.at("messages").get<std::size_t>());
        for (const auto& body : ready_) {
            REQUIRE(restored.erase(body) == 1);
        }
        if (result.exit_code == 0) {
            CHECK(summary.at("complete") == true);
            CHECK(restored == removed_);
        }
        for (const auto& body : removed_) {
            const bool is_certain =
                in_backup_.contains(body) && !(type_ == "classic" && is_transient(body));
            CAPTURE(body.substr(0, 30));
            CHECK((restored.count(body) == 1 || (!is_certain && !restored.contains(body))));
        }
        CHECK(std::ranges::find_first_of(restored, held_) == restored.end());
        ready_.merge(restored);
        settle();
    }

    void consume_some() {
        for (auto left = type_ == "stream" ? 0 : ready_.size() / (1 + below(2)); left > 0; --left) {
            take(client().get(name_).value());
        }
        settle();
    }

    void undo_again() {
        const auto result = undo(arguments({"--no-backup"}));
        CAPTURE(name_, result.output);
        CHECK(result.exit_code <= 1);
        CHECK(result.line("queue").is_null());
        settle();
    }

    void remove() {
        client().delete_queue(name_);
        disconnect();
    }

private:
    bool is_logged() const { return name_.starts_with("log."); }

    // Without a time, a drop after an earlier undo is attributed to consumers.
    Texts arguments(Texts options) const {
        options.insert(options.end(), {name_, "--yes"});
        if (!is_logged() || is_disturbed_) {
            options.insert(options.end(), {"--since", since_});
        }
        return options;
    }

    AmqpClient& client() {
        if (!client_) {
            client_.emplace(site().front().amqp_port());
            if (type_ != "stream") {
                client_->disable_confirms();
            }
        }
        return *client_;
    }

    void declare() {
        home_ = &site().nodes()[below(site().nodes().size())];
        AmqpClient(home_->amqp_port()).declare_queue(name_, declaration_);
        client().declare_queue(name_, declaration_);
        exists_ = true;
    }

    void publish() {
        for (auto left = 1 + below(type_ == "stream" ? 3 : 12); left > 0; --left) {
            const bool persistent = below(3) > 0;
            const auto body = (persistent ? "persistent " : "transient ") +
                              std::to_string(++published_) +
                              std::string(type_ == "classic" && below(10) == 0 ? 5000 : 0, '.');
            if (type_ == "stream") {
                client().publish("", name_, body);
            } else {
                client().send(
                    "", name_, body,
                    {.persistent = persistent, .priority = static_cast<std::uint8_t>(below(7))});
            }
            ready_.insert(body);
        }
        settle();
    }

    void take(const std::string& body) { REQUIRE_FALSE(ready_.extract(body).empty()); }

    // A consumer acknowledges some of its messages, returns some, and keeps the others.
    void hold(std::size_t count) {
        auto& consumer = consumers_.emplace_back(site().front().amqp_port());
        consumer.consume(name_, static_cast<std::uint16_t>(count));
        std::vector<harness::Delivery> deliveries;
        while (deliveries.size() < count) {
            deliveries.push_back(consumer.next_delivery(patience).value());
        }
        consumer.cancel();
        for (const auto& delivery : deliveries) {
            const auto fate = below(3);
            if (fate == 0) {
                consumer.nack(delivery.tag, true);
                continue;
            }
            take(delivery.body);
            if (fate == 1) {
                consumer.acknowledge(delivery.tag);
            } else {
                held_.insert(delivery.body);
            }
        }
        has_acknowledged_out_of_order_ = true;
    }

    void settle() {
        if (type_ != "stream") {
            harness::await_depth(site().front(), name_, ready_.size() + held_.size());
            harness::wait_for("the returned messages of " + name_, patience,
                              [&] { return client().queue_length(name_) == ready_.size(); });
        }
    }

    // A stream has no exact length, so it is read up to the messages that were `added`.
    Bodies peek(std::size_t added = 0) {
        AmqpClient reader(site().front().amqp_port());
        harness::ConsumeOptions options;
        if (type_ == "stream") {
            harness::await_stream_replica(site().front(), "/", name_);
            options.arguments = {{"x-stream-offset", {"first"}}};
        }
        const auto count = type_ == "stream" ? ready_.size() + added : reader.queue_length(name_);
        reader.consume(name_, 10'000, options);
        Bodies bodies;
        while (bodies.size() < count) {
            bodies.insert(reader.next_delivery(patience).value().body);
        }
        return bodies;
    }

    std::string name_;
    std::string type_;
    harness::QueueOptions declaration_;
    const harness::Broker* home_ = nullptr;
    std::optional<AmqpClient> client_;
    std::list<AmqpClient> consumers_;
    std::size_t published_ = 0;
    Bodies ready_;
    Bodies held_;
    Bodies removed_;
    Bodies in_backup_;
    std::string since_;
    bool exists_ = false;
    bool has_acknowledged_out_of_order_ = false;
    bool is_disturbed_ = false;  // since the last backup, by something that may prevent a proof
};

using LedgerQueues = std::list<LedgerQueue>;

void back_up(LedgerQueues& queues) {
    site().back_up();
    std::ranges::for_each(queues, &LedgerQueue::backed_up);
}

void restart(LedgerQueues& queues, bool kills) {
    std::ranges::for_each(queues, &LedgerQueue::disconnect);
    auto& node = site().nodes()[below(site().nodes().size())];
    site().await_links();
    std::cout << (kills ? "killing " : "stopping ") << node.node() << '\n';
    kills ? node.kill9() : node.stop();
    site().start_stopped_nodes();
    for (auto& queue : queues) {
        queue.restarted(node, kills);
    }
}

}  // namespace

TEST_CASE("an undo is exact, or says that it is not", "[undo]") {
    LedgerQueues queues;
    for (const auto* prefix : {"log.", "plain."}) {
        for (const auto* kind : {"classic", "priority", "quorum", "stream"}) {
            queues.emplace_back(prefix, kind);
        }
    }
    // The second round follows an earlier undo. It has a restart, after a kill in odd turns.
    for (std::size_t round = 0; round < (harness::is_soak() ? 30U : 2U); ++round) {
        CAPTURE(harness::seed(), round);
        site().roll_over();
        std::ranges::for_each(queues, &LedgerQueue::work);
        back_up(queues);
        const auto restart_at = round % 3 == 1 ? below(3) : SIZE_MAX;
        for (std::size_t step = 0; step < 3; ++step) {
            std::ranges::for_each(queues, &LedgerQueue::work);
            if (const auto choice = below(5); step == restart_at) {
                restart(queues, (round + harness::turn()) % 2 == 0);
            } else if (choice == 0) {
                site().roll_over();
                std::ranges::for_each(queues, &LedgerQueue::rolled_over);
            } else if (choice < 3) {
                back_up(queues);
            }
        }
        std::ranges::for_each(queues, &LedgerQueue::lose);
        if (below(2) == 0) {
            site().back_up();
        }
        for (auto& queue : queues) {
            queue.undo_and_compare(&queue == &queues.front() ? Texts() : Texts{"--no-backup"});
        }
        site().back_up();
        std::ranges::for_each(queues, &LedgerQueue::consume_some);
        site().back_up();
        std::ranges::for_each(queues, &LedgerQueue::undo_again);
    }
    std::ranges::for_each(queues, &LedgerQueue::remove);
}

}  // namespace undo_ledger_cases
