// A broker after a plain `setup`, with plain clients, and the faults that a test can inflict on it.
#pragma once

#include "tests/harness/cluster.hpp"
#include "tests/ordinary/machine_faults.hpp"
#include "tests/ordinary/plain_client.hpp"
#include "tests/schedule/other_disk.hpp"

#include <future>
#include <list>
#include <random>

namespace ordinary {

// A stopped member needs a cluster.
enum class Fault {
    stopped_member,
    clock_step,
    near_watermark,
    slow_storage,
    memory_alarm,
    disk_alarm
};

class TroubledSite {
public:
    explicit TroubledSite(std::size_t nodes);
    TroubledSite(const TroubledSite&) = delete;
    TroubledSite& operator=(const TroubledSite&) = delete;
    ~TroubledSite();

    std::size_t size() const { return cluster_.size(); }
    harness::Broker& any_node(std::mt19937& random);  // that is running
    std::list<PlainClient>& clients() { return clients_; }
    std::filesystem::path copy() const { return offsite_.path / "copies"; }
    // The one that setup has printed.
    const std::string& recovery_command() const { return recovery_command_; }
    // Runs the program on the node's machine, with that machine's clock.
    harness::Result run(const harness::Broker& node, const std::string& arguments) const;

    // Returns what it has done. The same fault must not be inflicted twice before heal().
    std::string inflict(Fault fault, std::mt19937& random);
    // Ends all faults, but the clock stays as it is.
    void heal();
    // No copy ends from now on.
    void stall_storage();
    // The backups that have ended on this node, in any way.
    static std::uint64_t rounds_of(const harness::Broker& node);
    // After the schedule has been changed to a rare one.
    void await_idle_schedule();
    void lose_machines();

private:
    harness::BrokerOptions node_options() const;
    void run_traffic();
    void stop_traffic();
    std::string stop_member(harness::Broker& node, bool is_power_cut);
    std::string step_clock(std::mt19937& random);
    std::string limit_memory(harness::Broker& node, std::int64_t headroom);

    schedule_tests::OtherDisk offsite_;
    harness::TempDir files_;
    std::shared_ptr<MachineFaults> machine_;
    harness::Cluster cluster_;
    std::list<PlainClient> clients_;
    std::string recovery_command_;
    std::vector<harness::Broker*> limited_;  // in memory or disk space
    harness::Broker* stopped_ = nullptr;
    std::atomic<bool> is_closing_ = false;
    std::future<void> traffic_;  // last, because its destructor waits for the thread
};

}  // namespace ordinary
