// Shared by the tests of what classic queues keep in memory: flush_test.cpp, transient_test.cpp.
#pragma once

#include "sidecar/contents/recorded_counts.hpp"
#include "sidecar/repository/open.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/patch.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

namespace queue_memory {

using namespace harness;
using namespace std::chrono_literals;
using Bodies = std::vector<std::string>;

inline Broker& counting_broker() {
    static Broker broker({.configuration = "collect_statistics = coarse\n"});
    return broker;
}

// Evaluates `expression` with the queue's record in Q and its process in P.
inline erlang::Term with_queue(const Broker& broker, const std::string& queue,
                               const std::string& expression) {
    return broker.eval("{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\"" +
                       queue + "\">>)), P = amqqueue:get_pid(Q), " + expression + ".");
}

// Of a classic queue, with the unacknowledged ones.
inline void await_messages(const Broker& broker, const std::string& queue, std::size_t count) {
    wait_for(std::to_string(count) + " messages in " + queue, 60s, [&] {
        return with_queue(broker, queue, "[{_, N}] = rabbit_amqqueue:info(Q, [messages]), N")
                   .as_unsigned() == count;
    });
}

// Like steady traffic, this keeps the queue from hibernating, and so from flushing by itself.
inline void keep_awake(const Broker& broker, const std::string& queue) {
    with_queue(broker, queue,
               "spawn(fun Loop() -> catch rabbit_amqqueue:stat(Q), timer:sleep(50), "
               "is_process_alive(P) andalso Loop() end), ok");
}

// Every seventh is large enough for the shared store.
inline std::string body_of(std::size_t number) {
    return "m" + std::to_string(number) + std::string(number % 7 == 0 ? 5000 : 0, '.');
}

inline std::string without_padding(const std::string& body) {
    return body.substr(0, body.find('.')) + '/' + std::to_string(body.size());
}

inline Bodies drain(const Broker& broker, const std::string& queue) {
    AmqpClient client(broker.amqp_port());
    Bodies bodies;
    while (const auto body = client.get(queue)) {
        bodies.push_back(without_padding(*body));
    }
    return bodies;
}

// A repository, and queues on the shared broker that are deleted with it.
class Scene {
public:
    Scene() = default;
    Scene(const Scene&) = delete;
    Scene& operator=(const Scene&) = delete;
    ~Scene() {
        broker.eval(
            "[rabbit_amqqueue:delete(Q, false, false, <<\"test\">>) || Q <- "
            "rabbit_amqqueue:list()], ok.");
    }

    // With --json. `node` is the one that the command connects to.
    CliResult run(std::vector<std::string> arguments, int exit_code = 0,
                  const Broker& node = counting_broker()) const {
        arguments.insert(arguments.end(), {"--json", "--repository", files_ / "repository"});
        auto result = run_cli(arguments, node.client_options(), 5min);
        INFO(arguments.front() << ": " << result.output.substr(0, 3000) << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        return result;
    }

    nlohmann::json create(std::vector<std::string> options = {}) const {
        options.insert(options.begin(), {"create", "--node", broker.node()});
        return run(options).line("summary");
    }

    CliResult restore(std::vector<std::string> options, int exit_code = 0) const {
        options.insert(options.begin(), {"restore", "latest", "--into", broker.node()});
        return run(options, exit_code);
    }

    Bodies backed_up(const std::string& queue) const {
        Bodies bodies;
        for (const auto& line : run({"messages", "latest", "--queue", queue}).lines) {
            if (line.contains("body")) {
                bodies.push_back(without_padding(line.at("body")));
            }
        }
        return bodies;
    }

    nlohmann::json shown(const std::string& queue) const {
        return run({"show", "latest", "--list", "queues", "--filter", queue}).line("queue");
    }

    hot_backup::QueueStatistics recorded(const std::string& queue) const {
        const std::vector repositories{hot_backup::open_repository(files_ / "repository")};
        const auto backup = find_backup_set(repositories, repositories.front().list().back());
        return hot_backup::RecordedCounts(backup).of({"/", queue});
    }

    Broker& broker = counting_broker();

private:
    TempDir files_;
};

}  // namespace queue_memory
