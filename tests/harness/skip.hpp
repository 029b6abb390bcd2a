// Skipped test cases. A case that cannot run here says why, and tests/summary.sh counts it.
#pragma once

#include "tests/harness/rabbitmq.hpp"

#include <string>

namespace harness {

// Ends the current case, which then counts as skipped unless an assertion has failed. Call it on
// the thread of the case, and not within an assertion.
[[noreturn]] void skip(const std::string& reason);

inline void skip_without_quorum_reader() {
    if (!has_quorum_reader()) {
        skip("quorum queues are read from their files from RabbitMQ 3.10 on");
    }
}

inline void skip_without_undo_log() {
    if (!has_undo_log()) {
        skip("the undo log needs RabbitMQ 3.13 or later");
    }
}

inline void skip_without_store(const std::string& store) {
    if (!has_metadata_store(store)) {
        skip("this RabbitMQ has no metadata store " + store);
    }
}

}  // namespace harness
