// Measures the requests of each view of the management page, on a node with thousands of backups
// whose schedule keeps adding and deleting some. Ends with 1 if a view takes more than a second.
// Optionally also times each command on that node.
#include "tests/bench/commands.hpp"
#include "tests/bench/load.hpp"
#include "tests/bench/replayed_backups.hpp"
#include "tests/bench/statistics.hpp"
#include "tests/bench/steps.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/http_client.hpp"

#include <CLI/CLI.hpp>

#include <cstdio>
#include <future>
#include <iostream>
#include <ranges>
#include <thread>

namespace page_bench {
namespace {

namespace fs = std::filesystem;
using Clock = std::chrono::steady_clock;
using Json = nlohmann::json;

struct Options {
    std::string fixture;
    std::size_t backups = 8640;
    std::size_t queues = 1000;
    std::size_t messages = 20;
    std::size_t size = 1024;
    std::size_t seconds = 80;
    std::size_t command_seconds = 0;
    bool serve = false;
};

struct Request {
    std::string path;
    Json body = nullptr;
    std::string method = body.is_null() ? "GET" : "POST";
};

struct View {
    std::string name;
    std::vector<Request> requests;
    std::vector<double> times = {};
};

Json send(const harness::Broker& broker, const Request& request) {
    const auto answer = harness::HttpClient(broker.management_port())
                            .request(request.method, "/api/hot-backup/" + request.path,
                                     request.body.is_null() ? "" : request.body.dump());
    if (answer.status != 200) {
        throw std::runtime_error(request.path + ": " + answer.body);
    }
    return answer.json();
}

// A browser sends them concurrently.
double time_requests(const harness::Broker& broker, const std::vector<Request>& requests) {
    const auto begin = Clock::now();
    std::vector<std::future<Json>> answers;
    answers.reserve(requests.size());
    for (const auto& request : requests) {
        answers.push_back(std::async(std::launch::async, [&] { return send(broker, request); }));
    }
    for (auto& answer : answers) {
        answer.get();
    }
    return std::chrono::duration<double>(Clock::now() - begin).count();
}

// The quorum queue q1 keeps growing. After the last backup, q2 is purged and q3 is deleted.
void write_fixture(const harness::Broker& broker, const Options& options) {
    const harness::TempDir source;
    const bench::Replay replay{.source = source.path(),
                               .queue = "q1",
                               .backups = options.backups,
                               .messages_per_backup = 40,
                               .interval = std::chrono::seconds(10),
                               .changes_every = 40};
    auto classic = bench::numbered_queues("q", options.queues);
    std::erase(classic, replay.queue);
    // Turns among thousands of queues would make each message a write of its own.
    for (const auto group : classic | std::views::chunk(10)) {
        bench::fill_in_turns(broker, group | std::ranges::to<std::vector>(), "classic",
                             options.messages, options.size);
    }
    bench::fill(broker, replay.queue, "quorum", 20, replay.body_size);
    bench::check(harness::create_backup(broker, replay.source), "the backup");
    bench::fill(broker, replay.queue, "quorum", replay.backups + replay.messages_per_backup,
                replay.body_size);
    bench::check(harness::create_backup(broker, replay.source), "the backup");
    const auto unfinished = broker.repository().string() + ".new";
    bench::replay_backups(replay, unfinished);
    fs::rename(unfinished, broker.repository());
    harness::AmqpClient client(broker.amqp_port());
    client.purge_queue("q2");
    client.delete_queue("q3");
    // The node reads again whatever changed within a minute of the last change.
    std::this_thread::sleep_for(std::chrono::minutes(1));
}

std::vector<View> views_of(const Json& backup) {
    const auto path = "backups/" + backup.at("backup").get<std::string>();
    const auto until = "&until=" + backup.at("instant").get<std::string>();
    const std::string list = "backups?page=1&page_size=20";
    return {{"overview", {{"status"}, {"protection"}, {"jobs"}, {"timeline?buckets=200"}, {list}}},
            {"deleted and emptied queues", {{"deleted-queues?emptied=true"}}},
            {"list by time", {{list + until}, {"timeline?buckets=200" + until}}},
            {"list by tag and text", {{list + "&tag=none"}, {list + "&name=14:05&utc_offset=60"}}},
            {"backup", {{path}, {path + "/queues"}, {path + "/log"}, {path + "/findings"}}},
            {"its files", {{path + "/files"}}},
            {"history of a growing queue", {{"history?queue=q1&points=200"}, {"status"}}},
            {"history of a purged queue", {{"history?queue=q2&points=200"}, {"status"}}},
            {"messages", {{path + "/messages", {{"queue", "//q4"}}}}},
            {"dry run", {{path + "/restore/plan", {{"queues", {"//q2"}}, {"missing", true}}}}},
            {"definitions", {{path + "/definitions"}, {path + "/configuration"}}},
            {"prune, dry run", {{"prune", {{"keep_last", 100}, {"dry_run", true}}}}},
            {"recovery", {{"recovery"}, {"protection"}}},
            {"settings", {{"settings"}, {"status"}}},
            {"health check", {{"health/checks/last-verified/within/1/years"}}}};
}

void measure_search(const harness::Broker& broker, const char* name, Json question) {
    question["grep"] = "not in any message";
    const auto begin = Clock::now();
    const auto answer = send(broker, {"search", question});
    std::printf("search in %s: %d backups in %.1f s\n", name, answer.at("backups").get<int>(),
                std::chrono::duration<double>(Clock::now() - begin).count());
}

bool measure(const harness::Broker& broker, const Options& options) {
    const Request newest{"backups?page=1&page_size=1"};
    std::printf("the list, just after the node's start: %.2f s\n", time_requests(broker, {newest}));
    const std::string last = send(broker, newest).at("items").at(0).at("backup");
    const Request middle{"backups?page_size=1&page=" + std::to_string(options.backups / 2)};
    auto views = views_of(send(broker, middle).at("items").at(0));
    for (const auto end = Clock::now() + std::chrono::seconds(options.seconds);
         Clock::now() < end || views.front().times.size() < 2;) {
        for (auto& view : views) {
            view.times.push_back(time_requests(broker, view.requests));
        }
    }
    std::printf("%zu rounds, during which %zu backups were added\n", views.front().times.size(),
                send(broker, {"backups?from=" + last}).size() - 1);
    std::printf("%-28s %7s %7s %7s %7s\n", "seconds", "first", "median", "p90", "max");
    bool kept = true;
    for (const auto& [name, requests, times] : views) {
        const std::vector later(times.begin() + 1, times.end());
        std::printf("%-28s %7.2f %7.2f %7.2f %7.2f\n", name.c_str(), times.front(),
                    bench::median(later), bench::percentile(later, 0.9),
                    bench::percentile(later, 1));
        kept = kept && bench::percentile(later, 1) <= 1;
    }
    measure_search(broker, "one queue", {{"queues", {"//q4"}}});
    measure_search(broker, "all queues", Json::object());
    if (options.command_seconds > 0) {
        bench::time_commands(broker, send(broker, middle).at("items").at(0).at("backup"),
                             std::chrono::seconds(options.command_seconds));
    }
    return kept;
}

bool run(const Options& options) {
    const harness::TempDir temporary;
    const auto fixture = options.fixture.empty() ? temporary.path() : fs::absolute(options.fixture);
    fs::create_directories(fixture / "data");
    const bool is_new = !fs::exists(fixture / "repository");
    harness::Broker broker({.plugins = {"rabbitmq_management"},
                            .data = fixture / "data",
                            .node = "page@localhost",
                            .repository = fixture / "repository"});
    if (is_new) {
        write_fixture(broker, options);
    }
    send(broker, {"settings",
                  {{"schedule", "@every 10s"}, {"retention.keep_last", options.backups}},
                  "PUT"});
    if (options.serve) {
        std::cout << "http://127.0.0.1:" << broker.management_port() << "/\n" << std::flush;
        std::this_thread::sleep_for(std::chrono::seconds(options.seconds));
    }
    const bool kept = options.serve || measure(broker, options);
    send(broker, {"settings", {{"schedule", nullptr}}, "PUT"});
    broker.stop();
    return kept;
}

}  // namespace

int command(int argc, char** argv) {
    Options options;
    CLI::App app("Measures the views of the management page");
    app.add_option("--fixture", options.fixture, "keeps the node and its backups for later runs");
    app.add_option("--backups", options.backups)->capture_default_str();
    app.add_option("--queues", options.queues)->capture_default_str();
    app.add_option("--messages", options.messages, "in each queue")->capture_default_str();
    app.add_option("--size", options.size, "of a body, in bytes")->capture_default_str();
    app.add_option("--commands", options.command_seconds,
                   "also time each command, for so many seconds at most");
    app.add_option("--seconds", options.seconds)->capture_default_str();
    app.add_flag("--serve", options.serve, "only run the node, for a browser");
    CLI11_PARSE(app, argc, argv);
    return run(options) ? 0 : 1;
}

}  // namespace page_bench
