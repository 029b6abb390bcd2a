// `standby` between two real brokers: differences, drift, guards and promotion.
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/wait.hpp"
#include "tests/standby/support.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <list>

namespace follow_cases {

using namespace harness;
using namespace standby_test;
using namespace std::chrono_literals;
using Catch::Contains;

namespace {

// Holds the first messages of a queue, and acknowledges them in any order.
class Worker {
public:
    Worker(const Broker& broker, const std::string& queue, std::uint16_t count)
        : client_(broker.amqp_port()), queue_(queue) {
        client_.consume(queue, count);
        while (tags_.size() < count) {
            const auto delivery = client_.next_delivery(2min).value();
            tags_[delivery.body] = delivery.tag;
        }
        client_.cancel();
    }

    void acknowledge(int number) { client_.acknowledge(tags_.at(std::to_string(number))); }
    // A confirmed message follows the acknowledgements through the same channel and to the disk.
    void publish(int number) { client_.publish("", queue_, std::to_string(number)); }

private:
    AmqpClient client_;
    std::string queue_;
    std::map<std::string, std::uint64_t> tags_;
};

// The primary of the cases that do not kill it. Its earlier backups stay in the repository, where
// a new standby starts from the latest.
const Broker& emptied_primary() {
    const Broker& primary = shared_broker();
    primary.eval(R"(
        User = <<"tests">>,
        [{ok, _} = rabbit_amqqueue:delete(Q, false, false, User) || Q <- rabbit_amqqueue:list()],
        [ok = rabbit_vhost:delete(V, User) || V <- rabbit_vhost:list_names(), V =/= <<"/">>],
        [ok = rabbit_policy:delete(<<"/">>, proplists:get_value(name, P), User)
         || P <- rabbit_policy:list()].)",
                 default_deadline);
    return primary;
}

void purge_behind_our_back(const Broker& standby, const std::string& queue) {
    standby.eval("{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\"" + queue +
                 "\">>)), rabbit_amqqueue:purge(Q).");
}

std::uint64_t backed_up_messages(const Broker& primary, const std::string& backup) {
    const auto shown = run_cli({"show", backup, "--json", "--exact", "-r", primary.repository()});
    std::uint64_t count = 0;
    const auto summary = shown.line("summary");
    for (const auto& vhost : summary.at("vhosts")) {
        for (const auto& queue : vhost.at("queues")) {
            count += queue.at("ready").get<std::uint64_t>() +
                     queue.at("unacknowledged").get<std::uint64_t>();
        }
    }
    return count;
}

std::string back_up_with(const Broker& primary, std::uint64_t messages) {
    std::string backup = back_up(primary).at("backup");
    REQUIRE(backed_up_messages(primary, backup) == messages);
    return backup;
}

}  // namespace

