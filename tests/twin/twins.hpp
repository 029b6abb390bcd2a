// The comparison of two brokers: one after the README's setup, and one that never had the plugin.
// Each difference beyond the bounds in docs/reference/production.md is a failed assertion.
#pragma once

#include "tests/twin/script.hpp"
#include "tests/twin/site.hpp"

#include <chrono>

namespace twin {

// The manual's time for the logs to release their messages. Only a [timed] case can demand it.
inline constexpr std::chrono::seconds release_time{2};

class Twins {
public:
    // Skips the case on a release without the undo log.
    static Twins start();

    void start_second_nodes();
    // Plays each act on both, and compares them at once, and when idle for at most `patience`.
    void compare(const Script& script, std::chrono::seconds patience = std::chrono::seconds(30));
    // After a backup, and without queues.
    void compare_disk_use();

private:
    Twins();
    void compare_state() const;
    void compare_idle_footprint(Node node, std::chrono::seconds patience) const;

    Site plain_{false};
    Site protected_{true};
    std::int64_t memory_limit_ = 0;
};

}  // namespace twin
