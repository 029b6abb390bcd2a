// A broker on which scripts give repeatable results, with the plugin and program of any build.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/harness/wait.hpp"

namespace compatibility {

// A zone in which it is about 12:05 now, so that no schedule is due and no day ends in the test.
inline std::string zone_at_noon() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const auto minutes = now / std::chrono::minutes(1) % 1440 - 725;
    return std::string(minutes < 0 ? "TEST-" : "TEST") + std::to_string(std::abs(minutes) / 60) +
           ':' + std::to_string(std::abs(minutes) % 60);
}

inline void use_build(harness::BrokerOptions& options, const std::string& build) {
    options.engine = build + "/sidecar/rabbitmq-hot-backup";
    options.environment["RABBITMQ_PLUGINS_DIR"] =
        build + "/plugins:" + (harness::rabbitmq_home() / "plugins").string();
}

inline void await_jobs(harness::Broker& node) {
    // The schedule starts the verification that follows a backup.
    constexpr auto is_idle =
        "[] =:= rabbit_hot_backup_jobs:running() andalso "
        "is_map(rabbit_hot_backup_schedule:status()) andalso [] =:= "
        "rabbit_hot_backup_jobs:running().";
    harness::wait_for("the end of all jobs",
                      [&] { return !node.running() || node.eval(is_idle).is_atom("true"); });
}

}  // namespace compatibility
