// Repeating an interrupted restore or import, after new backups, purges and edits.
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/pins.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <sys/stat.h>

#include <catch2/catch.hpp>

#include <csignal>
#include <fstream>

namespace resume_cases {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using harness::AmqpClient;
using hot_backup::NonEmptyPolicy;
using Words = std::vector<std::string>;

constexpr std::size_t batch = 1000;
constexpr std::size_t total = 1100;

struct Interruption {};

// Stops when `queue` has one batch. Other queues get `before` messages first.
void interrupt(const std::string& pattern, const std::string& queue, Wishes wishes,
               std::size_t before = 0) {
    wishes.callbacks.progress = [&](std::uint64_t done) {
        if (done == before + batch + 1) {
            harness::wait_for("the batch", 1min,
                              [&] { return count(target_broker(), "/", queue) == batch; });
            throw Interruption{};
        }
    };
    REQUIRE_THROWS_AS(transfer({pattern}, wishes), Interruption);
}

Words drain(const std::string& queue) {
    Words bodies;
    for (const auto& message : consume_all(target_broker(), "/", queue)) {
        bodies.push_back(message.body);
    }
    return bodies;
}

bool is_pinned(const std::string& id) {
    const auto pins = live_pins(hot_backup::open_repository(source_repository()));
    return find_pin(pins, id) != nullptr;
}

TEST_CASE("resume: latest keeps its backup, and a dry run predicts the rest") {
    const std::string kind = GENERATE("plain", "missing", "1.0.0");
    const auto queue = "again." + kind;
    const harness::TempDir scratch;
    Wishes wishes{
        .non_empty = kind == "missing" ? NonEmptyPolicy::only_missing : NonEmptyPolicy::refuse,
        .scratch = scratch.path()};
    fill(source_broker(), "/", queue, "classic", total);
    const auto first = back_up_source();
    interrupt(queue, queue, wishes);
    if (kind == "1.0.0") {
        const auto path = hot_backup::list_journals(scratch.path()).at(0).path();
        auto text = harness::read_file(path);
        const auto context = text.find("{\"selector\"");
        harness::write_file(path, text.erase(context, text.find('\n', context) + 1 - context));
    }
    fill(source_broker(), "/", queue, "classic", 3);
    back_up_source();

    CHECK(transfer({queue}, {.dry_run = true, .scratch = scratch.path()}).predicted ==
          total - batch);
    const auto done = transfer({queue}, wishes);
    CHECK(done.backup == first);
    CHECK_THAT(done.warnings.at(0), Contains("resuming from backup " + first));
    const auto bodies = drain(queue);
    REQUIRE(bodies.size() == total);
    CHECK(bodies.back() == body(total - 1));
    CHECK(is_empty(scratch.path()));
    CHECK_FALSE(is_pinned(first));
}

TEST_CASE("resume: --match-by keeps the journal, and another filter warns of it") {
    const harness::TempDir scratch;
    Wishes wishes{.scratch = scratch.path()};
    fill(source_broker(), "/", "refiltered", "classic", total);
    back_up_source();
    interrupt("refiltered", "refiltered", wishes);
    const auto other = transfer({"refiltered"}, {.messages = {.text = "message"},
                                                 .non_empty = NonEmptyPolicy::append,
                                                 .dry_run = true,
                                                 .scratch = scratch.path()});
    CHECK_THAT(other.warnings.at(0), Contains("This command does not resume it"));
    wishes.non_empty = NonEmptyPolicy::only_missing;
    wishes.messages.match_by = hot_backup::MessageKey();
    CHECK(transfer({"refiltered"}, wishes).resumed);
    CHECK(drain("refiltered").size() == total);
}

TEST_CASE("resume: a purge fails the restore until --missing repairs it") {
    const harness::TempDir scratch;
    Wishes wishes{.scratch = scratch.path(), .throws_if_incomplete = false};
    fill(source_broker(), "/", "purged.a", "classic", 1);
    fill(source_broker(), "/", "purged.b", "classic", total);
    back_up_source();
    interrupt("//purged.*", "purged.b", wishes, 1);
    AmqpClient client(target_broker().amqp_port());
    client.purge_queue("purged.a");
    client.purge_queue("purged.b");
    client.publish("", "purged.a", "restores the length");

    const auto failures = transfer({"//purged.*"}, wishes).failures;
    REQUIRE(failures.size() == 2);
    CHECK_THAT(failures[0].what(), Contains("had only 0 of the 1 message"));
    CHECK_THAT(failures[1].hint(), Contains("--missing"));
    CHECK(transfer({"//purged.*"}, wishes).failures.size() == 2);
    CHECK(count(target_broker(), "/", "purged.b") == total - batch);

    wishes.non_empty = NonEmptyPolicy::only_missing;
    CHECK(transfer({"//purged.*"}, wishes).failures.empty());
    CHECK(count(target_broker(), "/", "purged.a") == 2);
    CHECK(count(target_broker(), "/", "purged.b") == total);
    CHECK(is_empty(scratch.path()));
}

TEST_CASE("resume: a journal is listed, and discarding it unpins the backup") {
    const harness::TempDir scratch;
    fill(source_broker(), "/", "abandoned", "classic", 1);
    const auto id = back_up_source();
    CHECK_THROWS_AS(transfer({"abandoned"},
                             {.declared = [] { throw Interruption{}; }, .scratch = scratch.path()}),
                    Interruption);
    const auto listed =
        harness::run_cli({"journals", "--scratch", scratch.path(), "--json"}).line("journal");
    CHECK(listed.at("backup") == id);
    CHECK(is_pinned(id));
    CHECK(harness::run_cli({"journals", "--discard", listed.at("path").get<std::string>()})
              .exit_code == 0);
    CHECK_FALSE(is_pinned(id));
    CHECK(is_empty(scratch.path()));
}

// A queue of the target, and the commands that fill it.
struct Destination {
    std::string queue;
    harness::TempDir scratch;
    std::string file = scratch.path() / "input";

