#include "tests/standby/support.hpp"

#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <sstream>

namespace standby_test {

using namespace harness;
using namespace std::chrono_literals;
using nlohmann::json;

void skip_without_standby() {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 10, 0}) {
        skip("a standby needs RabbitMQ 3.10 or later");
    }
}

std::vector<std::string> standby_arguments(const Broker& standby,
                                           std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "standby");
    arguments.insert(arguments.end(),
                     {"--into", standby.node(), "--cookie-file", standby.cookie_file(), "--json"});
    return arguments;
}

CliResult run_standby(const Broker& standby, std::vector<std::string> arguments) {
    return run_cli(standby_arguments(standby, std::move(arguments)), standby.client_options(),
                   10min);
}

json expect_standby(const Broker& standby, std::vector<std::string> arguments) {
    const auto result = run_standby(standby, std::move(arguments));
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    auto summary = result.line("summary");
    summary["round"] = result.line("round");
    return summary;
}

std::string standby_error(const Broker& standby, std::vector<std::string> arguments,
                          int exit_code) {
    const auto result = run_standby(standby, std::move(arguments));
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == exit_code);
    const auto error = result.line("error");
    return error.at("message").get<std::string>() + " " + error.at("hint").get<std::string>();
}

json back_up(const Broker& primary, const std::vector<std::string>& arguments) {
    const auto created = create_backup(primary, primary.repository(), arguments);
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    return created.line("summary");
}

Following::Following(const Broker& standby, const std::filesystem::path& repository,
                     std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--repository", repository});
    process_ = std::make_unique<Process>(
        cli_path(), standby_arguments(standby, std::move(arguments)), standby.client_options());
}

std::vector<json> Following::rounds() const {
    std::vector<json> found;
    std::istringstream lines(process_->output());
    for (std::string line; std::getline(lines, line);) {
        // The last line may be incomplete.
        auto message = json::parse(line, nullptr, false);
        if (message.is_object() && message.at("message_type") == "round") {
            found.push_back(std::move(message));
        }
    }
    return found;
}

json Following::await(const std::string& backup) {
    std::optional<json> found;
    const auto is_applied = [&] {
        for (auto& round : rounds()) {
            if (!found && round.at("backup") == backup) {
                found = std::move(round);
            }
        }
        return found || !process_->running();
    };
    try {
        wait_for("the follower to apply " + backup, 5min, is_applied);
    } catch (const hot_backup::Error& error) {
        UNSCOPED_INFO(error.what());
    }
    INFO(process_->output() << process_->error_output());
    REQUIRE(found);
    return *found;
}

void declare(AmqpClient& client, const std::string& queue, const std::string& type,
             AmqpTable arguments) {
    arguments.push_back({"x-queue-type", {type}});
    client.declare_queue(queue, {.arguments = std::move(arguments)});
}

void publish_numbers(AmqpClient& client, const std::string& queue, int first, int last) {
    for (const auto& body : numbers(first, last)) {
        client.publish("", queue, body);
    }
}

Bodies numbers(int first, int last) {
    Bodies bodies;
    for (int number = first; number <= last; ++number) {
        bodies.push_back(std::to_string(number));
    }
    return bodies;
}

Bodies drain(const Broker& broker, const std::string& queue) {
    wait_for("the return of held messages", 2min, [&] {
        return broker
            .eval(
                "{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"/\">>, queue, <<\"" + queue +
                    "\">>)), case amqqueue:get_pid(Q) of"
                    "    Pid when is_pid(Pid) -> rabbit_amqqueue:info(Q, [messages_unacknowledged])"
                    "                                =:= [{messages_unacknowledged, 0}];"
                    "    Server -> element(2, ra:consistent_query("
                    "                  Server, {rabbit_fifo, query_messages_checked_out, []}, "
                    "60000)) =:= 0 "
                    "end.",
                2min)
            .is_atom("true");
    });
    AmqpClient client(broker.amqp_port());
    Bodies bodies;
    while (auto body = client.get(queue)) {
        bodies.push_back(std::move(*body));
    }
    return bodies;
}

}  // namespace standby_test
