// A broker on which scripts give repeatable results, with the plugin and program of any build.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/harness/wait.hpp"

namespace compatibility {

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
