// The messages that are read from a backup's files are those that RabbitMQ serves when it boots the
// same backup. HOT_BACKUP_SEED selects other traffic.
#include "sidecar/contents/backup_directory.hpp"
#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/period_oracle.hpp"
#include "tests/transfer/planted_faults.hpp"
#include "tests/transfer/random_traffic.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdlib>
#include <future>
#include <set>

namespace differential_cases {

using namespace harness;
using namespace std::chrono_literals;
using nlohmann::json;
using namespace transfer_tests;

namespace {

constexpr std::uint64_t page_size = 100;
constexpr int most_backups = 6;

using QueueListings = std::map<std::string, QueueListing>;
using harness::seed;

// So that logs roll over, and snapshots and compactions happen, within seconds.
BrokerOptions small_files() {
    return {
        .configuration = harness::wal_size_setting(1'000'000) + "raft.segment_max_entries = 128\n",
        .application_settings = {
            {"rabbit",
             {"{msg_store_file_size_limit, 100000}", "{queue_index_max_journal_entries, 100}",
              "{quorum_snapshot_interval, 64}", "{quorum_min_checkpoint_interval, 16}"}}}};
}

void set_frequent_snapshots(const Broker& broker, bool frequent) {
    broker.eval(frequent
                    ? "persistent_term:put(quorum_queue_checkpoint_config, {200, 64, 666667}),"
                      "persistent_term:put(quorum_queue_snapshot_config, {200, 100000})."
                    : "persistent_term:put(quorum_queue_checkpoint_config, {600000, 4096, 666667}),"
                      "persistent_term:put(quorum_queue_snapshot_config, {600000, 100000}).");
}

void run_steps(RandomTraffic& traffic, int steps) {
    for (int step = 0; step < steps; ++step) {
        traffic.step();
    }
}

// Without transient messages, which the booted broker would discard.
CliResult back_up_under_traffic(const Broker& broker, RandomTraffic& traffic) {
    auto created = std::async(std::launch::async, [&] {
        return create_backup(broker, broker.repository(), {"--no-transient"});
    });
    for (int step = 0; step < 500 && created.wait_for(2ms) != std::future_status::ready; ++step) {
        traffic.step();
    }
    return created.get();
}

QueueListings read_queues(const Broker& broker, const std::string& backup,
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

    QueueListings queues;
    std::set<std::string> ended;
    std::set<std::string> declined;
    for (const auto& page : served.lines) {
        if (page.at("message_type") != "page") {
            continue;
        }
        const std::string queue = page.at("queue");
        auto& messages = queues[queue];
        std::ranges::transform(page.at("messages"), std::back_inserter(messages), listed_message);
        if (page.at("next").is_null()) {
            ended.insert(queue);
        }
        if (!boot && page.value("booted", false)) {
            declined.insert(queue + ": " + page.value("boot_reason", ""));
        }
    }
    REQUIRE(ended.size() == traffic.upper_bounds().size());
    CHECK(declined == std::set<std::string>{});
    return queues;
}

struct ComparedBackup {
    std::string id;
    QueueListings from_files;
    QueueListings from_boot;
};

std::ptrdiff_t count_in_state(const QueueListing& messages, const std::string& state) {
    return std::ranges::count(messages, state, &ListedMessage::state);
}

ComparedBackup compare_backup(const Broker& broker, const CliResult& created,
                              const RandomTraffic& traffic) {
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    const std::string id = created.line("summary").at("backup");
    ComparedBackup backup{id, read_queues(broker, id, traffic, false),
                          read_queues(broker, id, traffic, true)};
    std::ptrdiff_t held = 0;
    std::set<char> types_with_messages;
    for (const auto& [queue, messages] : backup.from_files) {
        INFO("queue " << queue);
        CHECK(first_difference(messages, backup.from_boot.at(queue)) == "");
        held += count_in_state(messages, "unacknowledged");
        if (!messages.empty()) {
            types_with_messages.insert(queue.front());
        }
    }
    CHECK(held > 0);
    CHECK(types_with_messages == std::set{'c', 'q', 's'});
    return backup;
}

// A boot does not serve them, but it counts them.
void compare_dead_letters(const Broker& broker, const ComparedBackup& backup) {
    const TempDir scratch;
    const auto booted = run_cli({"messages", backup.id, "--queue", "//q.stuck", "--boot",
                                 "--repository", broker.repository(), "--scratch", scratch.path()},
                                {}, 10min);
    const auto waiting = count_in_state(backup.from_files.at("q.stuck"), "dead_letter");
    INFO(waiting << " in the files\n" << booted.error_output);
    // From 4.3 on a purge may just have taken them all.
    CHECK(booted.exit_code == (waiting > 0 ? 1 : 0));
    const auto counted = "dead letters (" + std::to_string(waiting) + ")";
    CHECK((booted.error_output.find(counted) != std::string::npos) == (waiting > 0));
}

// Removes from `faults` those that would have failed the comparison of this backup.
void remove_detected(PlantedFaults& faults, const Broker& broker, const ComparedBackup& backup) {
    using namespace hot_backup;
    const auto repository = Repository::open(posix_file_system(), broker.repository());
    BackupDirectory directory(repository, backup.id, [](std::uint64_t) {});
    RaSystem logs(directory, broker.node());
    for (const auto& [queue, served] : backup.from_boot) {
        if (queue.front() != 'q') {
            continue;
        }
        INFO("queue " << queue);
        FaultyReader reader(logs.open("/", queue).value());
        // Without a fault it is the product's reader.
        REQUIRE((reader.read(fifo::apply_entry) == backup.from_files.at(queue)));
        std::erase_if(faults, [&, &from_boot = served](const auto& fault) {
            const auto messages = reader.read(fault.second);
            return !messages || !first_difference(*messages, from_boot).empty();
        });
    }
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

// The user that reads a sandbox is created on one node and logs in on another.
void check_login_on_lagging_node(const Cluster& cluster) {
    const bool second_leads =
        cluster.at(1)
            .eval(
                "ra_leaderboard:lookup_leader(rabbitmq_metadata) =:= {rabbitmq_metadata, node()}.")
            .is_atom("true");
    const Broker& follower = cluster.at(second_leads ? 2 : 1);
    auto first = attach(cluster.at(0));
    auto lagging = attach(follower);
    // Mnesia has no such process, and commits on all nodes at once.
    follower.eval(
        "[begin sys:suspend(Store), timer:apply_after(2000, sys, resume, [Store]) end"
        " || Store <- [whereis(rabbitmq_metadata)], is_pid(Store)], ok.");
    const auto login = hot_backup::admit({{first, 0, {}}, {lagging, 0, {}}}, "/");
    CHECK_NOTHROW(AmqpClient(follower.amqp_port(), "/", login.user, login.password));
}

void skip_before_3_10() {
    skip_without_quorum_reader();
}

}  // namespace

TEST_CASE("the files of a busy node's backups give the messages that a boot serves") {
    skip_before_3_10();
    INFO("HOT_BACKUP_SEED=" << seed());
    const Broker broker(small_files());
    RandomTraffic traffic(broker, {broker.amqp_port()}, seed());
    auto undetected = planted_faults();
    // Whether a fault shows in a backup depends on timing, so the traffic goes on until each has.
    for (int round = 0; round < 2 || (round < most_backups && !undetected.empty()); ++round) {
        INFO("backup " << round + 1);
        // The second backup has snapshots to decode, the others have long logs to replay.
        set_frequent_snapshots(broker, round == 1);
        run_steps(traffic, 500);
        traffic.settle();
        const auto backup = compare_backup(broker, back_up_under_traffic(broker, traffic), traffic);
        remove_detected(undetected, broker, backup);
        if (round == 0) {
            compare_dead_letters(broker, backup);
        }
    }
    for (const auto& [name, fault] : undetected) {
        FAIL_CHECK("the comparison does not detect a model that " << name);
    }
    // Backups in quick succession share most of their files.
    for (int round = 0; round < 4; ++round) {
        run_steps(traffic, 30);
        REQUIRE(create_backup(broker, broker.repository(), {"--no-transient"}).exit_code == 0);
    }
    check_period_reader(broker.repository());
}

TEST_CASE("the files of a cluster's backup give the messages that a boot serves", "[cluster]") {
    skip_before_3_10();
    INFO("HOT_BACKUP_SEED=" << seed());
    Cluster cluster(3, small_files());
    check_login_on_lagging_node(cluster);
    std::vector<std::uint16_t> ports;
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        set_frequent_snapshots(cluster.at(number), true);
        ports.push_back(cluster.at(number).amqp_port());
    }
    const auto& first = cluster.at(0);
    RandomTraffic traffic(first, ports, seed());
    run_steps(traffic, 250);
    change_leaders(first);
    run_steps(traffic, 100);
    const auto parent = create_backup(first, first.repository(), {"--cluster", "--no-transient"});
    INFO(parent.line("error"));
    REQUIRE(parent.exit_code == 0);
    run_steps(traffic, 50);
    traffic.settle();
    wait_until_logs_rest(first);
    const auto created = create_backup(first, first.repository(), {"--cluster", "--no-transient"});
    cluster.kill9();
    compare_backup(first, created, traffic);
    check_period_reader(first.repository());
}

}  // namespace differential_cases
