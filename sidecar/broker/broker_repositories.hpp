// A broker's repositories: those of its nodes, and the destinations of its copies. Each is reached
// through a node that uses it, with that node's key and credentials.
#pragma once

#include "sidecar/broker/node_access.hpp"
#include "sidecar/broker/peer_command.hpp"
#include "sidecar/broker/plugin_call.hpp"

#include <set>

namespace hot_backup {

// What the worker's request `inspect` finds.
struct RepositoryFacts {
    std::string id;
    std::set<std::string> backups;      // those that were asked for, and that it has
    std::set<std::string> keys;         // the names in its ring; empty if it is not encrypted
    std::set<std::string> keys_in_use;  // those with which it is opened
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RepositoryFacts, id, backups, keys, keys_in_use)

struct BrokerRepository {
    std::string node;
    std::string location;  // empty if the node did not answer
    bool is_copy = false;
    RepositoryFacts facts = {};
    std::optional<Error> error = {};  // why there are no facts

    // "/var/backups/rabbitmq on rabbit@a"; of object storage, only the location.
    std::string describe() const;
};

class BrokerRepositories {
public:
    // Nothing if the node or its plugin does not run here, or this user may not connect to it.
    static std::optional<BrokerRepositories> of_local_node(const NodeCredentials& credentials,
                                                           const std::string& node);

    std::vector<std::string> members() const;
    // The local node's repository or destination, if it is at this location. It has no facts.
    std::optional<BrokerRepository> find_local(const std::string& location) const;
    // Each once, with the local node's first and the copies last. One that has yet to be
    // initialized is left out.
    std::vector<BrokerRepository> survey(const std::set<std::string>& backups = {}) const;

    PeerResult run(const BrokerRepository& repository, const PeerCommand& command) const;
    // Returns the granted answer. Throws the plugin's error.
    Json ask_member(const std::string& member, const char* request, RequestFields fields = {},
                    std::chrono::seconds timeout = std::chrono::minutes(2)) const;
    // Later requests complete even after a signal.
    void ignore_interrupts() { entry_.interrupt = {}; }

private:
    BrokerRepositories(erlang::NodeOptions entry, std::string local_node)
        : entry_(std::move(entry)), local_node_(std::move(local_node)) {}

    std::vector<BrokerRepository> locations_of(const std::string& member) const;
    bool inspect(BrokerRepository& repository, const std::set<std::string>& backups) const;

    erlang::NodeOptions entry_;
    std::string local_node_;
};

// Throws the first error of a survey. `consequence`, such as "Nothing was changed", ends the hint.
void require_all_reached(const std::vector<BrokerRepository>& repositories,
                         const std::string& consequence);

}  // namespace hot_backup
