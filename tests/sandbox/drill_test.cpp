// Restore drills of a node that goes on meanwhile: `verify --boot`.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/sandbox/sockets.hpp"
#include "tests/sandbox/support.hpp"
#include "tests/tools/image.hpp"

#include <catch2/catch.hpp>

#include <unistd.h>

#include <algorithm>
#include <set>

namespace drill_cases {

using namespace harness;
using namespace sandbox_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

// What of a node a drill could touch.
struct Untouched {
    std::string epmd;
    std::string nodes;
    std::string connections;
    std::string queues;
    std::vector<std::string> open_files;
};

Untouched look_at(const Broker& broker) {
    const auto text = [&](const std::string& expression) {
        return erlang::to_string(broker.eval(expression), 100'000);
    };
    return {
        text("erl_epmd:names({127,0,0,1})."), text("nodes()."),
        text("length(rabbit_networking:connections())."),
        text("lists:sort([{element(4, element(2, Q)), hd(rabbit_amqqueue:info(Q, [messages]))} || "
             "Q <- rabbit_amqqueue:list(<<\"/\">>)])."),
        tools::open_below(broker.pid(), broker.data_directory())};
}

// The node polls by itself, because this takes half a minute and each request costs a connection.
void await_expiry(const Broker& broker) {
    broker.eval(R"(
        {ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"expiring">>)),
        Await = fun Again() ->
                    case hd(rabbit_amqqueue:info(Q, [messages])) of
                        {messages, 0} -> ok;
                        _ -> timer:sleep(200), Again()
                    end
                end,
        Await().)",
                default_deadline);
}

// A drill of backed_up_node(), and what was observed around it.
struct WatchedDrill {
    TempDir scratch;
    Untouched before;
    Untouched after;
    CliResult result;
    std::set<std::pair<std::string, bool>> sockets;  // each, and whether it is on the loopback
    std::size_t most_listeners = 0;                  // of one process

    WatchedDrill() {
        auto& node = backed_up_node();
        // Time goes on; in the sandbox it is the instant of the backup.
        await_expiry(node.broker);
        before = look_at(node.broker);
        Process program(cli_path(),
                        drill_arguments(node.repository(), node.backup, scratch.path()));
        wait_for("the end of the drill", 5min, [&] {
            record_sockets(program.pid());
            return !program.running();
        });
        const Result ended = program.wait();
        result = CliResult{ended, integration::json_lines(ended.output)};
        after = look_at(node.broker);
    }

    void record_sockets(pid_t program) {
        for (const auto& [process, its_sockets] : sockets_of(descendants(program))) {
            for (const auto& socket : its_sockets) {
                // One that is not bound yet has no address.
                const bool is_local =
                    (is_loopback(socket.local) || socket.local.starts_with("00000000:0000")) &&
                    (socket.listens || is_loopback(socket.remote));
                sockets.emplace(program_name(process) + " " + socket.local + " " + socket.remote,
                                is_local);
            }
            const auto listeners = std::ranges::count_if(its_sockets, &TcpSocket::listens);
            most_listeners = std::max(most_listeners, static_cast<std::size_t>(listeners));
        }
    }
};

const WatchedDrill& watched_drill() {
    static const WatchedDrill watched;
    return watched;
}

constexpr int messages_in_log = 50;

