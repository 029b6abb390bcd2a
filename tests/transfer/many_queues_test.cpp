// Queues whose messages alternate in the files that they share: the bytes read must not grow with
// the product of the queues and the size of those files.
#include "sidecar/base/spare_cores.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace many_queues_cases {
namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Words = std::vector<std::string>;

constexpr std::uint64_t queues = 20;
constexpr std::uint64_t messages = 20;
constexpr std::uint64_t body_size = 100'000;
constexpr std::uint64_t bytes_per_type = queues * messages * body_size;

void fill_alternately(harness::AmqpClient& client, const std::string& type) {
    for (std::uint64_t number = 0; number < queues * messages; ++number) {
        const auto queue = type + std::to_string(number % queues);
        if (number < queues) {
            client.declare_queue(queue, of_type(type));
        }
        client.publish("", queue,
                       (queue + " #" + std::to_string(number / queues)).append(body_size, '.'));
    }
}

// The threads of a `messages` that waits for its reader. The plugin sets the variable.
int threads_of_export(const harness::Broker& broker, const std::string& port_node) {
    const auto* script = R"(mkfifo "$3" || exit
        export HOT_BACKUP_PLUGIN_VERSION=$("$0" --version)
        HOT_BACKUP_PORT_NODE=$2 "$0" messages latest --queue quorum1 --repository "$1" > "$3" &
        { read -r line && ls /proc/$!/task | wc -l; cat > /dev/null; } < "$3"; wait)";
    const harness::TempDir directory;
    return std::stoi(harness::run("sh", {"-c", script, harness::cli_path(), broker.repository(),
                                         port_node, directory / "pipe"})
                         .output);
}

}  // namespace

TEST_CASE("the files that many queues share are read a few times, not once for each queue") {
    harness::skip_without_quorum_reader();
    const harness::Broker broker;
    const auto run = [&](Words words) {
        words.insert(words.end(), {"--repository", broker.repository(), "--json"});
        auto result = harness::run_cli(words, broker.client_options());
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result;
    };
    fill(broker, "/", "small", "quorum", 3);
    harness::AmqpClient client(broker.amqp_port());
    fill_alternately(client, "quorum");
    fill_alternately(client, "classic");
    // However slow the machine, each backup indexes at least 16 MiB more.
    std::string since;
    for (int round = 0; round < 3; ++round) {
        since = hot_backup::to_text(hot_backup::now());
        REQUIRE(harness::create_backup(broker, broker.repository()).exit_code == 0);
    }
    const auto small =
        run({"search", body(1), "--queue", "small", "--since", since}).line("summary");
    CHECK(small.at("messages") == 1);
    CHECK(small.at("bytes") < bytes_per_type / 2);
    CHECK(threads_of_export(broker, "") - threads_of_export(broker, broker.node()) ==
          static_cast<int>(hot_backup::spare_cores()));

    for (const std::string type : {"quorum", "classic"}) {
        CAPTURE(type);
        const auto found = run({"search", " #7.", "--queue", type + '*'});
        CHECK(found.line("summary").at("messages") == queues);
        CHECK(found.line("summary").at("bytes") < 8 * bytes_per_type);
        for (const auto& line : found.lines) {
            if (line.at("message_type") == "match") {
                CHECK(line.at("excerpt").get<std::string>().starts_with(
                    line.at("queue").get<std::string>() + " #7."));
            }
        }
        REQUIRE(client.get(type + "9"));
        client.publish("", type + "9", "after the acknowledgement");
    }

    const std::string start = "{rabbit_hot_backup_program, start, 1}";
    broker.eval("erlang:trace_pattern(" + start + ", true, [call_count]).");
    for (const int missing : {2, 0}) {
        CHECK(run({"restore", "latest", "--into", broker.node(), "--all", "--missing"})
                  .line("summary")
                  .at("messages") == missing);
    }
    CHECK(broker.eval("element(2, erlang:trace_info(" + start + ", call_count)) < 20.") ==
          erlang::atom("true"));
    CHECK(consume_all(broker, "/", "quorum9").back().body.starts_with("quorum9 #0."));
    harness::wait_for("the end of the idle reader", 30s, [&] {
        return broker.eval("whereis(rabbit_hot_backup_live_queue).") == erlang::atom("undefined");
    });
}

}  // namespace many_queues_cases
