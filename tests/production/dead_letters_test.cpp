// Backups of retry loops: a validated one lacks nothing, and any other says how much it may lack.
#include "tests/harness/cluster.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/integration/queue_memory.hpp"
#include "tests/production/retry_loop.hpp"

namespace dead_letters_cases {

using namespace queue_memory;
using production::RetryLoop;

namespace {

const Cluster& shared_cluster() {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        skip("dead letters of quorum queues are validated from RabbitMQ 3.13");
    }
    static const TempDir files;
    static const Cluster cluster(3, {.repository = files / "repository"});
    return cluster;
}

nlohmann::json back_up(const Broker& broker) {
    const auto result = create_backup(broker, broker.repository());
    INFO(result.output);
    REQUIRE(result.exit_code == 0);
    return result.line("summary").at("coverage");
}

// Whether a backup converges depends on the machine's load, so the benchmark measures how often.
void check_loop(const Broker& work, const Broker& retry, const production::LoopOptions& options) {
    RetryLoop loop(work, retry, options);
    wait_for("the first expiries", [&] { return loop.rejections() > 10; });
    int wanted = harness::is_soak() ? 200 : 3;
    wait_for("validated backups of " + options.name, wanted * 30s, [&] {
        const auto coverage = back_up(work);
        const bool is_validated = coverage.at("dead_letters_validated");
        INFO(options.name << ": " << coverage);
        CHECK(loop.missing(work.repository(), "latest") <=
              (is_validated ? 0 : coverage.at("dead_letters_at_risk").get<std::size_t>()));
        return is_validated && --wanted == 0;
    });
    loop.finish();
}

}  // namespace

TEST_CASE("a retry loop across nodes is complete in every validated backup") {
    const auto& cluster = shared_cluster();
    check_loop(cluster.at(0), cluster.at(1), {"large", "classic", "classic", 100'000});
    check_loop(cluster.at(1), cluster.at(2), {"mixed", "quorum", "classic"});
    check_loop(cluster.at(2), cluster.at(0), {"quorum", "quorum", "quorum"});
}

TEST_CASE("a dead letter that has not reached its target's files is reported, not validated") {
    const auto& cluster = shared_cluster();
    const auto& source = cluster.at(0);
    const auto& target = cluster.at(1);
    // The process that is suspended, on the target's node.
    const auto [type, obstacle] = GENERATE(table<std::string, std::string>(
        {{"classic", "[D || {_, D, _, _} <- supervisor:which_children(delegate_sup)]"},
         {"stream", "[P]"}}));
    AmqpClient(target.amqp_port()).declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
    AmqpClient client(source.amqp_port());
    client.declare_queue("source", {.arguments = {{"x-dead-letter-exchange", {""}},
                                                  {"x-dead-letter-routing-key", {type}}}});
    CHECK(back_up(source).at("dead_letters_validated") == true);

    with_queue(target, type, "[sys:suspend(S) || S <- " + obstacle + "]");
    client.publish("", "source", "dead");
    client.consume("source", 1);
    client.nack(client.next_delivery(60s).value().tag, false);
    await_messages(source, "source", 0);
    const auto coverage = back_up(source);
    with_queue(target, type, "[sys:resume(S) || S <- " + obstacle + "]");
    CHECK(coverage.at("dead_letters_validated") == false);
    CHECK(coverage.at("dead_letters_at_risk") == 1);

    CHECK(back_up(source).at("dead_letters_validated") == true);
    CHECK_THAT(run_cli({"messages", "latest", "-r", source.repository(), "--queue", type}).output,
               Catch::Contains("\"dead\""));
    client.delete_queue("source");
}

}  // namespace dead_letters_cases
