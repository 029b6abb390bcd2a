// Transfers that are cut off or held up, and go on.
#include "sidecar/base/error.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/transfer/source/queue_consumer.hpp"
#include "sidecar/transfer/target/delivery.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <sys/wait.h>
#include <algorithm>
#include <csignal>
#include <fstream>
#include <iostream>
#include <memory>
#include <optional>
#include <regex>
#include <string>
#include <tuple>
#include <vector>

namespace interrupted_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using harness::AmqpClient;

// More than the plugin leaves unconfirmed.
constexpr std::size_t many = 20'000;
// Where only what happens after the cut counts.
constexpr std::size_t some = 10'000;

struct CutOff {};

// Throws once so many messages are on their way.
Callbacks cut_off_after(std::uint64_t messages) {
    Callbacks callbacks;
    callbacks.progress = [messages](std::uint64_t done) {
        if (done == messages) {
            throw CutOff{};
        }
    };
    return callbacks;
}

std::vector<std::string> bodies(const std::string& type, const std::string& queue,
                                std::size_t expected) {
    std::vector<std::string> result;
    const auto stream = type == "stream" ? std::optional(expected) : std::nullopt;
    for (auto& delivery : consume_all(target_broker(), "/", queue, stream)) {
        result.push_back(std::move(delivery.body));
    }
    return result;
}

std::vector<std::string> all_bodies(std::size_t messages = many) {
    std::vector<std::string> result;
    for (std::size_t n = 0; n < messages; ++n) {
        result.push_back(body(n));
    }
    return result;
}

// The cases of a deleted target queue take the types in turns. They list them in different orders,
// so that each turn deletes a classic and a quorum queue.
std::vector<std::string> types_in_turn(const std::vector<std::string>& types) {
    auto sample = harness::sample_of(types, types.size());
    for (const auto& type : sample) {
        std::cout << "deleting a target of the type " << type << '\n';
    }
    return sample;
}

TEST_CASE("a restore from a sandbox resumes from a sandbox, without duplicates") {
    const harness::TempDir directory;
    const auto journal = directory.path() / "journal";
    const auto types = harness::queue_types();
    for (const auto& type : types) {
        fill(source_broker(), "/", "booted." + type, type, some);
    }
    // Each attempt is interrupted in the next queue.
    for (std::size_t n = 0; n < types.size(); ++n) {
        const Wishes wishes{.journal = journal, .callbacks = cut_off_after(9000), .boot = true};
        CHECK_THROWS_AS(transfer({"//booted.*"}, wishes), CutOff);
    }
    const auto done = transfer({"//booted.*"}, {.journal = journal});
    CHECK(done.booted);
    REQUIRE(done.outcomes.size() == types.size());
    for (const auto& outcome : done.outcomes) {
        CHECK(outcome.earlier > 0);
        CHECK(outcome.doubtful_begin == outcome.doubtful_end);
        CHECK((bodies(queue_type_name(outcome.type), outcome.move.to.name, some) ==
               all_bodies(some)));
    }
}

TEST_CASE("a transfer that was cut off goes on where it was, and nothing comes twice") {
    for (const auto& type : harness::queue_types()) {
        CAPTURE(type);
        const harness::TempDir directory;
        const auto queue = "cut." + type;
        const auto journal = directory.path() / "journal";
        fill(source_broker(), "/", queue, type, many);
        for (const std::uint64_t messages : {1500U, 7U, 9001U}) {
            CHECK_THROWS_AS(transfer({"//" + queue},
                                     {.journal = journal, .callbacks = cut_off_after(messages)}),
                            CutOff);
        }
        // How much a stream has by now depends on the sizes of the source's chunks.
        const auto held = connect_to(target_broker())->look_at_queues({{"/", queue}}).at(0).value();
        CHECK(held.messages > 0);
        const auto done = transfer({"//" + queue}, {.journal = journal});
        CHECK(done.resumed);
        REQUIRE(done.outcomes.size() == 1);
        CHECK(done.outcomes[0].messages == many);
        CHECK(done.outcomes[0].earlier == held.messages);
        CHECK(done.outcomes[0].doubtful_begin == done.outcomes[0].doubtful_end);
        CHECK((bodies(type, queue, many) == all_bodies()));
    }
}