// The node has an unknown host, one message in a classic queue of version 2, and a write-ahead log
// outside its data directory.
const CliResult& drill_of_unusual_node() {
    static const CliResult result = [] {
        // No resolver knows the host: Erlang is told in a file.
        const TempDir files;
        write_file(files / "inetrc",
                   "{lookup, [file]}.\n{host, {127,0,0,1}, [\"localhost\", \"no-such-host\"]}.\n");
        const bool has_version_2 = tested_version() >= hot_backup::RabbitmqVersion{3, 10, 0};
        Broker broker({.configuration = has_version_2 ? "classic_queue.default_version = 2\n" : "",
                       .application_settings = {{"ra", separate_wal_settings(files / "wal")}},
                       .environment = {{"ERL_INETRC", (files / "inetrc").string()}},
                       .node = "rabbit" + std::to_string(getpid()) + "@no-such-host"});
        AmqpClient client(broker.amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", "one");
        client.declare_queue("quorum", {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
        for (int n = 0; n < messages_in_log; ++n) {
            client.publish("", "quorum", "in the log only");
        }
        const auto job = integration::start_backup(broker, broker.repository());
        REQUIRE(integration::wait_until_finished(broker, job).state == "done");
        const TempDir scratch;
        return drill(broker.repository(), "latest", scratch.path());
    }();
    return result;
}

}  // namespace

TEST_CASE("a backup of every kind of queue boots and differs in nothing, while its node runs") {
    auto& node = backed_up_node();
    const auto& watched = watched_drill();
    const auto& result = watched.result;
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    CHECK(lines_of(result, "difference").empty());
    CHECK(lines_of(result, "note").empty());
    const auto& before = watched.before;
    const auto& after = watched.after;
    CHECK(after.epmd == before.epmd);
    CHECK(after.nodes == before.nodes);
    CHECK(after.connections == before.connections);
    CHECK(after.queues == before.queues);
    CHECK(after.open_files == before.open_files);
    CHECK(names_in(watched.scratch.path()).empty());

    const auto summary = result.line("summary");
    CHECK(summary.at("differences") == 0);
    const auto& counts = summary.at("counts");
    CHECK(counts.at("vhosts") == 2);
    CHECK(counts.at("users") == 2);
    const unsigned streams = has_streams() ? 2 : 0;
    CHECK(counts.at("queues") == 11 + streams);
    CHECK(counts.at("queues_checked") == 11 + streams);
    CHECK(counts.at("streams") == streams);
    CHECK(counts.at("queues_without_count") == 0);
    std::uint64_t messages = 2 * 10;  // of the other vhost
    for (const auto& [queue, count] : node.load.messages) {
        messages += count;
    }
    CHECK(counts.at("messages") == messages);
    if (can_check_quorum_reader()) {
        CHECK(counts.at("queues_compared") == 11 + streams);
        CHECK(counts.at("messages_compared") == messages + node.load.stream_records);
    }
    for (const char* key : {"restore_seconds", "boot_seconds", "check_seconds"}) {
        CHECK(summary.at(key) > 0);
    }

    CHECK(summary.at("recorded") == true);
    const auto listed =
        run_cli({"list", "--repository", node.repository(), "--json"}).line("summary");
    CHECK(listed.at("booted").at("outcome") == "same");
    CHECK(listed.at("booted").at("bytes") == summary.at("bytes"));
    CHECK(listed.at("booted").at("rabbitmq_version") == summary.at("rabbitmq_version"));
}

TEST_CASE("a sandbox has the write-ahead log that its node keeps elsewhere") {
    const auto& result = drill_of_unusual_node();
    INFO(result.output << result.error_output);
    CHECK(result.exit_code == 0);
    CHECK(result.line("summary").at("counts").at("messages") == messages_in_log + 1);
}

TEST_CASE("a sandbox listens on the loopback interface only and connects to nobody") {
    const auto& watched = watched_drill();
    for (const auto& [socket, is_local] : watched.sockets) {
        INFO(socket);
        CHECK(is_local);
    }
    INFO(watched.result.output);
    CHECK(watched.result.exit_code == 0);
    CHECK(watched.most_listeners == 2);  // AMQP and other nodes
}

TEST_CASE("a node whose host is not known here, and whose queues have another format, boots") {
    const auto& result = drill_of_unusual_node();
    INFO(result.output << result.error_output);
    CHECK(result.exit_code == 0);
    CHECK(result.line("summary").at("counts").at("messages") == messages_in_log + 1);
}

TEST_CASE("a node whose name has an address in the place of its host boots") {
    // One where no epmd answers. The node itself comes up because it gets what a sandbox gets.
    const auto library = cli_path().parent_path() / "librabbitmq_hot_backup_sandbox.so";
    const Broker broker(
        {.environment = {{"RABBITMQ_USE_LONGNAME", "true"}, {"LD_PRELOAD", library.string()}},
         .node = "rabbit" + std::to_string(getpid()) + "@127.0.0.2"});
    AmqpClient client(broker.amqp_port());
    client.declare_queue("orders");
    client.publish("", "orders", "one");
    const auto job = integration::start_backup(broker, broker.repository());
    REQUIRE(integration::wait_until_finished(broker, job).state == "done");
    const TempDir scratch;
    const auto result = drill(broker.repository(), "latest", scratch.path());
    INFO(result.output);
    CHECK(result.exit_code == 0);
    CHECK(result.line("summary").at("counts").at("messages") == 1);
}

TEST_CASE("a node whose name has an IPv6 address is refused before anything is restored") {
    auto& node = backed_up_node();
    const auto renamed = rewrite_backup(node.repository(), node.backup, {},
                                        [](auto& summary) { summary.node = "rabbit@2001:db8::1"; });
    const TempDir scratch;
    const auto result = drill(node.repository(), renamed, scratch.path());
    CHECK(result.exit_code == 1);
    CHECK(result.line("error").at("message").get<std::string>().find("IPv6") != std::string::npos);
    CHECK(lines_of(result, "status").empty());
    CHECK(names_in(scratch.path()).empty());
}

TEST_CASE("a sandbox admits its own login, and none of the backup's users") {
    auto& node = backed_up_node();
    CHECK_NOTHROW(AmqpClient(node.broker.amqp_port()));

    // The sandbox stays for as long as `tail` keeps the program's input open.
    const TempDir scratch;
    const TempDir files;
    const auto queue = node.load.messages.begin()->first;
    write_file(files / "request", nlohmann::json{{"queue", "//" + queue}}.dump() + '\n');
    Process program("sh", {"-c", R"(tail -f "$0" | "$@")", files / "request", cli_path(),
                           "messages", node.backup, "--repository", node.repository(), "--serve",
                           "--boot", "--scratch", scratch.path(), "--json"});
    const auto has_page = [&] { return program.output().find(R"("page")") != std::string::npos; };
    wait_for("a page", 5min, [&] { return has_page() || !program.error_output().empty(); });
    INFO(program.output() << program.error_output());
    REQUIRE(has_page());

    const auto sandbox = scratch / names_in(scratch.path()).at(0) / "1";
    const auto settings = read_file(sandbox / "rabbitmq.conf");
    const auto port = std::stoi(settings.substr(settings.find(':') + 1));
    CHECK_THROWS(AmqpClient(static_cast<std::uint16_t>(port)));
    wait_for("the refusal in the sandbox's log", [&] {
        const auto log = read_file(sandbox / "log" / (node.broker.node() + ".log"));
        return log.find("a sandbox admits none of the backup's users") != std::string::npos;
    });
}

}  // namespace drill_cases
