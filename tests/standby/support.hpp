// What the tests of the standby share.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/cli.hpp"

#include <memory>

namespace standby_test {

using Bodies = std::vector<std::string>;

// Skips the case where the release under test cannot be a standby.
void skip_without_standby();

// `standby ARGUMENTS... --into NODE --json`.
std::vector<std::string> standby_arguments(const harness::Broker& standby,
                                           std::vector<std::string> arguments);
harness::CliResult run_standby(const harness::Broker& standby, std::vector<std::string> arguments);
// The same; it must exit with status 0. Returns the summary, with the key "round" if there was one.
nlohmann::json expect_standby(const harness::Broker& standby, std::vector<std::string> arguments);
// It must fail so. Returns the message and the hint.
std::string standby_error(const harness::Broker& standby, std::vector<std::string> arguments,
                          int exit_code);

// Backs up into the broker's own repository, and returns the summary.
nlohmann::json back_up(const harness::Broker& primary,
                       const std::vector<std::string>& arguments = {});

// A follower that keeps running.
class Following {
public:
    Following(const harness::Broker& standby, const std::filesystem::path& repository,
              std::vector<std::string> arguments = {});

    // Its "round" lines so far.
    std::vector<nlohmann::json> rounds() const;
    // Returns the first round that has applied this backup.
    nlohmann::json await(const std::string& backup);
    harness::Process& process() noexcept { return *process_; }

private:
    std::unique_ptr<harness::Process> process_;
};

void declare(harness::AmqpClient& client, const std::string& queue, const std::string& type,
             harness::AmqpTable arguments = {});
// Publishes the numbers from `first` to `last` as bodies.
void publish_numbers(harness::AmqpClient& client, const std::string& queue, int first, int last);
Bodies numbers(int first, int last);
// Consumes all messages of a classic or quorum queue, once no other consumer holds any.
Bodies drain(const harness::Broker& broker, const std::string& queue);

}  // namespace standby_test
