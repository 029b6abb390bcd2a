// `search` and `restore --since` on a broker with many backups, and a faulty consumer between them.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <csignal>
#include <fstream>

namespace period_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using harness::AmqpClient;
using nlohmann::json;
using Texts = std::vector<std::string>;

// Every tenth goes into the shared store of classic queues.
Texts orders(std::size_t first, std::size_t end, std::size_t padding = 0) {
    Texts bodies;
    for (auto n = first; n < end; ++n) {
        bodies.push_back("order " + std::to_string(n) + ";" +
                         std::string(n % 10 == 0 ? 6000 : padding, '.'));
    }
    return bodies;
}

Texts concatenated(const std::vector<Texts>& parts) {
    Texts all;
    for (const auto& part : parts) {
        all.insert(all.end(), part.begin(), part.end());
    }
    return all;
}

std::vector<json> matches(const harness::CliResult& result) {
    std::vector<json> found;
    std::ranges::copy_if(result.lines, std::back_inserter(found),
                         [](const json& line) { return line.at("message_type") == "match"; });
    return found;
}

// A queue of each type, named by a prefix and the type.
struct Scene {
    std::string prefix;
    harness::TempDir directory = {};
    harness::Broker& broker = source_broker();
    std::filesystem::path repository = directory.path() / "repository";
    Texts options = {};  // of every command
    Texts backups = {};

    void declare(const harness::AmqpTable& of_stream = {}) const {
        harness::skip_without_quorum_reader();
        AmqpClient client(broker.amqp_port());
        for (const auto& type : harness::queue_types()) {
            auto queue = of_type(type);
            if (type == "stream") {
                queue.arguments.insert(queue.arguments.end(), of_stream.begin(), of_stream.end());
            }
            client.declare_queue(prefix + type, queue);
        }
    }

    void publish(const Texts& bodies, const Texts& types = harness::queue_types()) const {
        AmqpClient client(broker.amqp_port());
        std::uint64_t sent = 0;
        for (const auto& type : types) {
            for (const auto& text : bodies) {
                sent = client.send("", prefix + type, text);
            }
        }
        wait_for_confirms(client, sent);
    }

    // The faulty consumer.
    void drop(std::size_t messages) const {
        AmqpClient client(broker.amqp_port());
        for (const auto* type : {"classic", "quorum"}) {
            for (std::size_t n = 0; n < messages; ++n) {
                REQUIRE(client.get(prefix + type));
            }
        }
    }

    void back_up() {
        const auto created = harness::create_backup(broker, repository, options);
        INFO(created.output << created.error_output);
        REQUIRE(created.exit_code == 0);
        backups.push_back(created.line("summary")["backup"]);
    }

