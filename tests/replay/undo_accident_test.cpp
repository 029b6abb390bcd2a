// `undo` of many events in one job: its selection, what it leaves out, and its resumption.
#include "tests/cli/on_terminal.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/http_client.hpp"
#include "tests/harness/wait.hpp"
#include "tests/replay/undo_support.hpp"

#include <csignal>

namespace undo_accident_cases {
namespace {

using namespace replay_tests;
using Catch::Contains;

// For a run without --json.
Texts typed(Texts arguments) {
    arguments.insert(
        arguments.begin(),
        {"undo", "--node", site().front().node(), "--repository", site().front().repository(),
         "--key-file", site().directory() / "key", "--scratch", site().directory()});
    return arguments;
}

void remove_over_http(const std::string& path) {
    const harness::HttpClient http(site().front().management_port());
    REQUIRE(http.request("DELETE", "/api/" + path).status == 204);
}

void paste(const std::string& command, int status) {
    const auto result = site().front().shell(command, patience);
    CAPTURE(command, result.output, result.error_output);
    REQUIRE(result.exit_code == status);
}

// A vhost of its own keeps the queues of other cases out of --all.
struct Vhost {
    explicit Vhost(const std::string& vhost_name) : name(added(vhost_name)) {}

    static std::string added(const std::string& vhost_name) {
        harness::add_vhost(site().front(), vhost_name);
        return vhost_name;
    }

    void lose(const std::string& queue, const Texts& bodies) {
        for (const auto& body : bodies) {
            client.publish("", queue, body);
        }
        client.purge_queue(queue);
    }

