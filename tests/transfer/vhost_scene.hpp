// A vhost of the source broker with a repository of its own, for tests that run `restore`.
#pragma once

#include "tests/harness/administration.hpp"
#include "tests/harness/cli.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

namespace transfer_tests {

struct VhostScene {
    harness::Broker& broker = source_broker();
    const std::string vhost = "scene";
    harness::TempDir directory;
    std::string into = broker.node();

    VhostScene() { recreate_vhost(); }

    harness::AmqpClient client() const { return harness::AmqpClient(broker.amqp_port(), vhost); }

    void delete_vhost() const {
        broker.eval(R"(catch rabbit_vhost:delete(<<"scene">>, <<>>), ok.)");
    }

    void recreate_vhost() const {
        delete_vhost();
        harness::add_vhost(broker, vhost);
    }

    void publish(const std::string& exchange, const std::string& key,
                 const harness::PublishOptions& options = {}) const {
        auto publisher = client();
        wait_for_confirms(publisher, publisher.send(exchange, key, key, options));
    }

    void back_up() const {
        REQUIRE(harness::create_backup(broker, directory / "repository").exit_code == 0);
    }

    // Returns all output.
    std::string restore(std::vector<std::string> words = {}, int status = 0) const {
        words.insert(words.begin(),
                     {"restore", "latest", "--repository", directory / "repository", "--into", into,
                      "--scratch", directory.path(), "--vhost", vhost});
        const auto result = harness::run_cli(words, {broker.client_environment()});
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == status);
        return result.output + result.error_output;
    }
};

}  // namespace transfer_tests
