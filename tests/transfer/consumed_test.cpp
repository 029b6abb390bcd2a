// --consumed against a client's ledger, on a cluster with a failover, restarts and a deletion.
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace consumed_cases {
namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using harness::AmqpClient;
using Texts = std::vector<std::string>;

struct Shop {
    harness::TempDir directory;
    harness::Cluster cluster{3, {.repository = directory / "repository"}};
    const harness::Broker& broker = cluster.at(1);
    Texts ledger;

    // The consumer requeues some messages once, and then acknowledges all.
    void publish_and_drop(std::size_t messages) {
        AmqpClient client(broker.amqp_port());
        for (std::size_t number = 0; number < messages; ++number) {
            client.send("", "orders",
                        ledger.emplace_back("order " + std::to_string(ledger.size()) + ';'));
        }
        wait_for_confirms(client, messages);
        client.consume("orders", 10);
        for (std::size_t left = messages; left > 0;) {
            const auto delivery = client.next_delivery(60s).value_or(harness::Delivery());
            REQUIRE(delivery.tag > 0);
            if (delivery.tag % 7 == 0 && !delivery.redelivered) {
                client.nack(delivery.tag, true);
            } else {
                client.acknowledge(delivery.tag);
                --left;
            }
        }
    }

    harness::CliResult run(Texts words, int status = 0) const {
        words.insert(words.end(), {"--repository", broker.repository(), "--json"});
        auto result = harness::run_cli(words, broker.client_options());
        INFO(words.front() << ": " << result.line("error") << result.error_output);
        REQUIRE(result.exit_code == status);
        return result;
    }

    std::string back_up() const {
        return run({"create", "--cluster", "--node", broker.node()}).line("summary").at("backup");
    }

    Texts printed(Texts period, int status = 0) const {
        period.insert(period.begin(), {"messages", "--queue", "orders", "--consumed"});
        Texts bodies;
        for (const auto& line : run(period, status).lines) {
            if (line.at("message_type") == "message") {
                bodies.push_back(line.at("body"));
            }
        }
        return bodies;
    }

    harness::CliResult check_replay(const std::string& since, const Texts& expected,
                                    int status) const {
        auto result = run({"restore", "--into", broker.node(), "--queue", "orders", "--as",
                           "replay", "--append", "--since", since, "--scratch", directory.path()},
                          status);
        Texts bodies;
        for (const auto& message : consume_all(broker, "/", "replay")) {
            bodies.push_back(message.body);
        }
        CHECK(bodies == expected);
        return result;
    }
};

}  // namespace

TEST_CASE("every confirmed message is replayed once and in order, or is in a named gap") {
    harness::skip_without_quorum_reader();
    Shop shop;
    const auto& ledger = shop.ledger;
    const auto start = moment();
    AmqpClient(shop.cluster.at(0).amqp_port()).declare_queue("orders", of_type("quorum"));
    fill(shop.broker, "/", "plain", "classic", 1);
    shop.publish_and_drop(100);
    const auto first = shop.back_up();
    CHECK(shop.run({"search", "order 3;"}).line("match").is_null());

    const auto since = moment();
    shop.publish_and_drop(50);
    const auto until = moment();
    shop.cluster.at(0).kill9();
    shop.publish_and_drop(50);
    shop.cluster.at(0).start();
    shop.cluster.at(0).await();
    shop.cluster.wait_until_whole();
    shop.back_up();
    CHECK(shop.printed({}) == ledger);
    CHECK(shop.printed({"--since", since, "--until", until}) == Texts(&ledger[100], &ledger[150]));

    shop.publish_and_drop(20);
    AmqpClient(shop.broker.amqp_port()).delete_queue("orders");
    AmqpClient(shop.broker.amqp_port()).declare_queue("orders", of_type("quorum"));
    shop.publish_and_drop(20);
    const auto last = shop.back_up();
    const auto found = shop.run({"search", "order 3;", "--consumed"});
    CHECK(found.line("summary").at("messages") == 1);
    CHECK(found.line("match").at("first_backup") == first);
    CHECK(found.line("match").at("last_backup") == last);
    CHECK_THAT(found.line("summary").at("warnings").dump(),
               Contains("plain in vhost / is a classic queue"));

    shop.check_replay(start, ledger, 0);

    const auto stored = ledger;
    shop.publish_and_drop(20);
    AmqpClient(shop.broker.amqp_port()).delete_queue("orders");
    for (std::size_t number = 0; number < shop.cluster.size(); ++number) {
        const auto& node = shop.cluster.at(number);
        const auto log =
            node.eval(R"([Log] = filelib:wildcard(rabbit_mnesia:dir() ++ "/quorum/*/*.wal"),
                                      ra_log_wal:force_roll_over(ra_log_wal), Log.)");
        harness::wait_for("the rollover", 60s, [&] {
            return node.call("filelib", "is_file", {log}) == erlang::atom("false");
        });
    }
    shop.back_up();
    CHECK(shop.printed({}, 1) == stored);
    const auto error = shop.check_replay(start, stored, 1).line("error").dump();
    CHECK_THAT(error,
               Contains("orders in vhost / may lack messages from") && Contains("was deleted"));
}

}  // namespace consumed_cases