    harness::CliResult run(const Texts& arguments, int exit_code = 0) const {
        auto result =
            harness::run_cli(concatenated({arguments, options, {"--repository", repository}}),
                             {broker.client_environment()});
        INFO(json(arguments) << result.output.substr(0, 3000) << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        return result;
    }

    harness::CliResult search(const Texts& arguments, int exit_code = 0) const {
        return run(concatenated({{"search", "--json"}, arguments}), exit_code);
    }

    // Without the logs, which consumed_test.cpp covers.
    Texts restoring(const std::string& type, const Texts& more) const {
        return concatenated({{"restore", "--into", broker.node(), "--cookie-file",
                              broker.cookie_file(), "--scratch", directory.path(), "--json",
                              "--no-consumed", "--queue", "//" + prefix + type},
                             more});
    }

    void check_queue(const std::string& type, const std::string& name, const Texts& bodies) const {
        Texts got;
        for (auto& delivery :
             consume_all(broker, "/", name,
                         type == "stream" ? std::optional(bodies.size()) : std::nullopt)) {
            got.push_back(std::move(delivery.body));
        }
        REQUIRE(got.size() == bodies.size());
        CHECK((got == bodies));
    }

    void check_restore(const std::string& type, Texts more, const Texts& bodies) const {
        CAPTURE(type, more);
        const auto as = std::ranges::find(more, "--as");
        const auto name = as == more.end() ? prefix + type : *std::next(as);
        CHECK(run(restoring(type, more)).line("summary")["messages"] == bodies.size());
        check_queue(type, name, bodies);
    }
};

void check_search(const Scene& scene, const std::string& since, const std::string& until) {
    const auto found = matches(scene.search({"order 105;"}));
    REQUIRE(found.size() == harness::queue_types().size());
    for (const auto& match : found) {
        CAPTURE(match);
        const bool in_stream = match["queue"] == "period.stream";
        CHECK(match["excerpt"] == "order 105;");
        CHECK(match["first_backup"] == scene.backups[1]);
        CHECK(match["last_backup"] == scene.backups[in_stream ? 4 : 2]);
        CHECK(match["first_seen"] < match["last_seen"]);
        const auto there =
            scene.run({"messages", match["last_backup"], "--queue",
                       "//" + match["queue"].get<std::string>(), "--from", match["number"].dump(),
                       "--count", "1", "--scratch", scene.directory.path(), "--json"});
        CHECK(there.line("message")["body"] == "order 105;");
    }
    CHECK(matches(scene.search({"--queue", "//period.q*", "same"})).size() == 200);
    CHECK(matches(scene.search({"order 5;", "--vhost", "/", "--queue", "period.quorum"})).size() ==
          1);
    CHECK(matches(scene.search({"order 5;", "--since", since, "--until", until})).empty());
    scene.search({"order", "--queue", "//period.none"}, 2);

    const auto text = scene.run({"search", "alarm", "--queue", "//period.quorum"}).output;
    CHECK_THAT(text, Contains("queue period.quorum in vhost /") && Contains(scene.backups[1]) &&
                         Contains("1 message found in 5 backups") && !Contains("\x1B"));
}

void check_other_broker(const Scene& scene, const std::string& since, std::size_t own) {
    fill(target_broker(), "/", "period.quorum", "quorum", 3);
    REQUIRE(harness::create_backup(target_broker(), scene.repository).exit_code == 0);
    CHECK(scene.search({"order"}, 2).line("candidate").is_object());
    CHECK(matches(scene.search({"order 105;", "--source", target_broker().node()})).empty());
    const auto planned =
        scene.run(scene.restoring("quorum", {"--since", since, "--append", "--dry-run"}));
    CHECK(planned.line("queue")["expected_messages"] == own);
}

TEST_CASE("search and restore --since give what any backup of a period had, each once") {
    Scene scene{"period."};
    scene.declare();
    scene.publish(orders(0, 10));
    scene.back_up();
    scene.drop(10);
    const auto since = moment();
    // Many of the equal ones arrive in one millisecond.
    const auto first = concatenated({orders(10, 110), Texts(200, "same"), {"\x1B[2Jalarm"}});
    scene.publish(first);
    scene.back_up();
    scene.drop(60);
    scene.publish(orders(110, 160));
    scene.back_up();
    const auto gap_begin = moment();
    scene.publish(orders(160, 170));
    const auto gap_end = moment();
    scene.drop(first.size());
    scene.publish(orders(170, 180));
    scene.back_up();
    const auto until = moment();
    scene.publish(orders(180, 190));
    AmqpClient(scene.broker.amqp_port()).delete_queue("period.classic");
    AmqpClient(scene.broker.amqp_port()).delete_queue("period.quorum");
    scene.back_up();

    check_search(scene, since, until);

    // What came and went between two backups is in none.
    const auto kept = concatenated({first, orders(110, 160), orders(170, 180)});
    for (const auto* type : {"classic", "quorum"}) {
        const auto planned = scene.run(scene.restoring(type, {"--since", since, "--dry-run"}));
        CHECK(planned.line("queue")["expected_messages"] == kept.size());
        CHECK(planned.line("summary")["backup"] == scene.backups[3]);
        scene.check_restore(type, {"--since", since}, kept);
    }
    scene.check_restore(
        "quorum", {"--since", since, "--until", gap_begin, "--grep", "order 15", "--as", "chosen"},
        concatenated({orders(15, 16), orders(150, 160)}));
    scene.run(scene.restoring("quorum", {"--since", gap_end, "--until", until, "--append"}));
    const Texts missing{"--since", since, "--until", until, "--missing"};
    CHECK(scene.run(scene.restoring("quorum", concatenated({missing, {"--dry-run"}})))
              .line("queue")["expected_messages"] == kept.size() - 10);
    scene.run(scene.restoring("quorum", missing));
    scene.check_queue("quorum", "period.quorum",
                      concatenated({orders(170, 180), first, orders(110, 160)}));
    const Texts gap{"--since", gap_begin, "--until", gap_end, "--as", "gap"};
    scene.run(scene.restoring("quorum", gap), 10);
    if (harness::can_check_streams()) {
        scene.check_restore("stream", gap, orders(160, 170));
        scene.check_restore("stream", {"--since", since, "--until", until, "--as", "replayed"},
                            concatenated({first, orders(110, 180)}));
    }
    check_other_broker(scene, since, kept.size());

    std::ofstream(scene.repository / "manifests" / (scene.backups[1] + ".manifest")) << "damage";
    const auto searched = scene.search({"order 105;", "--source", scene.broker.node()}, 3);
    CHECK_THAT(searched.line("not_searched")["reason"].get<std::string>(),
               Contains(scene.backups[1]));
    CHECK(searched.line("match")["first_backup"] == scene.backups[2]);
    const auto partial = scene.restoring("quorum", {"--since", since, "--as", "partial"});
    CHECK_THAT(scene.run(partial, 3).line("not_restored")["reason"].get<std::string>(),
               Contains(scene.backups[1]));
    // The same command brings nothing twice, and does not claim success either.
    scene.run(partial, 3);
    scene.check_queue("quorum", "partial", {kept.begin() + 60, kept.end()});
}

// It keeps its backups although there are new ones, and its moment although that is relative.
void check_resumed(Scene& scene, const Texts& bodies) {
    const auto command = scene.restoring("quorum", {"--since", "2 hours ago", "--as", "resumed"});
    AmqpClient(scene.broker.amqp_port()).declare_queue("resumed", of_type("quorum"));
    {
        harness::Process slow(
            harness::cli_path(),
            concatenated({command,
                          scene.options,
                          {"--repository", scene.repository, "--rate-limit", "1MB"}}),
            {scene.broker.client_environment()});
        harness::wait_for("some messages", 2min,
                          [&] { return count(scene.broker, "/", "resumed") > 0; });
        slow.signal(SIGKILL);
        slow.wait(10s);
    }
    scene.publish({"too late"});
    scene.back_up();
    scene.run({"delete", scene.backups[3]}, 13);
    scene.run({"delete", "--force", scene.backups[3]});
    const auto resumed = scene.run(command, 1);
    CHECK(resumed.line("summary")["earlier"] > 0);
    CHECK_THAT(resumed.line("not_restored")["reason"].get<std::string>(),
               Contains(scene.backups[3]));
    scene.check_queue("quorum", "resumed", bodies);
}

TEST_CASE("a period costs what its backups store, outlasts retention, and can be resumed") {
    constexpr std::size_t backlog = 2500;
    constexpr std::size_t rounds = 6;
    constexpr std::size_t each_round = 20;
    Scene scene{"backlog."};
    scene.options = {"--key-file", scene.directory.path() / "key"};
    scene.run({"key", "create"});
    scene.declare({{"x-max-length-bytes", {std::int32_t{60'000}}},
                   {"x-stream-max-segment-size-bytes", {std::int32_t{20'000}}}});
    scene.publish(orders(0, backlog, 2000), {"classic", "quorum"});
    scene.back_up();
    const auto after_first = moment();
    for (auto n = backlog; n < backlog + rounds * each_round; n += each_round) {
        scene.drop(each_round);
        scene.publish(orders(n, n + each_round, 1000));
        scene.back_up();
    }
    for (const auto* queue : {"//backlog.classic", "//backlog.quorum"}) {
        CAPTURE(queue);
        const std::uint64_t of_one =
            scene.search({"order 2499;", "--queue", queue, "--until", after_first})
                .line("summary")["bytes"];
        const auto all = scene.search({"order 2499;", "--queue", queue});
        CHECK(of_one > backlog * 2000);
        CHECK(all.line("summary")["backups"] == rounds + 1);
        // Each further backup costs what it stores anew: up to a MiB of each growing file, of which
        // a classic queue has two. Reading all of it again would cost twice as much.
        CHECK(all.line("summary")["bytes"] < of_one + rounds * 2 * 1'200'000);
        CHECK(all.line("match")["number"] == backlog - rounds * each_round);
    }
    if (harness::can_check_streams()) {
        const auto found = matches(scene.search({"order", "--queue", "//backlog.stream"}));
        REQUIRE(found.size() == rounds * each_round);
        CHECK(found.front()["last_backup"] != scene.backups.back());
        CHECK(found.back()["last_backup"] == scene.backups.back());
        // One without retention keeps them all.
        AmqpClient(scene.broker.amqp_port()).declare_queue("unlimited", of_type("stream"));
        scene.check_restore("stream", {"--since", after_first, "--as", "unlimited"},
                            orders(backlog, backlog + rounds * each_round, 1000));
    }
    check_resumed(scene, concatenated({orders(0, backlog, 2000),
                                       orders(backlog, backlog + rounds * each_round, 1000)}));
}

TEST_CASE("a period goes with no other choice of a backup or of numbers") {
    for (const Texts& other : {Texts{"20261122T073241.512Z"},
                               {"--at", "1 hour ago"},
                               {"--message", "1"},
                               {"--boot"},
                               {"--until", "3 hours ago"}}) {
        CAPTURE(other);
        const Texts restore{"restore", "--into",  "rabbit@localhost", "--queue",
                            "//a",     "--since", "2 hours ago"};
        CHECK(harness::run_cli(concatenated({restore, other})).exit_code == 2);
    }
    CHECK(harness::run_cli({"search", ""}).exit_code == 2);
}

}  // namespace

}  // namespace period_cases
