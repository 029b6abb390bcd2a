// The messages that are read from a backup's files are those that RabbitMQ serves when it boots the
// same backup. HOT_BACKUP_SEED selects other traffic.
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/random_traffic.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdlib>
#include <future>
#include <set>

namespace differential_cases {

using namespace harness;
using namespace std::chrono_literals;
using nlohmann::json;
using transfer_tests::RandomTraffic;

namespace {

constexpr std::uint64_t page_size = 100;

using QueueMessages = std::map<std::string, std::vector<json>>;

std::uint32_t seed() {
    const char* text = std::getenv("HOT_BACKUP_SEED");
    return text == nullptr ? 1 : static_cast<std::uint32_t>(std::stoul(text));
}

// So that logs roll over, and snapshots and compactions happen, within seconds.
BrokerOptions small_files() {
    return {.configuration = "raft.wal_max_size_bytes = 1000000\nraft.segment_max_entries = 128\n",
            .application_settings = {
                {"rabbit",
                 {"{msg_store_file_size_limit, 100000}", "{queue_index_max_journal_entries, 100}",
                  "{quorum_snapshot_interval, 64}", "{quorum_min_checkpoint_interval, 16}"}}}};
}

void snapshot_often(const Broker& broker) {
    broker.eval(
        "persistent_term:put(quorum_queue_checkpoint_config, {200, 64, 666667}),"
        "persistent_term:put(quorum_queue_snapshot_config, {200, 100000}).");
}

void run_steps(RandomTraffic& traffic, int steps) {
    for (int step = 0; step < steps; ++step) {
        traffic.step();
    }
}

QueueMessages read_queues(const Broker& broker, const std::string& backup,
                          const RandomTraffic& traffic, bool boot) {
    const TempDir scratch;
    ProcessOptions options;
    for (const auto& [queue, most] : traffic.upper_bounds()) {
        for (std::uint64_t from = 1; from <= most + 1; from += page_size) {
            options.input +=
                json{{"queue", "//" + queue}, {"from", from}, {"count", page_size}}.dump() + '\n';
        }
    }
    std::vector<std::string> arguments{"messages",  backup,         "--serve",
                                       "--json",    "--repository", broker.repository(),
                                       "--scratch", scratch.path()};
    if (boot) {
        arguments.emplace_back("--boot");
    }
    const auto served = run_cli(arguments, options, 10min);
    INFO("boot: " << boot << '\n' << served.error_output << served.line("error"));
    REQUIRE(served.exit_code == 0);
    REQUIRE(served.line("refusal").is_null());

    QueueMessages queues;
    std::set<std::string> ended;
    std::set<std::string> declined;
    for (const auto& page : served.lines) {
        if (page.at("message_type") != "page") {
            continue;
        }
        const std::string queue = page.at("queue");
        auto& messages = queues[queue];
        messages.insert(messages.end(), page.at("messages").begin(), page.at("messages").end());
        if (page.at("next").is_null()) {
            ended.insert(queue);
        }
        if (!boot && page.value("booted", false)) {
            declined.insert(queue);
        }
    }
    REQUIRE(ended.size() == traffic.upper_bounds().size());
    CHECK(declined == std::set<std::string>{});
    return queues;
}

// Without what only one way of reading knows.
std::string comparable(json message) {
    for (const char* key : {"number", "state", "stored"}) {
        message.erase(key);
    }
    return message.dump();
}

// A boot serves no dead letters, and puts held and delayed messages where it returns them.
void compare_queue(const std::vector<json>& from_files, const std::vector<json>& from_boot) {
    std::vector<std::string> ready;
    std::multiset<std::string> returned;
    for (const auto& message : from_files) {
        if (!message.contains("state")) {
            ready.push_back(comparable(message));
        } else if (message.at("state") != "dead_letter") {
            returned.insert(comparable(message));
        }
    }
    std::vector<std::string> served;
    for (const auto& message : from_boot) {
        auto text = comparable(message);
        if (const auto found = returned.find(text); found != returned.end()) {
            returned.erase(found);
        } else {
            served.push_back(std::move(text));
        }
    }
    const auto [in_files, in_boot] = std::ranges::mismatch(ready, served);
    INFO("of " << ready.size() << " ready in the files and " << served.size() << " in the boot, "
               << in_files - ready.begin() << " are equal");
    const auto first_other_in_files = in_files == ready.end() ? "" : *in_files;
    const auto first_other_in_boot = in_boot == served.end() ? "" : *in_boot;
    CHECK(first_other_in_files == first_other_in_boot);
    const auto held_but_not_served = returned.empty() ? "" : *returned.begin();
    CHECK(held_but_not_served == "");
}

void compare_backup(const Broker& broker, const CliResult& created, const RandomTraffic& traffic) {
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    const std::string backup = created.line("summary").at("backup");
    const auto from_files = read_queues(broker, backup, traffic, false);
    const auto from_boot = read_queues(broker, backup, traffic, true);
    std::ptrdiff_t held = 0;
    std::set<char> types_with_messages;
    for (const auto& [queue, messages] : from_files) {
        INFO("queue " << queue);
        compare_queue(messages, from_boot.at(queue));
        held += std::ranges::count_if(messages, [](const json& message) {
            return message.value("state", "") == "unacknowledged";
        });
        if (!messages.empty()) {
            types_with_messages.insert(queue.front());
        }
    }
    CHECK(held > 0);
    CHECK(types_with_messages == std::set{'c', 'q', 's'});
}

// Every quorum queue gets another leader.
void change_leaders(const Broker& broker) {
    const std::string each_queue =
        " || Q <- rabbit_amqqueue:list_by_type(quorum), {Name, _} <- [amqqueue:get_pid(Q)],"
        "    {ok, Members, Leader} <- [ra:members({Name, node()}, 60000)]";
    broker.eval("persistent_term:put(old_leaders, [Leader" + each_queue + "]).", 2min);
    wait_for("new leaders", 2min, [&] {
        return broker
            .eval("[] =:= [catch ra:transfer_leadership(Leader, hd(Members -- [Leader]))" +
                      each_queue + ", lists:member(Leader, persistent_term:get(old_leaders))].",
                  2min)
            .is_atom("true");
    });
}

// While members differ, either of two logs may win the election in a boot.
void wait_until_logs_rest(const Broker& broker) {
    std::string last;
    auto since = std::chrono::steady_clock::now();
    wait_for("the Raft logs to rest", 2min, [&] {
        const auto applied = erlang::to_string(
            broker.eval("[element(2, ra:local_query({Name, Node}, {erlang, is_tuple, []}, 60000))"
                        " || Q <- lists:sort(rabbit_amqqueue:list_by_type(quorum)),"
                        "    {Name, _} <- [amqqueue:get_pid(Q)], Node <- [node() | nodes()]].",
                        2min),
            100'000);
        const auto now = std::chrono::steady_clock::now();
        if (std::exchange(last, applied) != applied) {
            since = now;
        }
        return now - since > RandomTraffic::longest_ttl + 500ms;
    });
}

void skip_before_3_10() {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 10, 0}) {
        skip("quorum queues are read from their files from RabbitMQ 3.10 on");
    }
}

}  // namespace