    explicit Destination(std::string name, const harness::QueueOptions& options = {})
        : queue(std::move(name)) {
        AmqpClient(target_broker().amqp_port()).declare_queue(queue, options);
    }

    Words arguments(Words words) const {
        words.insert(words.end(),
                     {"--queue", queue, "--into", target_broker().node(), "--cookie-file",
                      target_broker().cookie_file(), "--scratch", scratch.path(), "--json"});
        return words;
    }

    harness::CliResult run(const Words& words, int exit_code) const {
        auto result = harness::run_cli(arguments(words), {target_broker().client_environment()});
        INFO(result.output);
        REQUIRE(result.exit_code == exit_code);
        await_deliveries(target_broker(), queue);
        return result;
    }

    harness::CliResult load(const std::string& lines, int exit_code) const {
        harness::write_file(file, lines);
        return run({"import", file}, exit_code);
    }
};

std::string line(const std::string& text) {
    return R"({"body":")" + text + "\"}\n";
}

const harness::QueueOptions ten_bytes{
    .arguments = {{"x-max-length-bytes", {std::int32_t{10}}},
                  {"x-overflow", {std::string("reject-publish")}}}};

TEST_CASE("resume: a relative time keeps its backup, and nothing overtakes a rejected message") {
    const Destination target("ordered", ten_bytes);
    AmqpClient publisher(source_broker().amqp_port());
    publisher.declare_queue("ordered");
    const Words bodies{"a", "large", "b", "c"};
    for (const auto& text : bodies) {
        publisher.publish("", "ordered", text);
    }
    back_up_source();
    AmqpClient client(target_broker().amqp_port());
    client.publish("", "ordered", "filler");
    const Words command{"restore",          "--at",         "now",
                        "--allow-eviction", "--repository", source_repository()};
    CHECK_THAT(target.run(command, 1).output, Contains("rejected a message"));
    publisher.delete_queue("ordered");
    back_up_source();

    // An unacknowledged message does not count against the limit.
    client.consume("ordered", 1);
    REQUIRE(client.next_delivery(1min));
    CHECK(target.run(command, 0).line("queue").at("shortfall") == 0);
    CHECK(drain("ordered") == bodies);
}