    std::string name;
    AmqpClient client{site().front().amqp_port(), name};
};

}  // namespace

TEST_CASE("one undo restores events of several vhosts and backups", "[undo][accident]") {
    Vhost kept("kept");
    Vhost gone("gone");
    auto& client = kept.client;
    client.declare_exchange("orders", "fanout");
    for (const auto* queue : {"log.early", "log.purged"}) {
        client.declare_queue(queue);
        client.bind_queue(queue, "orders", "");
    }
    gone.client.declare_queue("log.q");
    harness::add_user(site().front(), "revoked", "secret");
    site().back_up();
    const auto since = moment();
    client.publish("orders", "", "same");
    client.delete_queue("log.early");
    client.purge_queue("log.purged");
    client.declare_queue("log.late");
    client.bind_queue("log.late", "orders", "");
    site().back_up();
    client.publish("orders", "", "same");
    client.delete_queue("log.late");
    kept.lose("log.purged", {"last"});
    client.delete_exchange("orders");
    gone.client.publish("", "log.q", "of the vhost");
    remove_over_http("vhosts/gone");
    remove_over_http("users/revoked");
    harness::set_policy(site().front(), {"kept", "wrong", "^none", R"({"max-length": 1})"});

    const auto list = undo({"--since", since});
    CHECK(list.line("summary").at("events") == 7);
    CHECK(list.line("definition_event").at("group") == list.line("event").at("group"));
    CHECK_THAT(list.line("summary").at("command"), Contains("undo --all --since "));
    Texts ids{"--no-backup"};
    for (const auto& line : list.lines) {
        if (line.at("message_type") == "event") {
            ids.insert(ids.end(), {"--event", line.at("event").get<std::string>()});
        }
    }
    ids.emplace_back("--dry-run");
    CHECK_THAT(undo(ids).line("summary").at("result").at(0),
               Contains("Would restore 6 messages to 4 queues: all that"));
    CHECK(undo_expecting(1, {"--all", "--since", since, "--no-backup"}) == 6);
    client.publish("orders", "", "routed");
    CHECK(drain("log.early", "kept") == Texts{"same", "routed"});
    CHECK(drain("log.late", "kept") == Texts{"same", "routed"});
    CHECK(drain("log.purged", "kept") == Texts{"same", "same", "last", "routed"});
    CHECK(drain("log.q", "gone") == Texts{"of the vhost"});
    for (const auto& line : undo({"--since", since, "--no-backup"}).lines) {
        if (line.contains("undone")) {
            CAPTURE(line);
            CHECK(line.at("undone") == (line.at("object") != "user"));
        }
    }

    INFO("a repetition adds nothing, and calls only the policy an addition");
    const auto again = undo({"--all", "--since", since});
    CAPTURE(again.output);
    CHECK(again.exit_code == 1);
    CHECK(again.line("summary").at("messages") == 0);
    CHECK_THAT(again.output, Contains("user revoked, because") && Contains("--restore-access"));
    CHECK(std::ranges::count_if(again.lines, [](const auto& line) {
              return line.at("message_type") == "addition";
          }) == 1);
    CHECK_THAT(again.line("addition").at("command"), Contains("clear_policy"));
    CHECK(undo({"--user", "revoked", "--since", since, "--no-backup"})
              .line("summary")
              .at("declared") == 1);
}

TEST_CASE("a pattern leaves out guesses and full queues, and asks once", "[undo][accident]") {
    Vhost vhost("patterns");
    auto& client = vhost.client;
    for (const auto* queue : {"log.a", "log.b", "log.*", "unlogged"}) {
        client.declare_queue(queue);
    }
    client.declare_queue("log.full", {.arguments = {{"x-max-length", {1}}}});
    for (int sent = 0; sent < 12; ++sent) {
        client.publish("", "unlogged", "guessed");
    }
    site().back_up();
    const auto since = moment();
    for (const auto* queue : {"log.a", "log.b", "log.*", "log.full"}) {
        vhost.lose(queue, {queue});
    }
    client.publish("", "log.full", "live");
    REQUIRE(client.get("unlogged"));
    client.purge_queue("unlogged");

    const auto literal =
        harness::run_cli(typed({"patterns/log.*"}), site().front().client_options());
    CHECK_THAT(literal.output,
               Catch::Matches("Restored 1 message to log.. in vhost patterns: all that the purge "
                              "at [-0-9: ]+ removed.\n"));
    CHECK(literal.error_output.empty());

    const Texts all{"*", "log.a", "--vhost", "patterns", "--since", since, "--no-backup"};
    auto options = site().front().client_options();
    options.input = "n\n";
    const auto command = "set -m; trap : EXIT; " + cli_test::shell_command(typed(all));
    CHECK_THAT(cli_test::on_terminal(command, options, 500).output,
               Contains("Would restore 2 messages to 2 queues") && Contains("[y/N]"));
    CHECK(drain("log.a", "patterns").empty());

    const auto result = undo(all);
    CHECK(result.exit_code == 1);
    CHECK(drain("log.a", "patterns") == Texts{"log.a"});
    CHECK(drain("log.b", "patterns") == Texts{"log.b"});
    CHECK(drain("log.full", "patterns") == Texts{"live"});
    CHECK(drain("unlogged", "patterns").empty());
    paste(result.line("not_undone").at("command"), 1);
    CHECK(drain("unlogged", "patterns").size() == 12);

    INFO("the journal of the failed job does not vouch for a later event");
    vhost.lose("log.a", {"later"});
    site().back_up();
    CHECK(undo_expecting(1, all) == 2);
    CHECK(drain("log.a", "patterns") == Texts{"later"});
    CHECK(drain("log.full", "patterns") == Texts{"log.full"});
}

TEST_CASE("purge, undo and purge again restores no message twice", "[undo][accident]") {
    Vhost vhost("twice");
    vhost.client.declare_queue("log.q");
    site().back_up();
    const auto since = moment();
    vhost.lose("log.q", {"same", "same"});
    const auto until = moment();
    vhost.lose("log.q", {"second"});
    Texts all{"--all", "--vhost", "twice", "--since", since};
    CHECK(undo_expecting(0, {"--all", "--vhost", "twice", "--since", since, "--until", until}) ==
          2);
    vhost.lose("log.q", {"third"});
    undo_expecting(0, all);
    CHECK(drain("log.q", "twice") == Texts{"second", "same", "same", "third"});
    all.insert(all.end(), {"--again", "--no-backup"});
    undo_expecting(0, all);
    CHECK(drain("log.q", "twice") == Texts{"same", "same", "second", "third"});
}

TEST_CASE("undo does not offer to remove the new vhost that it restores into", "[undo][accident]") {
    site().back_up();
    const auto since = moment();
    Vhost vhost("new");
    vhost.client.declare_queue("log.q");
    vhost.lose("log.q", {"m"});
    const auto result = undo({"--all", "--vhost", "new", "--since", since});
    CHECK(drain("log.q", "new") == Texts{"m"});
    CHECK_THAT(result.output, !Contains("rabbitmqctl"));
}

TEST_CASE("an interrupted undo of a relative period resumes", "[undo][accident]") {
    Vhost vhost("resumed");
    for (const auto* queue : {"log.a", "log.b", "log.c"}) {
        vhost.client.declare_queue(queue);
    }
    site().back_up();
    const auto start = std::chrono::steady_clock::now();
    Texts large;
    for (char letter = 'a'; letter <= 'z'; ++letter) {
        large.emplace_back(60'000, letter);
    }
    vhost.lose("log.a", {"a"});
    vhost.lose("log.b", large);
    vhost.lose("log.b", large);
    vhost.client.publish("", "log.c", "c");
    vhost.client.delete_queue("log.c");
    const auto end = std::chrono::steady_clock::now();
    const auto age = std::chrono::ceil<std::chrono::seconds>(end - start) + std::chrono::seconds(8);
    const Texts all{"--all", "--vhost", "resumed", "--since",
                    std::to_string(age.count()) + " seconds ago"};
    auto throttled = typed(all);
    throttled.insert(throttled.end(), {"--rate-limit", "500kB"});
    harness::Process slow(harness::cli_path(), throttled, site().front().client_options());
    harness::wait_for("the first messages", patience,
                      [&] { return vhost.client.queue_length("log.b") > 0; });
    slow.signal(SIGKILL);
    slow.wait();
    REQUIRE(vhost.client.queue_length("log.c") == 0);
    harness::wait_for("the events to leave the period", patience,
                      [&] { return std::chrono::steady_clock::now() > end + age; });
    CHECK(undo_expecting(0, all) == 2 + 2 * large.size());
    CHECK(drain("log.a", "resumed") == Texts{"a"});
    auto twice = large;
    twice.insert(twice.end(), large.begin(), large.end());
    CHECK((drain("log.b", "resumed") == twice));
    CHECK(drain("log.c", "resumed") == Texts{"c"});
}

TEST_CASE("undo rejects a contradictory selection", "[undo][accident]") {
    for (const auto& arguments :
         std::vector<Texts>{{"--all"},
                            {"--all", "q", "--since", "1 hour ago"},
                            {"--all", "--since", "1 hour ago", "--until", "2 hours ago"},
                            {"a", "b", "--as", "c"},
                            {"a", "b", "--event", "12345678"},
                            {"a", ""},
                            {"--user", "u", "--vhost", "v"},
                            {"--restore-access"}}) {
        CAPTURE(arguments);
        const auto result = undo(arguments);
        CHECK(result.exit_code == 2);
    }
}

}  // namespace undo_accident_cases
