// A production site: three nodes on hosts of their own, with a schedule, retention and off-site
// copies in their configuration files, and a shell for the operator on each.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/tools/document.hpp"

#include <nlohmann/json.hpp>

#include <array>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace gameday {

// The manual's rabbit@a, rabbit@b and rabbit@c. The recipes lose rabbit@c, so that one is made the
// most important: it founds the cluster, leads the queues, and coordinates the schedule because
// its real name sorts first.
enum Node : std::size_t { node_c, node_b, node_a };
using Nodes = std::vector<Node>;
inline const Nodes all_nodes{node_c, node_b, node_a};

enum class Storage { per_node, per_node_encrypted, shared_bucket };
// Whether a lost machine rejects connections, or lets them time out.
enum class LostMachines { reject, time_out };
enum class Location { repository, copies };

// Of every wait and command. Backups run at the lowest priority, and the machine may be busy.
constexpr std::chrono::minutes time_limit{8};
// So few that only retention's safeguards keep a backup from before a disaster.
constexpr int kept_backups = 2;

using Commands = std::vector<std::string>;

class Site {
public:
    Site(Storage storage, LostMachines lost_machines);

    harness::Broker& at(Node node) { return *nodes_.at(node); }
    // In the order of their real names.
    Nodes running();
    bool shares_repository() const { return bucket_.has_value(); }
    // Where a node's backups outlive its machine.
    Location safe_location() const { return bucket_ ? Location::repository : Location::copies; }
    std::string copies(Node node) const;
    // To append to a command. Empty for the node's own repository.
    std::string repository_option(Node node, Location location) const;

    // For the manual's off-site copies and their key. /mnt/a becomes the copy of `first`.
    tools::Names offsite_names(Node first) const;

    // The blocks of commands below a heading of restore.md, for the machine of `node`. `names`
    // are replaced before those of the nodes.
    std::vector<Commands> recipe(const std::string& heading, Node node, tools::Names names = {});
    // `systemctl start` returns at once; see await().
    harness::Result attempt(Node node, const std::string& command);
    // The command must succeed.
    void run(Node node, const std::string& command);
    void run_all(Node node, const Commands& commands);
    // The lines of one type that `rabbitmq-hot-backup ARGUMENTS --json` prints. It must succeed.
    std::vector<nlohmann::json> query(Node node, const std::string& arguments,
                                      const std::string& type = "summary");

    // Until these nodes have booted, and each sees exactly these as running.
    void await(const Nodes& nodes);
    // Kills the node and erases its data.
    void lose_disk(Node node);
    // Also erases its repository, unless that is the bucket.
    void lose_machine(Node node);
    // Separates the node from the other two. All still reach the bucket.
    void isolate(Node node);
    void reconnect() { network_.repair(); }

private:
    LostMachines lost_machines_;
    harness::TempDir offsite_;
    harness::Network network_{all_nodes.size() + 1};
    std::optional<harness::S3Server> bucket_;
    std::array<std::optional<harness::Broker>, 3> nodes_;
};

// Adds a line to the transcript on standard output.
void narrate(const std::string& text);

}  // namespace gameday