TEST_CASE("where the target has forgotten, --append says what may have come twice") {
    const harness::TempDir directory;
    const auto journal = directory.path() / "journal";
    fill(source_broker(), "/", "forgotten", "classic", many);
    CHECK_THROWS_AS(
        transfer({"//forgotten"}, {.journal = journal, .callbacks = cut_off_after(9000)}), CutOff);
    forget_deliveries();
    // The run that finds the doubt does not come to say so.
    const auto append = hot_backup::NonEmptyPolicy::append;
    CHECK_THROWS_AS(
        transfer({"//forgotten"},
                 {.journal = journal, .callbacks = cut_off_after(7), .non_empty = append}),
        CutOff);
    const auto outcome =
        transfer({"//forgotten"}, {.journal = journal, .non_empty = append}).outcomes.at(0);
    CHECK(outcome.doubtful_begin == outcome.earlier);
    CHECK(outcome.doubtful_end > outcome.doubtful_begin);
    CHECK(outcome.doubtful_end <= 9000 + 1000);

    auto found = bodies("classic", "forgotten", 0);
    CHECK(found.size() > many);
    CHECK(found.size() <= many + (outcome.doubtful_end - outcome.doubtful_begin));
    std::sort(found.begin(), found.end());
    found.erase(std::unique(found.begin(), found.end()), found.end());
    CHECK(found.size() == many);
}

TEST_CASE("a source that has different messages than in the first attempt is noticed") {
    const harness::TempDir directory;
    const auto journal = directory.path() / "journal";
    constexpr std::size_t messages = 3000;
    fill(source_broker(), "/", "other", "classic", messages);
    // One batch is sent, so the journal has no confirm.
    Callbacks callbacks;
    callbacks.progress = [](std::uint64_t done) {
        if (done == 1001) {
            harness::wait_for("the batch", 1min,
                              [] { return count(target_broker(), "/", "other") == 1000; });
            throw CutOff{};
        }
    };
    CHECK_THROWS_AS(transfer({"//other"}, {.journal = journal, .callbacks = callbacks}), CutOff);
    fill(source_broker(), "/", "other", "quorum", 0);
    AmqpClient client(source_broker().amqp_port());
    client.delete_queue("other");
    client.declare_queue("other");
    for (std::size_t n = 0; n < messages; ++n) {
        client.send("", "other", body(n + 1));
    }
    wait_for_confirms(client, messages);
    // A backup never changes, so the journal is redirected to another one.
    std::string text;
    std::getline(std::ifstream(journal), text, '\0');
    const std::string id = hot_backup::Json::parse(text.substr(0, text.find('\n'))).at("backup");
    std::ofstream(journal) << text.replace(text.find(id), id.size(), back_up_source());
    CHECK_THROWS_WITH(transfer({"//other"}, {.journal = journal}), Catch::Contains("gets nothing"));
    CHECK(count(target_broker(), "/", "other") == 1000);
    // A journal of 2.0.0 does not name its selection.
    std::ofstream(journal) << std::regex_replace(text, std::regex(R"("selection":"\w+")"),
                                                 R"("selection":"")");
    CHECK_THROWS_WITH(transfer({"//other"}, {.journal = journal}),
                      Catch::Contains("has different messages than in the first attempt"));
}

