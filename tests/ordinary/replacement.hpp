// The new broker of the manual's recipe "Everything is lost". It is emptied after each restore.
#pragma once

#include "tests/ordinary/holdings.hpp"

namespace ordinary {

enum class Recipe { of_manual, of_setup };

class Replacement {
public:
    // All nodes of the site must be running.
    Replacement(Site& site, Recipe recipe);

    // Restores this copy, and checks that it has each `expected` message once, if that is still
    // `unprocessed`. Returns how many those are. If the recipe selects the same backups as from an
    // earlier copy, they are only verified.
    std::size_t check_recovery(const std::string& copy, const Holdings& expected,
                               const Holdings& unprocessed);
    std::size_t restores() const { return restored_.size(); }

private:
    struct Selection {
        std::string latest;
        std::map<std::string, std::string> of_missing_nodes;  // the last backup with each one

        auto operator<=>(const Selection&) const = default;
    };

    const Holdings& recover_from(const std::string& copy);
    std::string recipe(const std::string& copy) const;
    Selection select(const std::string& copy) const;
    void restore(const std::string& copy, const Selection& selection);
    Holdings consume_all() const;

    Site& site_;
    Recipe recipe_;
    harness::Broker broker_{{.plugins = {"rabbitmq_shovel"}}};
    std::map<std::string, std::vector<std::string>> classic_queues_;  // by node
    std::map<Selection, Holdings> restored_;
};

}  // namespace ordinary
