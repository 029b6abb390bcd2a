// Definition history: decides which differences between successive backups are definition events.
#pragma once

#include "sidecar/undo/plan/definition_event.hpp"

namespace hot_backup {

// The definitions of one backup.
struct DefinitionState {
    std::size_t backup = 0;  // in the chain
    Timestamp time = {};
    DefinitionSet definitions = {};
    SkippedRecords skipped = {};
};

// Goes one step back in time: `events` are those after `later`, and get those before it appended.
// An addition is taken out again if it only replaces what this step shows to have been deleted with
// a queue, an exchange or a vhost.
void add_earlier_events(std::vector<DefinitionEvent>& events, const DefinitionState& earlier,
                        const DefinitionState& later);

// The uninterpretable records that only one of the two has. Each may hide an event.
SkippedRecords uncompared_records(const DefinitionState& earlier, const DefinitionState& later);

}  // namespace hot_backup