TEST_CASE("a source that is too busy to take a connection is tried again") {
    fill(source_broker(), "/", "busy", "classic", 10);
    const auto vm = source_broker().pid();
    const std::shared_ptr<void> resume(nullptr, [vm](void*) { ::kill(vm, SIGCONT); });
    REQUIRE(::kill(vm, SIGSTOP) == 0);
    // The VM's other threads keep serving until one of them has handled the signal.
    siginfo_t stopped{};
    REQUIRE(::waitid(P_PID, static_cast<id_t>(vm), &stopped, WSTOPPED | WEXITED | WNOWAIT) == 0);
    // A login does not call back, so the first call follows an attempt that has timed out.
    const auto start = std::chrono::steady_clock::now();
    std::vector<std::chrono::nanoseconds> waits;
    hot_backup::QueueConsumer reader({source_broker().amqp_port(), "guest", "guest"}, {"/", "busy"},
                                     hot_backup::QueueType::classic, 10, [&] {
                                         waits.push_back(std::chrono::steady_clock::now() - start);
                                         ::kill(vm, SIGCONT);
                                     });
    CHECK(waits.at(0) >= 19s);
    CHECK(reader.next().value().body == body(0));
}

TEST_CASE("a memory alarm of the target is waited for") {
    fill(source_broker(), "/", "alarmed", "classic", many);
    Callbacks callbacks;
    std::vector<std::vector<std::string>> alarms;
    bool set = false;
    callbacks.progress = [&](std::uint64_t done) {
        if (done > 3000 && !set) {
            set = true;
            target_broker().eval("vm_memory_monitor:set_vm_memory_high_watermark(0.000001).");
            harness::wait_for("the alarm", [] {
                return target_broker().eval("rabbit_alarm:get_alarms() =/= [].").is_atom("true");
            });
        }
    };
    callbacks.blocked = [&](const std::vector<std::string>& reasons) {
        alarms.push_back(reasons);
        if (!reasons.empty()) {
            target_broker().eval("vm_memory_monitor:set_vm_memory_high_watermark(0.6).");
        }
    };
    const auto done = transfer({"//alarmed"}, {.callbacks = callbacks});
    CHECK(alarms == std::vector<std::vector<std::string>>{{"memory"}, {}});
    CHECK((bodies("classic", "alarmed", many) == all_bodies()));
}

TEST_CASE("a target queue that is deleted meanwhile is one clear error") {
    for (const auto& type : types_in_turn({"classic", "quorum"})) {
        CAPTURE(type);
        const harness::TempDir directory;
        const auto queue = "deleted." + type;
        const auto journal = directory.path() / "journal";
        fill(source_broker(), "/", queue, type, many);
        Callbacks callbacks;
        callbacks.progress = [&](std::uint64_t done) {
            if (done == 5000) {
                AmqpClient(target_broker().amqp_port()).delete_queue(queue);
            }
        };
        CHECK_THROWS_WITH(transfer({"//" + queue}, {.journal = journal, .callbacks = callbacks}),
                          Catch::Contains(queue));
        // It is declared again, and gets all.
        const auto done = transfer({"//" + queue}, {.journal = journal});
        CHECK(done.outcomes.at(0).earlier == 0);
        CHECK((bodies(type, queue, many) == all_bodies()));
    }
}

TEST_CASE("a target queue that its application deletes and declares anew gets all") {
    for (const auto& type : types_in_turn(harness::queue_types())) {
        CAPTURE(type);
        const harness::TempDir directory;
        const auto queue = "anew." + type;
        const auto journal = directory.path() / "journal";
        fill(source_broker(), "/", queue, type, some);
        CHECK_THROWS_AS(
            transfer({"//" + queue}, {.journal = journal, .callbacks = cut_off_after(9000)}),
            CutOff);
        fill(target_broker(), "/", queue, type, 0);
        const auto outcome = transfer({"//" + queue}, {.journal = journal}).outcomes.at(0);
        CHECK(outcome.earlier == 0);
        CHECK(outcome.doubtful_begin == outcome.doubtful_end);
        CHECK((bodies(type, queue, some) == all_bodies(some)));
    }
}

