// `undo` of what quorum queues have discarded, against the clients' ledger: afterwards a queue has
// each message that was confirmed and not consumed, once.
#include "tests/harness/administration.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/replay/undo_support.hpp"

#include <iostream>

namespace undo_discard_cases {
namespace {

using namespace replay_tests;

class DiscardingQueue {
public:
    explicit DiscardingQueue(std::string name) : name_(std::move(name)) {
        auto declaration = transfer_tests::of_type("quorum");
        declaration.arguments.push_back({"x-delivery-limit", {2}});
        connect().declare_queue(name_, declaration);
    }

    void publish(std::size_t count) {
        auto client = connect();
        for (; count > 0; --count) {
            const auto body = std::to_string(++published_);
            client.publish("", name_, body);
            ledger_.insert(body);
        }
    }

    void consume_one() {
        const auto before = depth();
        REQUIRE(ledger_.erase(connect().get(name_).value()) == 1);
        await_depth(before - 1);
    }

    // Consumers crash on the first message, until it has reached the delivery limit.
    void poison_one() const {
        const auto before = depth();
        for (int delivery = 1; delivery <= 3; ++delivery) {
            crash_consumer();
            const auto left = delivery < 3 ? before : before - 1;
            harness::wait_for("the return", patience, [&] {
                return depth() == left && connect().queue_length(name_) == left;
            });
        }
    }

    void set_policy(const std::string& definition) const {
        harness::set_policy(site().front(), {"/", name_, '^' + name_ + '$', definition});
    }

    // The queue applies a policy asynchronously.
    void await_setting(const std::string& key, const std::string& value) const {
        await("{ok, #{machine := #{config := C}}, _} = ra:member_overview(Leader), maps:get(" +
              key + ", C) =:= " + value);
    }

    void move_leader() const {
        await(
            "lists:member(ra:transfer_leadership(Leader, lists:last([Leader | Members -- "
            "[Leader]])), [ok, already_leader])");
    }

    void await_depth(std::size_t count) const {
        harness::await_depth(site().front(), name_, count);
    }

    void undo_and_compare() {
        CAPTURE(name_);
        const auto lost = ledger_.size() - depth();
        CHECK(undo_expecting(0, {name_, "--no-backup"}) == lost);
        CHECK(undo_expecting(0, {name_, "--no-backup"}) == 0);
        // With its old delivery count, a poisoned message would not survive this.
        crash_consumer();
        harness::wait_for("the ledger's messages", patience,
                          [&] { return connect().queue_length(name_) == ledger_.size(); });
        const auto bodies = drain(name_);
        CHECK(std::multiset(bodies.begin(), bodies.end()) == ledger_);
        connect().delete_queue(name_);
    }

private:
    static AmqpClient connect() { return AmqpClient(site().front().amqp_port()); }

    std::size_t depth() const {
        std::optional<std::size_t> count;
        harness::wait_for("a leader", patience, [&] {
            count = harness::depth_of(site().front(), name_);
            return count.has_value();
        });
        return *count;
    }

    void crash_consumer() const {
        auto consumer = connect();
        consumer.consume(name_, 1);
        REQUIRE(consumer.next_delivery(patience));
        consumer.abandon();
    }

    void await(const std::string& condition) const {
        const auto code = "try " + harness::lookup_queue("/", name_) +
                          "{ok, Members, Leader} = ra:members(amqqueue:get_pid(Q)), " + condition +
                          " catch _:_ -> false end.";
        harness::wait_for(condition, patience,
                          [&] { return site().front().eval(code).is_atom("true"); });
    }

    std::string name_;
    std::size_t published_ = 0;
    std::multiset<std::string> ledger_;
};

// Each limit discards before and after a backup, and `disturb` comes in between.
void discard_and_undo(const std::string& prefix, const std::function<void()>& disturb) {
    DiscardingQueue full(prefix + "full");
    DiscardingQueue stale(prefix + "stale");
    DiscardingQueue poisoned(prefix + "poisoned");
    DiscardingQueue routed(prefix + "routed");
    const DiscardingQueue letters(prefix + "letters");
    routed.publish(3);
    full.publish(20);
    poisoned.publish(3);
    site().back_up();
    const auto began = moment();
    full.consume_one();
    poisoned.consume_one();
    full.set_policy(R"({"max-length": 5})");
    stale.set_policy(R"({"message-ttl": 50})");
    routed.set_policy(
        R"({"max-length": 1, "dead-letter-exchange": "", "dead-letter-routing-key": ")" + prefix +
        R"(letters"})");
    letters.await_depth(2);
    full.await_setting("max_length", "5");
    stale.await_setting("msg_ttl", "50");
    for (int round = 0; round < 2; ++round) {
        full.publish(10);
        full.consume_one();
        stale.publish(10);
        stale.await_depth(0);
        if (round == 0) {
            full.move_leader();
        } else {
            poisoned.poison_one();
            poisoned.poison_one();
            full.set_policy(R"({"max-length": 1000})");
            stale.set_policy(R"({"dead-letter-exchange": "missing"})");
            full.await_setting("max_length", "1000");
            stale.await_setting("msg_ttl", "undefined");
        }
        disturb();
        site().back_up();
    }
    for (auto* queue : {&full, &stale, &poisoned}) {
        queue->undo_and_compare();
    }
    const auto list = undo({"--no-backup", "--since", began}).output;
    CHECK_THAT(list, Catch::Contains(prefix + "full") && !Catch::Contains(prefix + "routed"));
}

void roll_over_and_restart_in_turn() {
    site().roll_over();
    if (harness::has_turn(1, 2)) {
        std::cout << "restarting a node between the discards\n";
        site().nodes().back().stop();
        site().start_stopped_nodes();
    }
}

}  // namespace

TEST_CASE("the discards of quorum queues are undone exactly", "[undo]") {
    constexpr std::size_t sources = 3;
    if (harness::has_turn(0, sources)) {
        SECTION("from the Raft log") {
            site().roll_over();
            discard_and_undo("raft.", [] {});
        }
    }
    if (harness::has_turn(1, sources)) {
        SECTION("from the undo log") {
            site().set("undo_log", "true");
            site().back_up();
            discard_and_undo("spooled.", roll_over_and_restart_in_turn);
            site().set("undo_log", "false");
        }
    }
    if (harness::has_turn(2, sources)) {
        SECTION("from the message log") {
            discard_and_undo("log.", roll_over_and_restart_in_turn);
        }
    }
}

}  // namespace undo_discard_cases
