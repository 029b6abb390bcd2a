#include "sidecar/broker/broker_repositories.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/broker/term_json.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void add_once(std::vector<BrokerRepository>& repositories, BrokerRepository added) {
    const auto same = std::ranges::find_if(repositories, [&](const BrokerRepository& known) {
        return !known.error && known.facts.id == added.facts.id &&
               is_same_location(known.location, added.location);
    });
    if (same == repositories.end()) {
        repositories.push_back(std::move(added));
    } else {
        same->facts.keys_in_use.merge(added.facts.keys_in_use);
    }
}

// Each member would wait for the same timeout.
bool is_store_that_failed(const std::vector<BrokerRepository>& known, const std::string& location) {
    return is_in_store(location) && std::ranges::any_of(known, [&](const BrokerRepository& one) {
               return one.error && one.location == location;
           });
}

}  // namespace

std::string BrokerRepository::describe() const {
    if (location.empty()) {
        return "the repositories of " + node;
    }
    return is_in_store(location) ? location : location + " on " + node;
}

std::optional<BrokerRepositories> BrokerRepositories::of_local_node(
    const NodeCredentials& credentials, const std::string& node) try {
    auto access = local_node_access(credentials, node);
    if (!access) {
        return std::nullopt;
    }
    // The short timeout is for finding a node, and this one exists.
    access->timeout = erlang::NodeOptions().timeout;
    erlang::NodeConnection connection(*access);
    if (!call_plugin(connection, "is_running", {}, access->timeout).is_atom("true")) {
        return std::nullopt;
    }
    return BrokerRepositories(*access, connection.node());
} catch (const Error&) {
    throw_if_interrupted();
    return std::nullopt;
}

Json BrokerRepositories::ask_member(const std::string& member, const char* request,
                                    RequestFields fields, std::chrono::seconds timeout) const {
    // A connection that is kept would time out during long local work.
    erlang::NodeConnection connection(entry_);
    return json_of_term(
        granted(call_plugin_on(connection, member, request, std::move(fields), timeout)));
}

std::vector<std::string> BrokerRepositories::members() const {
    std::vector<std::string> names = ask_member(local_node_, "members_of_cluster");
    std::ranges::stable_partition(names, [&](const auto& name) { return name == local_node_; });
    return names;
}

std::vector<BrokerRepository> BrokerRepositories::locations_of(const std::string& member) const {
    const auto locations = ask_member(member, "locations");
    std::vector<BrokerRepository> found{{.node = member, .location = locations.at("repository")}};
    if (const std::string destination = locations.at("copy_to"); !destination.empty()) {
        found.push_back({.node = member, .location = destination, .is_copy = true});
    }
    return found;
}

std::optional<BrokerRepository> BrokerRepositories::find_local(const std::string& location) const {
    for (const auto& own : locations_of(local_node_)) {
        std::error_code error;
        if (is_same_location(own.location, location) ||
            std::filesystem::equivalent(own.location, location, error)) {
            return own;
        }
    }
    return std::nullopt;
}

// Returns false if it has yet to be initialized.
bool BrokerRepositories::inspect(BrokerRepository& repository,
                                 const std::set<std::string>& backups) const try {
    const auto facts = ask_member(repository.node, "inspect",
                                  {{"location", erlang::binary(repository.location)},
                                   {"backups", binaries({backups.begin(), backups.end()})}});
    if (facts.empty()) {
        return false;
    }
    repository.facts = facts;
    return true;
} catch (const Error& error) {
    throw_if_interrupted();
    repository.error = error;
    return true;
}

std::vector<BrokerRepository> BrokerRepositories::survey(
    const std::set<std::string>& backups) const {
    std::vector<BrokerRepository> all;
    for (const auto& member : members()) {
        try {
            for (auto& one : locations_of(member)) {
                if (!is_store_that_failed(all, one.location) && inspect(one, backups)) {
                    add_once(all, std::move(one));
                }
            }
        } catch (const Error& error) {
            throw_if_interrupted();
            all.push_back({.node = member, .location = {}, .error = error});
        }
    }
    std::ranges::stable_partition(all, [](const BrokerRepository& one) { return !one.is_copy; });
    return all;
}

PeerResult BrokerRepositories::run(const BrokerRepository& repository,
                                   const PeerCommand& command) const try {
    ClusterPart place;
    place.node = repository.node;
    place.repository = repository.facts.id;
    place.path = repository.location;
    return run_on_peer(entry_, place, command);
} catch (const Error& error) {
    throw_if_interrupted();
    return {.error = error};
}

void require_all_reached(const std::vector<BrokerRepository>& repositories,
                         const std::string& consequence) {
    for (const auto& repository : repositories) {
        if (repository.error) {
            throw Error(ErrorCode::failed,
                        "cannot open " + repository.describe() + ": " + repository.error->what(),
                        "Repeat the command when that is available. " + consequence + '.');
        }
    }
}

}  // namespace hot_backup