TEST_CASE("resume: an import continues in a corrected file, but not in another one") {
    const Destination target("corrected");
    CHECK_THAT(target.load(line("1") + line("2") + "{}\n", 1).output,
               Contains("same command resumes"));
    CHECK_THAT(target.load(line("x") + line("2") + line("3"), 1).output,
               Contains("journals --discard"));
    CHECK_THAT(target.load(line("1") + line("2") + line("3") + "{}\n" + line("5"), 1).output,
               Contains("has the messages up to line 3"));
    target.run({"import", target.file, "--from", "5"}, 0);
    CHECK(drain("corrected") == Words{"1", "2", "3", "5"});
    CHECK(hot_backup::list_journals(target.scratch.path()).empty());

    target.load(line("1") + "{}\n", 1);
    CHECK(target.load(line("1") + line("2"), 0).line("summary").at("earlier") == 1);
    target.load(line("1") + "{}\n", 1);
    CHECK(drain("corrected") == Words{"1", "2", "1"});
    CHECK_THAT(target.load(line("1"), 1).output, Contains("had only 0 of the 1 message"));

    const Destination full("replaced", ten_bytes);
    full.load(line("1") + line("far too large"), 1);
    CHECK_THAT(full.load(line("1") + line("y"), 1).output, Contains("was modified"));
}

TEST_CASE("resume: a failed import does not block the next batch at its path") {
    const Destination target("batches");
    target.load(line("1") + line("2") + "{}\n", 1);
    CHECK_THAT(target.load(line("3") + line("4") + line("5"), 0).output,
               Contains("was not completed"));
    CHECK(drain("batches") == Words{"1", "2", "3", "4", "5"});
    CHECK(hot_backup::list_journals(target.scratch.path()).empty());
}

TEST_CASE("resume: an interrupted import from a pipe reports its progress") {
    const Destination target("piped");
    REQUIRE(::mkfifo(target.file.c_str(), 0600) == 0);
    std::fstream input(target.file);
    input << line("1") << line("2") << std::flush;
    harness::Process process(harness::cli_path(), target.arguments({"import", target.file}),
                             {target_broker().client_environment()});
    harness::wait_for("the messages", 1min,
                      [] { return count(target_broker(), "/", "piped") == 2; });
    process.signal(SIGINT);
    const auto& result = process.wait(1min);
    CHECK(result.exit_code == 130);
    CHECK_THAT(result.output, Contains("up to line 2") && Contains("--from") && !Contains("again"));
}

TEST_CASE("resume: an import respects the broker's size limits") {
    const Destination target("limited");
    const std::string headers = R"({"body":"x","properties":{"headers":{"a":)";
    CHECK_THAT(target.load(headers + '"' + std::string(140'000, 'x') + "\"}}}", 1).output,
               Contains("frame_max"));
    std::string numbers;
    while (numbers.size() < 600'000) {
        numbers += "1,";
    }
    CHECK_THAT(target.load(headers + '[' + numbers + "never parsed]}}}", 1).output,
               Contains("frame_max"));

    const auto set_limit = [](std::uint64_t bytes) {
        target_broker().eval("application:set_env(rabbit, max_message_size, " +
                             std::to_string(bytes) + ").");
    };
    const auto limit = target_broker()
                           .eval("application:get_env(rabbit, max_message_size, 0).")
                           .as_unsigned()
                           .value();
    set_limit(4);
    CHECK_THAT(target.load(line("four") + line("fives"), 1).output,
               Contains("max_message_size of 4"));
    set_limit(limit);
    CHECK(drain("limited") == Words{"four"});
}

TEST_CASE("resume: a declaration completes although its caller is killed") {
    target_broker().eval(R"(
        Queue = {queue, <<"/">>, <<"halfway">>, <<"quorum">>, false, []},
        Caller = spawn(rabbit_hot_backup_declaration, declare, [[Queue]]),
        Await = fun Loop() ->
                    rabbit_hot_backup_queue_compat:exists({<<"/">>, <<"halfway">>})
                        orelse not is_process_alive(Caller) orelse Loop()
                end,
        Await(),
        exit(Caller, kill).)");
    harness::wait_for("the queue's leader", 1min, [] {
        return target_broker()
            .eval(
                R"({0, 0} =:= (catch rabbit_hot_backup_queue_compat:depth({<<"/">>, <<"halfway">>}, 1000)).)")
            .is_atom("true");
    });
    CHECK(count(target_broker(), "/", "halfway") == 0);
}

}  // namespace resume_cases
