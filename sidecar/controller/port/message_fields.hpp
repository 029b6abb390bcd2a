// Message fields: the maps in the controller's messages, as JSON. docs/internals/protocol.md, "The
// controller".
#pragma once

#include "sidecar/broker/term_json.hpp"
#include "sidecar/controller/round_result.hpp"

namespace hot_backup::controller {

// Keys become atoms, and strings binaries, except the values that the plugin has as atoms.
erlang::Term term_of_json(const Json& json);

StepError error_in(const Json& fields);
Json fields_of(const StepError& error);
Failures failures_in(const Json& list);
Json fields_of(const Failures& failures);

}  // namespace hot_backup::controller