TEST_CASE("a follower applies only the difference, also when consumers skip messages") {
    skip_without_standby();
    const Broker& primary = emptied_primary();
    const Broker standby;
    AmqpClient client(primary.amqp_port());
    const std::vector<std::string> queues{"classic", "priority", "quorum", "limited"};
    declare(client, "classic", "classic");
    declare(client, "priority", "classic", {{"x-max-priority", {std::int32_t{3}}}});
    declare(client, "quorum", "quorum");
    // Its first message must never be requeued, so the queue is deferred in the second round.
    declare(client, "limited", "quorum", {{"x-delivery-limit", {std::int32_t{0}}}});
    std::list<Worker> workers;
    for (const auto& queue : queues) {
        publish_numbers(client, queue, 1, 20);
        workers.emplace_back(primary, queue, 6);
    }
    const auto first = back_up_with(primary, 80);
    Following follower(standby, primary.repository());
    CHECK(follower.await(first).at("appended") == 80);

    for (int round = 0; round < 4; ++round) {
        for (auto& worker : workers) {
            worker.acknowledge(5 - round);
            worker.publish(21 + round);
        }
        follower.await(back_up_with(primary, 80));
    }
    std::uint64_t appended = 0;
    std::uint64_t removed = 0;
    for (const auto& round : follower.rounds()) {
        INFO(round);
        CHECK(round.at("rebuilt").empty());
        CHECK(round.at("problems").empty());
        appended += round.at("appended").get<std::uint64_t>();
        removed += round.at("removed").get<std::uint64_t>();
    }
    CHECK(appended == 92);
    CHECK(removed == 12);
    const auto status = expect_standby(standby, {"status"});
    CHECK(status.at("follower") == true);
    CHECK(status.at("messages") == 80);
    CHECK(status.at("deferred_messages") == 20);
    CHECK(status.at("lag_seconds") > 0);
    CHECK(run_standby(standby, {"--once"}).exit_code == 11);

    CHECK(expect_standby(standby, {"promote"}).at("state") == "promoted");
    CHECK(follower.process().wait(2min).exit_code == 0);
    auto expected = numbers(6, 24);
    expected.insert(expected.begin(), "1");
    for (const auto& queue : queues) {
        CAPTURE(queue);
        CHECK(drain(standby, queue) == expected);
    }
    CHECK_THAT(standby_error(standby, {"--once"}, 2), Contains("was promoted"));
    second_act(standby, {.quorum_queue = "quorum", .classic_queue = "classic"});
}

TEST_CASE("drift is repaired, a restart is survived, and a promotion can go back in time") {
    skip_without_standby();
    Broker primary;
    Broker standby;
    {
        AmqpClient client(primary.amqp_port());
        for (const std::string type : {"classic", "quorum"}) {
            declare(client, type, type);
            publish_numbers(client, type, 1, 10);
        }
    }
    const auto before_accident = back_up(primary);
    const auto delayed =
        expect_standby(standby, {"--once", "--delay", "1h", "-r", primary.repository()});
    CHECK(delayed.at("backup").is_null());
    CHECK(expect_standby(standby, {"--once"}).at("backup").is_null());

    Following follower(standby, primary.repository(), {"--delay", "0", "--check-interval", "2s"});
    follower.await(before_accident.at("backup"));
    const auto appended = [&] {
        std::uint64_t sum = 0;
        for (const auto& round : follower.rounds()) {
            sum += round.at("appended").get<std::uint64_t>();
        }
        return sum;
    };
    purge_behind_our_back(standby, "classic");
    wait_for("the repair", 3min, [&] { return appended() == 30; });

    sync_metadata(standby);
    standby.kill9();
    standby.start();
    {
        AmqpClient client(primary.amqp_port());
        client.purge_queue("quorum");
        client.delete_queue("classic");
        publish_numbers(client, "quorum", 11, 11);
    }
    follower.await(back_up_with(primary, 1));
    primary.kill9();
    follower.process().signal(SIGKILL);

    const auto promoted =
        expect_standby(standby, {"promote", "--at", before_accident.at("finished")});
    CHECK(promoted.at("backup") == before_accident.at("backup"));
    CHECK(promoted.at("instant") == before_accident.at("instant"));
    CHECK(drain(standby, "classic") == numbers(1, 10));
    CHECK(drain(standby, "quorum") == numbers(1, 10));
    second_act(standby, {.quorum_queue = "quorum", .classic_queue = "classic"});
}

