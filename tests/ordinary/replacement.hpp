// The new broker of the manual's recipe "Everything is lost". It is emptied after each restore.
#pragma once

#include "tests/ordinary/site.hpp"

namespace ordinary {

using Holdings = std::map<std::string, Fingerprints>;  // by VHOST/QUEUE

class Replacement {
public:
    // All nodes of the site must be running.
    explicit Replacement(Site& site);

    // What the recipe restores from this copy. If it selects the same backups as from an earlier
    // one, they are only verified.
    const Holdings& recover_from(const std::string& copy);
    std::size_t restores() const { return restored_.size(); }

private:
    struct Selection {
        std::string latest;
        std::map<std::string, std::string> of_missing_nodes;  // the last backup with each one

        auto operator<=>(const Selection&) const = default;
    };

    std::string recipe(const std::string& copy) const;
    Selection select(const std::string& copy) const;
    void restore(const std::string& copy, const Selection& selection);
    Holdings consume_all() const;

    Site& site_;
    harness::Broker broker_{{.plugins = {"rabbitmq_shovel"}}};
    std::map<std::string, std::vector<std::string>> classic_queues_;  // by node
    std::map<Selection, Holdings> restored_;
};

}  // namespace ordinary
