// What the tests of `undo` share: default clients, and the command on the site.
#pragma once

#include "tests/harness/live_queues.hpp"
#include "tests/replay/logged_queue.hpp"

#include <catch2/catch.hpp>

namespace replay_tests {

inline harness::CliResult undo(Texts arguments) {
    arguments.insert(arguments.begin(),
                     {"undo", "--node", site().front().node(), "--scratch", site().directory()});
    return site().attempt(arguments);
}

// Returns the number of messages that it has delivered.
inline std::size_t undo_expecting(int status, const Texts& arguments) {
    const auto result = undo(arguments);
    CAPTURE(arguments, result.output, result.error_output);
    REQUIRE(result.exit_code == status);
    const auto summary = result.line("summary");
    REQUIRE(summary.at("complete") == (status == 0));
    return summary.at("messages");
}

inline Texts drain(const std::string& queue, const std::string& vhost = "/") {
    AmqpClient client(site().front().amqp_port(), vhost);
    Texts bodies;
    while (auto body = client.get(queue)) {
        bodies.push_back(std::move(*body));
    }
    return bodies;
}

}  // namespace replay_tests
