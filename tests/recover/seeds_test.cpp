// What RabbitMQ seeded at its first boot takes the backup's state, by RabbitMQ's own export.
#include "tests/harness/administration.hpp"
#include "tests/recover/operator.hpp"

namespace seeds_cases {

using namespace harness;
using namespace recover_tests;
using Catch::Contains;

namespace {

bool can_log_in(const Broker& node, const std::string& user, const std::string& password) {
    return node
        .call("rabbit_access_control", "check_user_pass_login",
              {erlang::binary(user), erlang::binary(password)})
        .element(0)
        ->is_atom("ok");
}

void change_password(const Broker& node, const std::string& user, const std::string& password) {
    node.call("rabbit_auth_backend_internal", "change_password",
              {erlang::binary(user), erlang::binary(password), erlang::binary("test")});
}

// What it leaves is its export and one backup.
struct LostBroker {
    LostBroker(const BrokerOptions& options, const std::function<void(const Broker&)>& configure) {
        const Broker node(options);
        configure(node);
        definitions = export_of(node);
        type(node, "create -r " + copies);
    }

    TempDir files;
    std::string copies = files / "copies";
    nlohmann::json definitions;
};

}  // namespace

TEST_CASE("a guest and a default vhost that production had deleted do not come back") {
    const LostBroker lost({}, [](const Broker& node) {
        add_user(node, "admin", "secret");
        add_vhost(node, "shop");
        AmqpClient(node.amqp_port(), "shop")
            .declare_queue("orders", {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
        node.eval(R"(
            ok = rabbit_auth_backend_internal:set_tags(<<"admin">>, [administrator], <<"test">>),
            ok = rabbit_auth_backend_internal:delete_user(<<"guest">>, <<"test">>),
            ok = rabbit_vhost:delete(<<"/">>, <<"test">>).)");
    });
    const Broker node;
    const auto restore = "restore latest --everything -r " + lost.copies;
    CHECK_THAT(type(node, restore + " --dry-run"), Contains("user guest is deleted"));
    CHECK(can_log_in(node, "guest", "guest"));

    type(node, restore);
    auto expected = lost.definitions;
    for (const auto* name : {"name", "original_cluster_name"}) {
        if (expected.contains(name)) {
            expected[name] = export_of(node).at(name);
        }
    }
    check_same_export(expected, node);
    CHECK(can_log_in(node, "admin", "secret"));
    CHECK_FALSE(can_log_in(node, "guest", "guest"));
}

TEST_CASE("the default user gets its later password, unless a platform has generated another") {
    const auto with_password = [](const std::string& password) {
        return BrokerOptions{.configuration =
                                 "default_user = ops\ndefault_pass = " + password + '\n'};
    };
    const LostBroker lost(with_password("first"),
                          [](const Broker& node) { change_password(node, "ops", "later"); });
    const auto recover = "recover " + lost.copies + " --rehearse";

    const Broker provisioned(with_password("first"));
    type(provisioned, recover);
    CHECK(can_log_in(provisioned, "ops", "later"));

    const Broker generated(with_password("generated"));
    CHECK_THAT(type(generated, recover), Contains("user ops keeps its own password"));
    CHECK(can_log_in(generated, "ops", "generated"));
}

TEST_CASE("a plain restore changes nothing that was seeded in a broker that has queues") {
    const LostBroker lost({}, [](const Broker& node) {
        publish_all(node, "orders", {"order"});
        change_password(node, "guest", "changed");
    });
    const Broker node;
    publish_all(node, "own", {"message"});
    type(node, "restore latest --everything -r " + lost.copies);
    CHECK(can_log_in(node, "guest", "guest"));

    CHECK_THAT(type(node, "recover " + lost.copies + " --yes"), Contains("had no schedule"));
    CHECK(can_log_in(node, "guest", "changed"));
    CHECK(depth_of(node, "orders") == 1);
}

}  // namespace seeds_cases