TEST_CASE("a restore that is cut off right after it declared a queue anew knows that it is new") {
    for (const auto& type : types_in_turn({"quorum", "classic"})) {
        CAPTURE(type);
        const harness::TempDir directory;
        const auto queue = "declared." + type;
        const auto journal = directory.path() / "journal";
        fill(source_broker(), "/", queue, type, some);
        CHECK_THROWS_AS(
            transfer({"//" + queue}, {.journal = journal, .callbacks = cut_off_after(9000)}),
            CutOff);
        AmqpClient(target_broker().amqp_port()).delete_queue(queue);
        forget_deliveries();
        CHECK_THROWS_AS(
            transfer({"//" + queue}, {.journal = journal, .declared = [] { throw CutOff{}; }}),
            CutOff);
        const auto outcome = transfer({"//" + queue}, {.journal = journal}).outcomes.at(0);
        CHECK(outcome.earlier == 0);
        CHECK(outcome.doubtful_begin == outcome.doubtful_end);
        CHECK((bodies(type, queue, some) == all_bodies(some)));
    }
}

TEST_CASE("so does one that had all, and one whose delivery the target has forgotten") {
    const harness::TempDir directory;
    const auto journal = directory.path() / "journal";
    for (const auto* queue : {"whole.a", "whole.b"}) {
        fill(source_broker(), "/", queue, "quorum", some);
    }
    CHECK_THROWS_AS(
        transfer({"//whole.*"}, {.journal = journal, .callbacks = cut_off_after(some + 9000)}),
        CutOff);
    forget_deliveries();
    for (const auto* queue : {"whole.a", "whole.b"}) {
        fill(target_broker(), "/", queue, "quorum", 0);
    }
    for (const auto& outcome : transfer({"//whole.*"}, {.journal = journal}).outcomes) {
        CHECK(outcome.earlier == 0);
        CHECK((bodies("quorum", outcome.move.to.name, some) == all_bodies(some)));
    }
}

TEST_CASE("a queue that rejects is one clear error, and nothing is lost or doubled") {
    // Before RabbitMQ 3.9 a quorum queue at its maximum length drops messages, whatever it is told.
    const bool can_reject = harness::can_check_from({3, 9, 0}, "a full quorum queue");
    for (const auto& type : can_reject ? std::vector<std::string>{"classic", "quorum"}
                                       : std::vector<std::string>{"classic"}) {
        CAPTURE(type);
        const harness::TempDir directory;
        const auto queue = "full." + type;
        const auto journal = directory.path() / "journal";
        // A quorum queue accepts all that is on its way when it becomes full, so it is certain to
        // reject only what exceeds its limit by more than the plugin's window.
        const auto messages = type == "quorum" || harness::has_turn(0, 2) ? many : some;
        std::cout << messages << " messages for the full " << type << " queue\n";
        fill(source_broker(), "/", queue, type, messages);
        const harness::Policy limit{
            .name = "full",
            .pattern = "^full",
            .definition = R"({"max-length":2000,"overflow":"reject-publish"})"};
        harness::set_policy(target_broker(), limit);
        CHECK_THROWS_WITH(transfer({"//" + queue}, {.journal = journal, .allow_eviction = true}),
                          Catch::Contains("rejected a message"));
        harness::clear_policy(target_broker(), limit);
        const auto done = transfer({"//" + queue}, {.journal = journal});
        CHECK(done.outcomes.at(0).earlier > 0);
        auto found = bodies(type, queue, messages);
        auto expected = all_bodies(messages);
        std::sort(found.begin(), found.end());
        std::sort(expected.begin(), expected.end());
        CHECK((found == expected));
    }
}

