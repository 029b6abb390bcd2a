// The requests that a worker answers: docs/internals/protocol.md, "Workers".
#pragma once

#include "sidecar/cli/output/output.hpp"

#include <string_view>

namespace hot_backup {

// Returns the answer, or throws Error. `output` is for progress.
using RequestHandler = OrderedJson(const Json& request, Output& output);

// From the request table. Error usage: there is no such request.
RequestHandler& handler_of(std::string_view name);

// The handlers that have files of their own.
RequestHandler answer_pending_copies, answer_append_copies, answer_release_lease,
    answer_recovery_point, answer_finish_restore, answer_list, answer_inspect, answer_change_ring;

// Before a worker exits: releases the lock that its appends have kept.
void end_worker_lease();

}  // namespace hot_backup