TEST_CASE("a promotion from the local copy catches up when it is repeated, unless it was used") {
    skip_without_standby();
    const Broker& primary = emptied_primary();
    const Broker standby;
    const auto away = primary.directory() / "away";
    AmqpClient client(primary.amqp_port());
    declare(client, "orders", "quorum");
    client.declare_queue("expiring", {.arguments = {{"x-message-ttl", {500'000}}}});
    set_policy(primary,
               {.name = "limit", .pattern = "orders", .definition = R"({"max-length": 100})"});
    const auto replace_with = [&](int first, int last) {
        for (const char* queue : {"orders", "expiring"}) {
            client.purge_queue(queue);
            publish_numbers(client, queue, first, last);
        }
        back_up(primary);
    };
    const auto promote_without_repository = [&] {
        std::filesystem::rename(primary.repository(), away);
        for (int attempt = 0; attempt < 2; ++attempt) {
            CHECK_THAT(standby_error(standby, {"promote"}, 1), Contains("newer ones may exist"));
        }
        std::filesystem::rename(away, primary.repository());
    };
    replace_with(1, 3);
    expect_standby(standby, {"--once", "-r", primary.repository()});
    replace_with(4, 9);
    promote_without_repository();

    SECTION("unused") {
        AmqpClient(standby.amqp_port()).declare_queue("new");
        CHECK_THAT(standby_error(standby, {"promote"}, 2), Contains("could discard changes"));
        AmqpClient(standby.amqp_port()).delete_queue("new");
        CHECK(expect_standby(standby, {"promote"}).at("problems").empty());
        CHECK(
            standby
                .eval(
                    R"([<<"limit">>] =:= [proplists:get_value(name, P) || P <- rabbit_policy:list()].)")
                .is_atom("true"));
        CHECK(drain(standby, "orders") == numbers(4, 9));
        CHECK(drain(standby, "expiring") == numbers(4, 9));
    }
    SECTION("used") {
        CHECK(AmqpClient(standby.amqp_port()).get("orders") == "1");
        CHECK_THAT(standby_error(standby, {"promote"}, 2), Contains("could discard changes"));
        expect_standby(standby, {"promote", "--as-is"});
        CHECK(drain(standby, "orders") == numbers(2, 3));
        CHECK(drain(standby, "expiring") == numbers(1, 3));
    }
    CHECK_THAT(standby_error(standby, {"promote"}, 2), Contains("was promoted"));
    second_act(standby, {.quorum_queue = "orders", .classic_queue = "expiring"});
}

TEST_CASE("a standby deletes nothing that is not the primary's") {
    skip_without_standby();
    Broker primary;
    const Broker standby;
    const std::vector<std::string> follow{"--once", "-r", primary.repository()};
    back_up(primary);
    CHECK_THAT(standby_error(primary, follow, 2), Contains("is the source"));
    CHECK_THAT(standby_error(standby, {"promote"}, 2), Contains("is not a standby"));
    AmqpClient(standby.amqp_port()).declare_queue("precious");
    CHECK_THAT(standby_error(standby, follow, 2), Contains("precious"));
    AmqpClient(standby.amqp_port()).delete_queue("precious");
    {
        AmqpClient client(primary.amqp_port());
        declare(client, "orders", "quorum");
        publish_numbers(client, "orders", 1, 3);
    }
    back_up(primary);
    CHECK(expect_standby(standby, follow).at("messages") == 3);

    INFO("a client publishes, then one consumes");
    AmqpClient(standby.amqp_port()).publish("", "orders", "foreign");
    CHECK_THAT(standby_error(standby, follow, 1),
               Contains("stopped following") && Contains("published"));
    CHECK_THAT(standby_error(standby, {"status"}, 1), Contains("standby resume"));
    CHECK_THAT(standby_error(standby, {"promote"}, 2), Contains("--as-is"));
    expect_standby(standby, {"resume"});
    CHECK(expect_standby(standby, follow).at("round").at("removed") > 0);
    CHECK(AmqpClient(standby.amqp_port()).get("orders") == "1");
    CHECK_THAT(standby_error(standby, follow, 1), Contains("stopped following"));
    expect_standby(standby, {"resume"});
    expect_standby(standby, follow);

    INFO("the primary comes back empty");
    primary.kill9();
    std::filesystem::remove_all(primary.data_base());
    primary.start();
    CHECK(back_up(primary, {"--new-repository"}).at("counts").at("queues") == 0);
    CHECK_THAT(standby_error(standby, follow, 1), Contains("identity") && Contains("--new-source"));
    expect_standby(standby, {"promote"});
    CHECK(drain(standby, "orders") == numbers(1, 3));
    second_act(standby, {.quorum_queue = "orders"});
}

TEST_CASE("a standby leaves excluded queues and vhosts alone, and remembers them") {
    skip_without_standby();
    const Broker& primary = emptied_primary();
    const Broker standby;
    add_vhost(primary, "scratch");
    AmqpClient client(primary.amqp_port());
    for (const auto* queue : {"early", "late"}) {
        declare(client, queue, "classic");
        client.bind_queue(queue, "amq.fanout", "");
        publish_numbers(client, queue, 1, 2);
    }
    back_up(primary);
    const auto follow_without = [&](const std::string& queue) {
        return expect_standby(standby, {"--once", "-r", primary.repository(), "--exclude-queue",
                                        queue, "--exclude-vhost", "scr*"});
    };
    CHECK(follow_without("late").at("queues") == 1);
    CHECK(follow_without("early").at("messages") == 2);
    client.delete_queue("early");
    back_up(primary);
    CHECK(expect_standby(standby, {"promote"}).at("excluded_queues").at(0) == "early");
    CHECK(drain(standby, "early") == numbers(1, 2));
    CHECK(drain(standby, "late") == numbers(1, 2));
    CHECK(standby.eval(R"(rabbit_vhost:exists(<<"scratch">>).)").is_atom("false"));
    second_act(standby, {.classic_queue = "early"});
}

TEST_CASE("a standby with a node down applies nothing, and can be promoted as it is") {
    skip_without_standby();
    const Broker& primary = emptied_primary();
    Cluster cluster(3);
    const Broker& standby = cluster.at(0);
    const auto down = cluster.at(2).node();
    const std::vector<std::string> follow{"--once", "-r", primary.repository()};
    AmqpClient client(primary.amqp_port());
    declare(client, "orders", "quorum");
    declare(client, "deferred", "quorum",
            {{"x-message-ttl", {86'400'000}}, {"x-dead-letter-exchange", {std::string()}}});
    publish_numbers(client, "orders", 1, 3);
    publish_numbers(client, "deferred", 1, 3);
    const auto applied = back_up(primary).at("backup");
    const TempDir own_disk;
    {
        // The node that will be lost applies the backup. The other node's follower only copies it.
        const TempDir lost_disk;
        Following applying(cluster.at(2), primary.repository(), {"--local-copy", lost_disk.path()});
        applying.await(applied);
        Following waiting(standby, primary.repository(), {"--local-copy", own_disk.path()});
        wait_for("the second copy", 2min, [&] {
            return waiting.process().output().find("another follower") != std::string::npos;
        });
    }
    wait_for("the followers' end", 2min,
             [&] { return expect_standby(standby, {"status"}).at("follower") == false; });

    cluster.at(2).kill9();
    CHECK(client.get("orders") == "1");
    back_up(primary);
    CHECK_THAT(standby_error(standby, follow, 1), Contains(down));
    const auto status = run_standby(standby, {"status"});
    CHECK(status.exit_code == 1);
    CHECK(status.line("summary").at("backup") == applied);
    CHECK_THAT(standby_error(standby, {"promote"}, 1), Contains(down) && Contains("--as-is"));
    CHECK_THAT(standby_error(standby, {"promote", "--as-is", "--local-copy", own_disk.path()}, 1),
               Contains(down) && Contains("can serve clients"));
    CHECK(expect_standby(standby, {"status"}).at("state") == "promoted");

    cluster.at(2).start();
    cluster.wait_until_whole();
    CHECK(expect_standby(cluster.at(2), {"status"}).at("state") == "promoted");
    CHECK(drain(standby, "orders") == numbers(1, 3));
    CHECK(drain(standby, "deferred") == numbers(1, 3));
    second_act(standby, {.quorum_queue = "deferred"});
}

}  // namespace follow_cases