TEST_CASE("what a queue has not confirmed stays uncertain over any number of sessions") {
    AmqpClient(target_broker().amqp_port()).declare_queue("stuck");
    const auto begin = [] {
        // The end of the session before is noticed when it is.
        std::optional<hot_backup::Delivery> delivery;
        auto target = attach(target_broker());
        harness::wait_for("the delivery", 1min, [&] {
            try {
                delivery.emplace(target, "t", hot_backup::QueueName{"/", "stuck"}, 0,
                                 hot_backup::DeliveryCallbacks{[](auto) {}, [](auto) {}, {}});
            } catch (const hot_backup::Error& error) {
                if (std::string(error.what()).find("another session") == std::string::npos) {
                    throw;
                }
                return false;
            }
            return true;
        });
        return std::tuple(delivery->remembered(), delivery->position(), delivery->uncertain());
    };
    harness::suspend_queue(target_broker(), "stuck");
    {
        auto target = attach(target_broker());
        hot_backup::Delivery delivery(target, "t", {"/", "stuck"}, 0,
                                      {[](auto) {}, [](auto) {}, {}});
        for (int n = 0; n < 4; ++n) {
            // Each is a batch, and goes when the next one comes.
            delivery.add({"", "stuck", std::string(2, '\0'), std::string(800'000, 'x')});
        }
    }
    using Expected = std::tuple<bool, std::uint64_t, std::uint64_t>;
    CHECK(begin() == Expected(true, 0, 3));
    CHECK(begin() == Expected(true, 0, 3));
    harness::resume_queue(target_broker(), "stuck");
}

TEST_CASE("a queue that stands still keeps no request waiting, and then gets all in order") {
    AmqpClient(target_broker().amqp_port()).declare_queue("still");
    auto target = attach(target_broker());
    const auto deliver = [&](std::size_t position, std::size_t messages) {
        std::vector<erlang::Term> batch;
        for (std::size_t n = 0; n < messages; ++n) {
            batch.push_back(erlang::tuple({erlang::binary(""), erlang::binary("still"),
                                           erlang::binary(std::string(2, '\0')),
                                           erlang::binary(body(position + n))}));
        }
        return hot_backup::MapFields(
                   "answer",
                   target.call("deliver",
                               {{{erlang::atom("transfer"), erlang::binary("t")},
                                 {erlang::atom("vhost"), erlang::binary("/")},
                                 {erlang::atom("queue"), erlang::binary("still")},
                                 {erlang::atom("position"), erlang::integer(position)},
                                 {erlang::atom("messages"), erlang::list(std::move(batch))}}},
                               30s))
            .count("taken");
    };
    target.call("deliver_begin",
                {{{erlang::atom("transfer"), erlang::binary("t")},
                  {erlang::atom("vhost"), erlang::binary("/")},
                  {erlang::atom("queue"), erlang::binary("still")},
                  {erlang::atom("position"), erlang::integer(0)}}},
                10s);
    harness::suspend_queue(target_broker(), "still");
    // More than a queue takes before it has worked any of it off.
    CHECK(deliver(0, 1000) == 1000);
    CHECK(deliver(1000, 1000) == 0);
    CHECK(deliver(1000, 1000) == 0);
    harness::resume_queue(target_broker(), "still");
    CHECK(deliver(1000, 1000) == 1000);
    harness::wait_for("all messages", 1min,
                      [] { return count(target_broker(), "/", "still") == 2000; });
    const auto found = bodies("classic", "still", 0);
    REQUIRE(found.size() == 2000);
    for (std::size_t n = 0; n < found.size(); ++n) {
        REQUIRE(found[n] == body(n));
    }
}

TEST_CASE("a delivery that another session does is not taken over") {
    AmqpClient(target_broker().amqp_port()).declare_queue("owned");
    auto first = attach(target_broker());
    auto second = attach(target_broker());
    const auto arguments = [](const char* operation, hot_backup::Broker& broker) {
        return broker.call(operation,
                           {{{erlang::atom("transfer"), erlang::binary("t")},
                             {erlang::atom("vhost"), erlang::binary("/")},
                             {erlang::atom("queue"), erlang::binary("owned")},
                             {erlang::atom("position"), erlang::integer(0)}}},
                           10s);
    };
    arguments("deliver_begin", first);
    CHECK_THROWS_WITH(arguments("deliver_begin", second), Catch::Contains("another session"));
    CHECK_FALSE(hot_backup::read_delivery_status(second, "t", {"/", "owned"}).has_value());
    CHECK(hot_backup::read_delivery_status(second, "other", {"/", "owned"}).has_value());
}

}  // namespace

}  // namespace interrupted_cases
