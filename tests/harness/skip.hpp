// Skipped test cases. A case that cannot run here says why, and tests/summary.sh counts it.
#pragma once

#include "tests/harness/rabbitmq.hpp"

#include <string>

namespace harness {

// Ends the current case, which then counts as skipped unless an assertion has failed. Call it on
// the thread of the case, and not within an assertion.
[[noreturn]] void skip(const std::string& reason);

// For a part of a case that not every broker or user can run. Returns `is_possible`; if that is
// false, the summary lists the part as skipped. Call it on the thread of the case.
[[nodiscard]] bool can_check(const std::string& part, bool is_possible, const std::string& reason);

[[nodiscard]] inline bool can_check_from(const hot_backup::RabbitmqVersion& oldest,
                                         const std::string& part) {
    return can_check(part, tested_version() >= oldest, "it needs a later RabbitMQ");
}

[[nodiscard]] inline bool can_check_streams() {
    return can_check("streams", has_streams(), "RabbitMQ has streams from 3.9 on");
}

[[nodiscard]] inline bool can_check_quorum_reader() {
    return can_check("reading quorum queues", has_quorum_reader(),
                     "quorum queues are read from their files from RabbitMQ 3.10 on");
}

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
