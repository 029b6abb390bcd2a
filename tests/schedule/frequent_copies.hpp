// A schedule that copies every second, which stands for one in ten.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

namespace schedule_tests {

// As `setup` does, it turns on the undo log where there is one.
inline std::string frequent() {
    return std::string("hot_backup.schedule = @every 1s\nhot_backup.max_pause = 10s\n") +
           (harness::has_undo_log() ? "hot_backup.undo_log = true\n" : "");
}

inline std::string frequent_to(const std::filesystem::path& copies) {
    return frequent() + "hot_backup.copy_to = " + copies.string() + '\n';
}

// Waits until the verdict states that the copy has all that was confirmed before the call.
inline void await_current_copy(const harness::Broker& node) {
    const auto called = hot_backup::now();
    wait_sparingly("a current copy", [&] {
        const auto verdict = page_of(node);
        UNSCOPED_INFO(verdict.at("last_copy") << verdict.at("problems"));
        return verdict.at("last_copy").is_object() && stated_time(verdict) > called;
    });
}

inline void publish_and_copy(const harness::Broker& node, const std::string& queue, int rounds) {
    harness::AmqpClient client(node.amqp_port());
    client.declare_queue(queue);
    for (int round = 0; round < rounds; ++round) {
        client.publish("", queue, std::string(5000, static_cast<char>('a' + round)));
        await_current_copy(node);
    }
}

inline void await_idle_copier(const harness::Broker& node) {
    harness::wait_for("the copier", [&] {
        return node.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false");
    });
}

}  // namespace schedule_tests
