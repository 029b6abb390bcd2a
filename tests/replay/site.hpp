// Site: the brokers that all cases of a suite share. One node, or three with
// HOT_BACKUP_TEST_CLUSTER=1. They log the queues "log.*" into one encrypted repository.
#pragma once

#include "tests/harness/cli.hpp"
#include "tests/replay/ledger.hpp"

#include <deque>

namespace replay_tests {

constexpr std::chrono::minutes patience{3};

class Site {
public:
    Site();

    std::deque<harness::Broker>& nodes() noexcept { return nodes_; }
    // Clients connect to this node, which has the plugins of all protocols.
    harness::Broker& front() { return nodes_.front(); }
    std::uint16_t mqtt_port() const noexcept { return mqtt_.number(); }
    std::uint16_t stomp_port() const noexcept { return stomp_.number(); }
    const std::filesystem::path& directory() const noexcept { return directory_.path(); }

    // Runs the program with --json and the key; by default on the site's repository.
    harness::CliResult attempt(Texts arguments);
    // The same, and it must succeed.
    harness::CliResult run(const Texts& arguments);
    // Backs up the running nodes, and returns the ID.
    std::string back_up(Texts options = {});
    void set(const std::string& setting, const std::string& value);
    // Waits until the log's status matches an Erlang pattern on every node.
    void await_status(const std::string& pattern);
    void await_idle_schedule();

    void start_stopped_nodes();
    // Fills the write-ahead log of each running node, until RabbitMQ has deleted it.
    void roll_over();
    // Waits until the spools have the current write-ahead logs. They are so small that one could
    // otherwise come and go between two of the plugin's polls.
    void await_links();

private:
    void await_cluster();
    std::vector<std::filesystem::path> write_ahead_logs();

    harness::TempDir directory_;
    harness::Port mqtt_;
    harness::Port stomp_;
    std::deque<harness::Broker> nodes_;
};

// Skips the case if the broker has no message log.
Site& site();

// How often a fault is repeated.
int rounds();

// The tags of a case that one node always runs, and three nodes in one turn of five. Each file
// needs a case in every turn, because a suite fails if it finds none.
const char* on_cluster_in_turn(std::size_t index);

}  // namespace replay_tests
