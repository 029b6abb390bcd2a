// `messages` and `import` as an operator runs them: queues of a backup as lines, and back into a
// live broker.
#include "erlang_port/external_term.hpp"
#include "sidecar/contents/message_counts.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/transfer/messages/message_json.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/messages.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace lines_cases {

namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using harness::AmqpClient;
using nlohmann::json;

constexpr std::size_t many = 100'000;
constexpr auto booting_time = 5min;

std::vector<std::string> lines_of(const std::string& text) {
    std::istringstream stream(text);
    std::vector<std::string> lines;
    for (std::string line; std::getline(stream, line);) {
        lines.push_back(line);
    }
    return lines;
}

// A broker with queues of every type, and a backup of it.
struct Scene {
    harness::TempDir directory;
    harness::Broker& broker = source_broker();
    std::filesystem::path repository = directory.path() / "repository";

    void back_up() const {
        const auto created = harness::create_backup(broker, repository);
        INFO(created.output << created.error_output);
        REQUIRE(created.exit_code == 0);
    }

    std::vector<std::string> messages_of(const std::string& queue,
                                         const std::vector<std::string>& more) const {
        std::vector<std::string> all{"messages", "latest", "--repository", repository,
                                     "--queue",  queue,    "--scratch",    directory.path()};
        all.insert(all.end(), more.begin(), more.end());
        return all;
    }

    harness::CliResult messages(const std::string& queue,
                                const std::vector<std::string>& more = {}) const {
        return harness::run_cli(messages_of(queue, more), {}, booting_time);
    }

    harness::CliResult import(const std::string& queue, const std::string& lines,
                              const std::vector<std::string>& more = {}) const {
        std::vector<std::string> all{
            "import",        "--queue",           queue, "--into", broker.node(),
            "--cookie-file", broker.cookie_file()};
        all.insert(all.end(), more.begin(), more.end());
        harness::ProcessOptions options{{broker.client_environment()}};
        options.input = lines;
        return harness::run_cli(all, options);
    }
};

// Every kind of message in a queue of each type, and what a consumer sees of it.
struct Original {
    std::string type;
    std::string queue;
    std::optional<std::size_t> stream;
    std::vector<harness::Delivery> seen;
};

std::vector<Original> fill_queues(const Scene& scene) {
    std::vector<Original> originals;
    AmqpClient client(scene.broker.amqp_port());
    for (const auto& type : harness::queue_types()) {
        const auto queue = "lines." + type;
        client.declare_exchange(queue, "topic");
        client.declare_queue(queue, of_type(type));
        client.declare_queue(queue + ".again", of_type(type));
        client.bind_queue(queue, queue, "orders.#");
        AmqpClient publisher(scene.broker.amqp_port());
        const auto sent = send_every_kind(publisher, queue, type);
        originals.push_back(
            {type, queue, type == "stream" ? std::optional(sent) : std::nullopt, {}});
    }
    return originals;
}

void check_parts(const Scene& scene, const std::string& queue) {
    // The second message has every property; its neighbours have others.
    const auto some = scene.messages("//" + queue, {"--from", "2", "--count", "2", "--json"});
    INFO(some.error_output);
    REQUIRE(some.exit_code == 0);
    CHECK(some.line("message")["number"] == 2);
    CHECK(some.line("message")["properties"]["headers"]["i8"] == json{{"$int8", -8}});
    CHECK(some.line("summary")["messages"] == 2);

    const auto found = lines_of(scene.messages("//" + queue, {"--grep", "body 1234"}).output);
    REQUIRE(found.size() == 1);
    CHECK(json::parse(found[0])["body"] == "body 1234");

    const auto restored =
        harness::run_cli({"restore", "latest", "--repository", scene.repository, "--into",
                          scene.broker.node(), "--cookie-file", scene.broker.cookie_file(),
                          "--scratch", scene.directory.path(), "--queue", "//" + queue, "--as",
                          "picked", "--message", "1,2506-2510", "--grep", "p", "--json"},
                         {scene.broker.client_environment()}, booting_time);
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    CHECK(restored.line("summary")["messages"] == 1);
    const auto picked = consume_all(scene.broker, "/", "picked");
    REQUIRE(picked.size() == 1);
    CHECK(picked[0].body == "plain");
}