TEST_CASE("the files of a busy node's backups give the messages that a boot serves") {
    skip_before_3_10();
    INFO("HOT_BACKUP_SEED=" << seed());
    const Broker broker(small_files());
    snapshot_often(broker);
    RandomTraffic traffic({broker.amqp_port()}, seed());
    std::vector<CliResult> backups;
    for (int round = 0; round < 2; ++round) {
        run_steps(traffic, 500);
        traffic.settle();
        auto created = std::async(std::launch::async,
                                  [&] { return create_backup(broker, broker.repository()); });
        for (int step = 0; step < 500 && created.wait_for(2ms) != std::future_status::ready;
             ++step) {
            traffic.step();
        }
        backups.push_back(created.get());
    }
    for (const auto& created : backups) {
        compare_backup(broker, created, traffic);
    }
}

TEST_CASE("the files of a cluster's backup give the messages that a boot serves") {
    skip_before_3_10();
    INFO("HOT_BACKUP_SEED=" << seed());
    Cluster cluster(3, small_files());
    std::vector<std::uint16_t> ports;
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        snapshot_often(cluster.at(number));
        ports.push_back(cluster.at(number).amqp_port());
    }
    const auto& first = cluster.at(0);
    RandomTraffic traffic(ports, seed());
    run_steps(traffic, 250);
    change_leaders(first);
    run_steps(traffic, 150);
    traffic.settle();
    wait_until_logs_rest(first);
    const auto created = create_backup(first, first.repository(), {"--cluster"});
    cluster.kill9();
    compare_backup(first, created, traffic);
}

}  // namespace differential_cases
