// A durable binding whose exchange is gone, on a real broker: up to RabbitMQ 3.12 it keeps a whole
// virtual host from starting again, and a restored node does not have it.
#include "sidecar/definitions/stray_bindings.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/skip.hpp"
#include "tests/integration/support.hpp"
#include "tests/tools/image.hpp"

#include <catch2/catch.hpp>

#include <string>

namespace stray_binding_cases {

using namespace harness;
namespace fs = std::filesystem;

namespace {

bool stops_here() {
    const auto version = tested_version();
    return hot_backup::stops_at_stray_bindings(std::to_string(version.major) + "." +
                                               std::to_string(version.minor) + "." +
                                               std::to_string(version.patch));
}

const std::string lose_exchange =
    "X = rabbit_misc:r(<<\"/\">>, exchange, <<\"lost\">>), "
    "mnesia:dirty_delete(rabbit_durable_exchange, X), mnesia:dirty_delete(rabbit_exchange, X).";

// How many durable bindings to that exchange there are.
std::uint64_t strays(const Broker& broker) {
    return *broker
                .eval(
                    "length([B || {route, B, _} <- ets:tab2list(rabbit_durable_route), "
                    "element(2, B) =:= rabbit_misc:r(<<\"/\">>, exchange, <<\"lost\">>)]).")
                .as_unsigned();
}

bool serves(const Broker& broker) {
    return broker.eval("rabbit_vhost_sup_sup:is_vhost_alive(<<\"/\">>).").is_atom("true");
}

std::size_t drain(const Broker& broker) {
    AmqpClient client(broker.amqp_port());
    client.publish("kept", "", "routed");
    std::size_t count = 0;
    while (client.get("orders")) {
        ++count;
    }
    return count;
}

}  // namespace

TEST_CASE("a binding whose exchange is gone keeps no restored virtual host down") {
    if (!stops_here()) {
        skip("a stray binding does not stop a virtual host of this RabbitMQ");
    }
    Broker broker;
    {
        AmqpClient client(broker.amqp_port());
        client.declare_queue("orders");
        for (const char* const exchange : {"lost", "kept"}) {
            client.declare_exchange(exchange, "fanout");
            client.bind_queue("orders", exchange, "");
        }
        client.publish("", "orders", "before");
        broker.eval(lose_exchange);
        client.publish("", "orders", "after");
    }
    const TempDir files;
    const auto repository = files / "repository";
    const auto created = create_backup(broker, repository);
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    const std::string binding = "binding of queue \"orders\" to exchange \"lost\"";
    const auto warnings = created.line("summary").at("warnings");
    REQUIRE(warnings.size() == 1);
    CHECK_THAT(std::string(warnings[0]), Catch::Contains(binding));

    {
        // Its files as they are. Or the repair is needed no more.
        const tools::Image image = tools::copy_image(broker, files / "image");
        const Broker unrepaired({.hot_backup = false, .data = image.base, .node = image.node});
        CHECK_FALSE(serves(unrepaired));
    }

    const auto shown = run_cli({"show", "latest", "--repository", repository, "--json"});
    const auto left_out = shown.line("summary").at("left_out");
    REQUIRE(left_out.size() == 1);
    CHECK(left_out[0].at("source") == "lost");
    CHECK_THAT(run_cli({"show", "latest", "--repository", repository}).output,
               Catch::Contains("not restored  " + binding));

    fs::create_directory(files / "nodes");
    const auto restored = run_cli({"restore", "latest", "--repository", repository, "--json",
                                   "--target-dir", files / "nodes" / broker.node()});
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    CHECK(restored.line("summary").at("left_out") == left_out);
    {
        const Broker booted({.hot_backup = false, .data = files / "nodes", .node = broker.node()});
        CHECK(serves(booted));
        CHECK(strays(booted) == 0);
        CHECK(drain(booted) == 3);
    }

    const auto drill =
        run_cli({"verify", "latest", "--boot", "--repository", repository, "--json"});
    INFO(drill.output << drill.error_output);
    CHECK(drill.exit_code == 0);
    CHECK_THAT(drill.line("note").dump(), Catch::Contains("lost"));

    // What `create` advises for the running node.
    CHECK(strays(broker) == 1);
    {
        AmqpClient client(broker.amqp_port());
        client.declare_exchange("lost", "fanout");
        client.delete_exchange("lost");
    }
    CHECK(strays(broker) == 0);
}

}  // namespace stray_binding_cases