TEST_CASE("messages become lines, and the lines the same messages") {
    const Scene scene;
    auto originals = fill_queues(scene);
    scene.back_up();
    for (auto& original : originals) {
        CAPTURE(original.type);
        original.seen = consume_all(scene.broker, "/", original.queue, original.stream);
        if (original.type == "classic" &&
            harness::tested_version() < hot_backup::RabbitmqVersion{3, 13}) {
            std::erase_if(original.seen, [](const harness::Delivery& message) {
                return message.routing_key == "orders.transient";
            });
        }
        // One of the ways for each type.
        std::vector<std::string> options;
        if (original.type == "quorum") {
            options = {"--body-dir", scene.directory.path() / "bodies"};
        } else if (original.type == "stream") {
            options = {"--json"};
        }
        const auto printed = scene.messages("//" + original.queue, options);
        INFO(printed.error_output);
        REQUIRE(printed.exit_code == 0);
        if (original.type == "classic") {
            const auto lines = lines_of(printed.output);
            REQUIRE(lines.size() == original.seen.size());
            CHECK(json::parse(lines.back())["number"] == lines.size());
        }
        if (original.type == "stream") {
            options.clear();
        }
        const auto queue = original.queue + ".again";
        const auto imported = scene.import("//" + queue, printed.output, options);
        INFO(imported.error_output);
        REQUIRE(imported.exit_code == 0);
        check_same(original.seen, consume_all(scene.broker, "/", queue, original.stream));
    }
    check_parts(scene, "lines.classic");
}

TEST_CASE("a bad line ends an import, which says what the queue has") {
    const Scene scene;
    AmqpClient client(scene.broker.amqp_port());
    client.declare_queue("imported");
    const auto result = scene.import(
        "//imported", "{\"body\":\"one\"}\n\n{\"body\":\"two\"}\n{\"bodi\":1}\n{}\n", {"--json"});
    CHECK(result.exit_code == 1);
    CHECK(result.line("error")["message"] ==
          "line 4: unknown field \"bodi\"; expected body, properties, exchange, routing_key; the "
          "queue has the messages up to line 3");
    CHECK_THAT(result.line("error")["hint"].get<std::string>(), Catch::Contains("--from 3."));
    const auto messages = consume_all(scene.broker, "/", "imported");
    REQUIRE(messages.size() == 2);
    CHECK(messages[0].routing_key == "imported");
    CHECK(messages[1].body == "two");

    client.declare_queue("full", {.arguments = {{"x-max-length", {std::int32_t{1}}},
                                                {"x-overflow", {std::string("reject-publish")}}}});
    const auto rejected =
        scene.import("//full", "{\"body\":\"one\"}\n{\"body\":\"two\"}\n", {"--json"});
    CHECK(rejected.exit_code == 1);
    CHECK_THAT(rejected.line("error")["message"].get<std::string>(),
               Catch::Contains("rejected a message; the queue may have the messages up to line 2"));

    const auto wrong = scene.import("//importet", "", {"--json"});
    CHECK(wrong.exit_code == 2);
    CHECK_THAT(wrong.line("error")["hint"].get<std::string>(),
               Catch::StartsWith("Did you mean //imported?"));
}

TEST_CASE("import reads other tools' exports, warns of transient messages, and resumes") {
    const Scene scene;
    AmqpClient client(scene.broker.amqp_port());
    client.declare_queue("foreign");
    const std::string exported = R"([
        {"payload":"one","payload_bytes":3,"payload_encoding":"string","properties":[]},
        {"payload":"tw","payload_bytes":3,"payload_encoding":"string","properties":[]},
        {"payload":"dGhyZWU=","payload_encoding":"base64","properties":{"delivery_mode":2}}])";
    const auto truncated = scene.import("%2F/foreign", exported, {"-"});
    CHECK(truncated.exit_code == 1);
    CHECK_THAT(truncated.error_output,
               Catch::Contains("message 2 (line 3): the payload is truncated") &&
                   Catch::Contains("has the messages up to message 1 (line 2)") &&
                   Catch::Contains("--from 2.") && Catch::Contains("1 message is transient"));
    const auto rest = scene.import("foreign", exported, {"--from", "3"});
    CHECK(rest.exit_code == 0);
    CHECK_THAT(rest.error_output, !Catch::Contains("transient"));
    CHECK_THAT(scene.import("foreign", exported, {"--from", "4"}).error_output,
               Catch::Contains("the input has 3 messages"));

    std::ofstream(scene.directory.path() / "msg-0000") << "four";
    std::ofstream(scene.directory.path() / "msg-0000-headers+properties.json")
        << R"({"headers":null,"properties":{"delivery_mode":0}})";
    const std::vector<std::string> dump{scene.directory.path(), "--json"};
    CHECK(scene.import("foreign", "", dump).line("summary")["transient"] == 1);
    const auto messages = consume_all(scene.broker, "/", "foreign");
    REQUIRE(messages.size() == 3);
    CHECK(messages[0].body == "one");
    CHECK(messages[1].body == "three");
    CHECK(messages[2].body == "four");

    client.declare_queue("foreign.quorum", of_type("quorum"));
    CHECK(scene.import("foreign.quorum", "", dump).line("summary")["transient"] == 0);
}

