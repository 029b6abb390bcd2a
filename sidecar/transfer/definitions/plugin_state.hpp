// Plugin state: what RabbitMQ's bundled plugins keep besides definitions and queued messages, and
// a live restore therefore has to restore separately or name.
#pragma once

#include "sidecar/definitions/definition_set.hpp"
#include "sidecar/transfer/definitions/missing_definitions.hpp"

#include <set>
#include <string>
#include <vector>

namespace hot_backup {

struct StateNotice {
    std::string kind;  // docs/reference/json.md, `plugin_state`
    std::string vhost;
    std::string name;  // of the exchange, queue or parameter; empty: it is about the vhost
    bool restored = false;
    std::string text;  // a whole sentence
};

// Reports the plugin state that the declarations of `difference` do not restore. Unrequested
// parameters are reported only for `whole_vhosts`. All vhost names are those in the target.
std::vector<StateNotice> find_state_left_behind(const DefinitionDifference& difference,
                                                const DefinitionSet& backup,
                                                const DefinitionSet& target,
                                                const DefinitionWishes& wishes,
                                                const std::set<std::string>& whole_vhosts);

}  // namespace hot_backup
