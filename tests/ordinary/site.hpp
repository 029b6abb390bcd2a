// The ordinary broker: one node or three, protected by the README's commands and by nothing else,
// with the traffic of typical applications in two vhosts. The traffic runs on its own thread.
//
// The site knows no accidents. A suite causes them through Application::lose_messages() or
// lose_queue(), recovers as the manual says, and then requires an empty audit.
#pragma once

#include "tests/ordinary/application.hpp"
#include "tests/ordinary/dice.hpp"
#include "tests/ordinary/nodes.hpp"
#include "tests/ordinary/services.hpp"

#include <atomic>
#include <ctime>
#include <future>
#include <list>

namespace ordinary {

std::vector<Profile> profiles_of_a_vhost();

// What happens to a healthy broker.
enum class Routine {
    backup,  // a scheduled round, with its retention and copies
    surge,   // enough traffic for a Raft snapshot, and for a new segment of a classic queue
    rollover,
    leader_change,  // nothing happens on a single node
    restart,        // a clean one, of one node
};

struct SiteOptions {
    std::size_t nodes = 1;
    Copies copies = Copies::in_directory;
    Schedule schedule = Schedule::continuous;
    // Between two messages of each queue. An idle classic queue would hibernate after a second.
    std::chrono::milliseconds publishing_interval{400};
};

class Site {
public:
    explicit Site(const SiteOptions& options);
    Site(const Site&) = delete;
    Site& operator=(const Site&) = delete;
    ~Site() { is_closing_ = true; }

    Dice& dice() { return dice_; }
    History& history() { return history_; }
    Nodes& nodes() { return nodes_; }
    Services& services() { return services_; }
    std::time_t started_at() const { return started_at_; }
    // A random node that is running.
    harness::Broker& any_node();

    std::vector<Application*> applications();
    Application& deploy(Profile profile);
    // Ends its clients, and leaves its queue.
    void retire(const Application& application);

    void perform(Routine step);
    // The halves of a restart. In between, only the clients of quorum queues are connected.
    enum class Ending { clean_stop, power_cut };
    void take_down(harness::Broker& node, Ending ending);
    void bring_up(harness::Broker& node);
    // One node after the other.
    void restart_all();
    // Lets backlogs come and go before, between and after these steps.
    void live_through(const std::vector<Routine>& steps);
    // Gives the application a random pace, and perhaps a backlog.
    void vary(Application& application);
    // Empties all queues, and returns the discrepancies of all ledgers.
    std::string audit();

private:
    void run_traffic(std::chrono::milliseconds interval);
    void rethrow_traffic_failure() const;
    void vary_some();
    void surge_one(bool is_quorum);
    void restart(harness::Broker& node);

    std::time_t started_at_ = std::time(nullptr);
    Dice dice_;
    History history_;
    Nodes nodes_;
    Services services_;
    std::mutex list_mutex_;  // for changes to the list, and for reads on the traffic's thread
    std::list<Application> applications_;
    std::atomic<bool> is_closing_ = false;
    std::shared_future<void> traffic_;  // last, because its destructor waits for the thread
};

// The site that a suite's cases share: three nodes with HOT_BACKUP_TEST_CLUSTER, otherwise one.
// With HOT_BACKUP_TEST_BUCKET it has an encrypted bucket, and with HOT_BACKUP_TEST_HOURLY that
// schedule. Skips the case before RabbitMQ 3.13.
Site& shared_site();

// The tags of a case that the suites with `WITHOUT other_turn` run in one turn of `period`.
const char* in_turn(std::size_t index, std::size_t period);

}  // namespace ordinary