// Of a process that runs, in kibibytes; 0 when it does not any more.
long peak_memory(pid_t process) {
    std::ifstream status("/proc/" + std::to_string(process) + "/status");
    for (std::string word; status >> word;) {
        if (word == "VmHWM:") {
            long kibibytes = 0;
            status >> kibibytes;
            return kibibytes;
        }
    }
    return 0;
}

TEST_CASE("a large queue takes little memory, and a reader may leave it") {
    const Scene scene;
    {
        AmqpClient client(scene.broker.amqp_port());
        client.declare_queue("large");
        for (std::size_t n = 0; n < many; ++n) {
            client.send("", "large", std::string(1000, 'x') + std::to_string(n));
        }
        wait_for_confirms(client, many);
    }
    scene.back_up();
    const auto output = scene.directory.path() / "lines";
    const auto in_shell = [&](const std::string& script) {
        std::vector<std::string> arguments{"-c", script, harness::cli_path()};
        const auto messages = scene.messages_of("//large", {});
        arguments.insert(arguments.end(), messages.begin(), messages.end());
        return arguments;
    };
    harness::Process all("sh", in_shell("exec \"$0\" \"$@\" > " + output.string()));
    long peak = 0;
    for (const auto deadline = std::chrono::steady_clock::now() + booting_time;
         !all.wait_at_most(20ms) && std::chrono::steady_clock::now() < deadline;) {
        peak = std::max(peak, peak_memory(all.pid()));
    }
    INFO(all.error_output());
    REQUIRE(all.wait(1s).exit_code == 0);
    CHECK(std::filesystem::file_size(output) > many * 1000);
    CHECK(peak > 0);
    // Less than the bodies alone. It takes 36,000 on one core, and 60,000 on four or more.
    CHECK(peak < 75'000);
    std::ifstream lines(output);
    CHECK(std::count(std::istreambuf_iterator<char>(lines), {}, '\n') == many);

    const auto head = harness::run("sh", in_shell("\"$0\" \"$@\" | head -n 2"), {}, booting_time);
    CHECK(lines_of(head.output).size() == 2);
    CHECK(head.error_output.empty());
    // Nothing of the sandbox is left.
    CHECK(std::distance(std::filesystem::directory_iterator(scene.directory.path()), {}) == 2);
}

std::string stored_line(hot_backup::StoredForm::Encoding encoding, const std::string& bytes,
                        const std::string& body) {
    const hot_backup::Message message{"", "key", std::string("\x10\0\2", 3), body,
                                      hot_backup::StoredForm{encoding, bytes}};
    return hot_backup::message_line(1, message, nullptr) + "\n";
}

// Only the stored form has the routing key "stored".
std::string container_line(const char* module, const std::string& body) {
    using erlang::Atom;
    const auto content =
        erlang::tuple({Atom{"content"}, erlang::integer(60), Atom{"none"},
                       erlang::binary(std::string("\x10\0\2", 3)),
                       Atom{"rabbit_framing_amqp_0_9_1"}, erlang::list({erlang::binary(body)})});
    const erlang::Map annotations{
        {{Atom{"x"}, erlang::binary("")}, {Atom{"rk"}, erlang::list({erlang::binary("stored")})}}};
    std::string bytes;
    erlang::encode_message(erlang::tuple({Atom{"mc"}, Atom{module}, content, annotations}), bytes);
    return stored_line(hot_backup::StoredForm::Encoding::term, bytes, body);
}

TEST_CASE("import delivers stored forms, and counts those that were edited or refused") {
    const Scene scene;
    const bool accepted = scene.broker.version().major >= 4;
    const std::string large(2'000'000, 'x');
    auto edited = json::parse(container_line("mc_amqpl", "original"));
    edited["body"] = "edited";
    const auto record = std::string("\0\x53\x75", 3) + hot_backup::sized_field('\xb0', "record");
    const auto lines = container_line("mc_amqpl", large) + container_line("lists", "refused") +
                       edited.dump() + "\n" +
                       stored_line(hot_backup::StoredForm::Encoding::record, record, "view");
    for (const auto& type : harness::queue_types()) {
        const auto queue = "stored." + type;
        AmqpClient client(scene.broker.amqp_port());
        client.declare_queue(queue, of_type(type));
        const auto imported = scene.import("//" + queue, lines);
        INFO(type << ": " << imported.error_output);
        REQUIRE(imported.exit_code == 0);
        CHECK_THAT(imported.error_output,
                   Catch::Contains("1 message was edited") &&
                       Catch::Contains(accepted ? "1 message was delivered as"
                                                : "3 messages were delivered as"));

        harness::ConsumeOptions options;
        if (type == "stream") {
            options.arguments = {{"x-stream-offset", {std::string("first")}}};
        }
        client.consume(queue, 10, options);
        const auto first = client.next_delivery(60s).value();
        CHECK(first.routing_key == (accepted ? "stored" : "key"));
        CHECK((first.body == large));
        for (const auto* body : {"refused", "edited", accepted ? "record" : "view"}) {
            const auto next = client.next_delivery(60s).value();
            CHECK(next.routing_key == "key");
            CHECK(next.body == body);
        }
    }
}

TEST_CASE("show and diff have exact counts of a fresh backup") {
    harness::skip_without_quorum_reader();
    const Scene scene;
    const auto run = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"--repository", scene.repository});
        auto result = harness::run_cli(arguments);
        REQUIRE(result.exit_code == 0);
        return result;
    };
    const std::vector<std::string> types{"classic", "quorum", "stream"};
    AmqpClient consumer(scene.broker.amqp_port());
    for (const auto& type : types) {
        fill(scene.broker, "/", "fresh." + type, type, 10);
        if (type != "stream") {
            consumer.consume("fresh." + type, 3);
            for (int held = 0; held < 3; ++held) {
                REQUIRE(consumer.next_delivery(60s));
            }
        }
    }
    scene.back_up();

    const auto listed = run({"show", "--list", "queues", "--filter", "fresh.", "--json"});
    std::map<std::string, json> shown;
    for (const auto& line : listed.lines) {
        if (line.at("message_type") == "queue") {
            shown[line.at("type")] = line;
        }
    }
    for (const auto& type : types) {
        const auto& queue = shown.at(type);
        CAPTURE(queue);
        CHECK(queue.at("estimated") == false);
        CHECK(queue.at("messages") == 10);
        CHECK(queue.at("ready").get<int>() + queue.at("unacknowledged").get<int>() == 10);
        CHECK(queue.contains("unacknowledged_estimated") == (type == "classic"));
    }
    CHECK(shown.at("quorum").at("unacknowledged") == 3);
    CHECK(shown.at("stream").at("first_offset") == 0);
    CHECK(shown.at("stream").at("last_offset") == 9);
    CHECK_THAT(run({"show", "--all", "--exact"}).output, Catch::Contains("\n  7           3  "));

    const std::string first = listed.line("summary").at("backup");
    AmqpClient publisher(scene.broker.amqp_port());
    publisher.publish("", "fresh.quorum", "one more");
    publisher.publish("", "fresh.stream", "one more");
    scene.back_up();
    CHECK_THAT(run({"diff", first, "--exact"}).output,
               Catch::Contains("fresh.quorum in /: 7 -> 8 ready") &&
                   Catch::Contains("fresh.stream in /: 1 message written, 0 expired") &&
                   !Catch::Contains("fresh.classic"));

    const auto repository = hot_backup::open_repository(scene.repository);
    const auto count_within = [&](const hot_backup::ReadBudget& budget) {
        hot_backup::StoredQueue queue;
        queue.statistics.vhost = "/";
        queue.statistics.name = "fresh.quorum";
        queue.statistics.ready = 2;
        hot_backup::count_messages({repository}, first, {&queue}, budget);
        CHECK(queue.exact == (queue.estimate_reason.find("--exact") == std::string::npos));
        return hot_backup::messages_of(queue);
    };
    CHECK(count_within({std::uint64_t{1} << 40, 1h}) == 10U);
    CHECK(count_within({100, 1h}) == 2U);
    CHECK(count_within({std::uint64_t{1} << 40, 0s}) == 2U);
}

TEST_CASE("a queue that the backup does not have is named with one that it has") {
    const Scene scene;
    AmqpClient(scene.broker.amqp_port()).declare_queue("shipping");
    scene.back_up();
    const auto missing = scene.messages("//shiping", {"--json"});
    CHECK(missing.exit_code == 2);
    CHECK(missing.line("error")["message"] ==
          "the backup has no durable queue that matches //shiping");
    CHECK_THAT(missing.line("error")["hint"].get<std::string>(),
               Catch::StartsWith("Did you mean //shipping?"));
}

}  // namespace

}  // namespace lines_cases
