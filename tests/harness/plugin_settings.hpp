// The plugin's settings in a running broker, without a start of rabbitmqctl.
#pragma once

#include "tests/harness/administration.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/wait.hpp"

namespace harness {

inline void set_hot_backup(const Broker& broker, const std::string& name,
                           const std::string& value) {
    broker.eval("{ok, _} = rabbit_hot_backup:change_settings(#{<<\"" + name + "\">> => <<\"" +
                    value + "\">>}, #{user => <<\"guest\">>}), ok.",
                std::chrono::minutes(2));
    await_metadata_replication(broker);
}

// Waits until the status of the node's message log matches an Erlang pattern.
inline void await_log(const Broker& broker, const std::string& log, const std::string& pattern) {
    const auto test =
        "case rabbit_hot_backup_" + log + ":status() of " + pattern + " -> true; _ -> false end.";
    wait_for("the " + log + " to have the status " + pattern,
             [&] { return broker.eval(test).is_atom("true"); });
}

inline void await_message_log(const Broker& broker, const std::string& pattern) {
    await_log(broker, "message_log", pattern);
}

inline void await_undo_log(const Broker& broker, const std::string& pattern) {
    await_log(broker, "undo_log", pattern);
}

}  // namespace harness
