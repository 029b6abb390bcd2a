// The plugin's terms as JSON.
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/base/json.hpp"

namespace hot_backup {

// Atoms and binaries become strings. Throws Error for a term that JSON cannot express.
Json json_of_term(const erlang::Term& term);

}  // namespace hot_backup
