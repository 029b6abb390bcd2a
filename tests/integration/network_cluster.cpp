#include "tests/integration/network_cluster.hpp"

#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <ctime>
#include <iomanip>
#include <iostream>
#include <sstream>

namespace integration {

using namespace harness;
using namespace std::chrono_literals;

namespace {

BrokerOptions with_partitions(BrokerOptions options) {
    // Not what RabbitMQ makes of a partition is tested.
    options.configuration = "cluster_partition_handling = ignore\n";
    // A node that does not answer is given up after some three to five seconds, not after a minute.
    options.erlang_arguments = "-kernel net_ticktime 4";
    return options;
}

erlang::Term cluster_probe(const Broker& broker, const std::string& function,
                           std::vector<erlang::Term> arguments = {}) {
    if (broker.call("code", "is_loaded", {erlang::atom("cluster_probe")}).is_atom("false")) {
        load_module(broker, source_path("tests/integration/cluster_probe.erl"));
    }
    return broker.call("cluster_probe", function, std::move(arguments));
}

// Before the test asks it in the middle of something.
void load_probe(const Broker& broker) {
    cluster_probe(broker, "go_on");
}

bool halts(const Broker& broker) {
    return cluster_probe(broker, "is_reached").is_atom("true");
}

std::string running(const Broker& broker) {
    return erlang::to_string(cluster_probe(broker, "what_runs"), 4000);
}

// The log's time is local, and has a fraction of a second.
hot_backup::Timestamp time_of(const std::string& log_line) {
    std::istringstream text(log_line);
    std::tm local{};
    local.tm_isdst = -1;
    double fraction = 0;
    text >> std::get_time(&local, "%Y-%m-%d %H:%M:%S") >> fraction;
    INFO(log_line);
    REQUIRE(text.good());
    return std::chrono::sys_seconds(std::chrono::seconds(std::mktime(&local))) +
           std::chrono::round<Duration>(std::chrono::duration<double>(fraction));
}

// A node logs each pause when it has ended.
std::vector<Wait> logged_pauses(const Broker& broker) {
    const std::string words = "paused for ";
    std::vector<Wait> pauses;
    std::istringstream log(broker.log());
    for (std::string line; std::getline(log, line);) {
        if (const auto at = line.find(words); at != std::string::npos) {
            const std::chrono::milliseconds length(std::stoi(line.substr(at + words.size())));
            pauses.push_back({time_of(line), length});
        }
    }
    return pauses;
}

}  // namespace

std::ostream& operator<<(std::ostream& out, const Moment& moment) {
    return out << (moment.role == Role::coordinator ? "coordinator" : "participant") << " at "
               << moment.step;
}

std::vector<Moment> sample_of_moments(std::span<const Moment> all) {
    return sample_of(all, 3);
}

std::vector<std::size_t> all_nodes() {
    std::vector<std::size_t> numbers;
    for (std::size_t number = 0; number < NetworkCluster::nodes; ++number) {
        numbers.push_back(number);
    }
    return numbers;
}

std::vector<std::size_t> others(std::size_t node) {
    auto numbers = all_nodes();
    std::erase(numbers, node);
    return numbers;
}

NetworkCluster::NetworkCluster(BrokerOptions options, std::size_t spare)
    : options_(with_partitions(std::move(options))),
      network_(nodes + spare),
      cluster_(nodes, network_, options_) {
    watch_stalls();
}

void NetworkCluster::watch_stalls() {
    for (const auto number : all_nodes()) {
        stalls_.watch(cluster_.at(number));
    }
}

void NetworkCluster::restart_application(std::size_t node) {
    const Broker& broker = cluster_.at(node);
    try {
        broker.eval("rabbit:stop().", 1min);
        std::vector<erlang::Term> names;
        for (const auto other : others(node)) {
            names.push_back(erlang::atom(cluster_.at(other).node()));
        }
        cluster_probe(broker, "meet_again", {erlang::list(std::move(names))});
        broker.eval("rabbit:start().", 2min);
    } catch (const hot_backup::Error&) {
        UNSCOPED_INFO(broker.end_of_log());
        throw;
    }
    wait_until_whole();
}

void NetworkCluster::wait_until_whole() {
    cluster_.wait_until_whole();
    watch_stalls();
    for (const auto number : all_nodes()) {
        const Broker& broker = cluster_.at(number);
        wait_for("the plugin of " + broker.node(), 60s, [&] {
            return broker.eval("is_pid(whereis(rabbit_hot_backup_part)).").is_atom("true");
        });
    }
}

void NetworkCluster::wait_until_idle(const std::vector<std::size_t>& numbers) {
    for (const auto number : numbers) {
        const Broker& broker = cluster_.at(number);
        INFO(broker.node());
        std::string left;
        try {
            wait_for("the end of all that runs", 20s,
                     [&] { return (left = running(broker)) == "[]"; });
        } catch (const hot_backup::Error&) {
            // What is left says more.
        }
        CHECK(left == "[]");
        // The plugin keeps one for the next backup.
        CHECK(broker.port_programs().size() <= 1);
    }
}

void NetworkCluster::check_next_backup() {
    const TempDir files;
    const Broker& coordinator = cluster_.at(0);
    const CliResult created =
        run_cli(create_arguments(coordinator, files / "repository"), coordinator.client_options());
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    CHECK(created.line("summary").at("parts").size() == nodes);
    CHECK(check_listed_is_whole(files / "repository") == 1);
}

void NetworkCluster::check_logged_pauses() {
    std::size_t count = 0;
    for (const auto number : all_nodes()) {
        const Broker& broker = cluster_.at(number);
        std::vector<Wait> pauses = logged_pauses(broker);
        std::erase_if(pauses, [&](const Wait& pause) { return excused_.contains(pause.end); });
        count += pauses.size();
        INFO(broker.node());
        stalls_.check("logged pauses", broker.node(), WaitKind::pause, pauses);
    }
    CHECK(count > 0);
}

void NetworkCluster::excuse_logged_pauses(std::size_t node) {
    for (const Wait& pause : logged_pauses(cluster_.at(node))) {
        excused_.insert(pause.end);
    }
}

HaltedBackup::HaltedBackup(NetworkCluster& cluster, std::size_t coordinator, const Moment& moment,
                           const std::vector<std::string>& arguments)
    : cluster_(cluster),
      coordinator_(coordinator),
      victim_(moment.role == Role::coordinator ? coordinator
                                               : (coordinator + 1) % NetworkCluster::nodes),
      create_([&]() -> Process {
          for (const auto number : all_nodes()) {
              const Broker& broker = cluster.cluster().at(number);
              pauses_.emplace_back(broker);
              load_probe(broker);
          }
          cluster_probe(victim_broker(), "break_at", {erlang::atom(moment.step)});
          const Broker& conducting = cluster.cluster().at(coordinator);
          auto all = create_arguments(conducting, repository());
          all.insert(all.end(), arguments.begin(), arguments.end());
          return Process(cli_path(), all, conducting.client_options());
      }()) {
    std::cout << "halted: " << moment << '\n';
    wait_for("the moment", 60s, [&] { return halts(victim_broker()) || !create_.running(); });
    INFO(create_.output() << create_.error_output());
    REQUIRE(create_.running());
}

void HaltedBackup::go_on() {
    cluster_probe(victim_broker(), "go_on");
}

bool HaltedBackup::finish(std::chrono::seconds patience) {
    const Result& created = create_.wait(patience);
    INFO(created.output << created.error_output);
    if (created.exit_code != 0) {
        check_one_error(created, created.exit_code);
    }
    const bool is_there = finish_without_create();
    // Who publishes and is lost at once cannot say so any more.
    if (created.exit_code == 0) {
        CHECK(is_there);
    }
    return is_there;
}

bool HaltedBackup::finish_without_create() {
    return std::filesystem::exists(repository()) && check_listed_is_whole(repository()) > 0;
}

void HaltedBackup::check_pauses(const std::vector<std::size_t>& numbers) {
    for (const auto number : numbers) {
        pauses_.at(number).check(cluster_.stalls());
    }
}

}  // namespace integration
