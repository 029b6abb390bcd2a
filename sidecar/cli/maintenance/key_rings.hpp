// The key rings that a command changes: all those of the running broker, or that of one repository.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/maintenance/ring_change.hpp"

namespace hot_backup {

std::string listed_keys(const std::set<std::string>& names);

class KeyRings {
public:
    // Error failed: none is encrypted, or one cannot be opened. `output` must outlive it.
    KeyRings(const RepositoryArguments& repository, std::chrono::seconds retry_lock,
             Output& output);

    // The keys with which the nodes, or else this command, opened the rings before any change.
    std::set<std::string> keys_in_use() const;

    // These return the result in the first repository.
    ChangedRing add(const OpeningKey& key);
    ChangedRing remove(const std::string& name);
    ChangedRing rotate();
    // Throws unless replace() can give the nodes another key.
    void require_replaceable() const;
    // Adds the key, gives it to the nodes, and removes those that they have used. At every moment,
    // each node has a key that opens its repositories.
    ChangedRing replace(const Secret& key);

    // Prints the broker's repositories after a change, and adds them to the summary.
    void report(OrderedJson& summary) const;

private:
    ChangedRing apply(const char* action, const std::string& key, RingChange change);
    ChangedRing apply_on_node(const BrokerRepository& repository, const char* action,
                              const std::string& key, const RingChange& change) const;

    std::optional<BrokerRepositories> broker_;
    std::optional<Repository> single_;  // if there is no broker
    std::vector<BrokerRepository> repositories_;
    std::vector<ChangedRing> results_;  // of the last change, in the same order
    std::chrono::seconds retry_lock_;
    Output& output_;
};

}  // namespace hot_backup
