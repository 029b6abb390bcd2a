// What `rabbitmqctl hot_backup_status` prints, without the cost of starting rabbitmqctl.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/harness/wait.hpp"

#include <string>

namespace schedule_tests {

// Runs the command's own module in the node.
inline std::string status_text(const harness::Broker& broker) {
    const auto text = broker.eval(
        "Command = 'Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupStatusCommand',"
        " Options = #{node => node(), timeout => infinity},"
        " {answer, _} = Answer = Command:run([], Options),"
        " {ok, <<Text/binary>>} = Command:output(Answer, Options), Text.",
        harness::default_deadline);
    return text.as<erlang::Binary>()->bytes;
}

}  // namespace schedule_tests
