// Links: shovels and federation upstreams, which consume from a broker once they are declared.
#pragma once

#include "sidecar/transfer/definitions/plugin_state.hpp"

namespace hot_backup {

bool is_link(const DefinitionKey& key);

// Why the broker has refused a definition, unless that quotes the URI of a link.
std::string without_credentials(const DefinitionKey& key, const std::string& refusal);

// Names the links that the declarations of `difference` start. The texts have no credentials.
std::vector<StateNotice> find_starting_links(const DefinitionDifference& difference,
                                             const DefinitionSet& target);

}  // namespace hot_backup
