// A cluster whose nodes talk over TLS: no message passes between them while they stand still, and
// their clocks have to prove that they stood still together.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <memory>

namespace cluster_tls_cases {

using namespace harness;
using namespace integration;
using namespace std::chrono_literals;
using nlohmann::json;

namespace {

// The certificate of all nodes, and the options that tell them of it.
std::filesystem::path make_certificate(const TempDir& files) {
    const Result made =
        run("openssl", {"req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj",
                        "/CN=localhost", "-keyout", files / "key.pem", "-out", files / "cert.pem"});
    INFO(made.error_output);
    REQUIRE(made.exit_code == 0);
    const auto file = [&](const std::string& name) {
        return "\"" + (files / name).string() + "\"";
    };
    write_file(files / "tls.conf", "[{server,[{certfile," + file("cert.pem") + "},{keyfile," +
                                       file("key.pem") + "}]},{client,[{verify,verify_none}]}].");
    return files / "tls.conf";
}

class TlsCluster {
public:
    explicit TlsCluster(std::size_t size) {
        const std::string tls =
            "-kernel inet_dist_use_interface {127,0,0,1} -proto_dist inet_tls "
            "-ssl_dist_optfile " +
            make_certificate(files_).string();
        BrokerOptions options;
        options.cookie = "TLSCLUSTER";
        options.await = false;
        options.environment = {{"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "-noinput " + tls},
                               {"RABBITMQ_CTL_ERL_ARGS", tls}};
        for (std::size_t node = 0; node < size; ++node) {
            nodes_.push_back(std::make_unique<Broker>(options));
        }
        for (const auto& node : nodes_) {
            await(*node);
            if (node != nodes_.front()) {
                join_first(*node);
            }
        }
    }

    const Broker& front() const { return *nodes_.front(); }
    // What its nodes have for -ssl_dist_optfile.
    std::string tls_file() const { return files_ / "tls.conf"; }
    const std::vector<std::unique_ptr<Broker>>& nodes() const { return nodes_; }

private:
    void join_first(const Broker& node) const {
        // From RabbitMQ 4.1, join_cluster stops and starts the application itself.
        const bool needs_stop = node.version() < hot_backup::RabbitmqVersion{4, 1, 0};
        if (needs_stop) {
            node.rabbitmqctl({"stop_app"});
        }
        node.rabbitmqctl({"join_cluster", front().node()});
        if (needs_stop) {
            node.rabbitmqctl({"start_app"});
        }
    }

    static void await(const Broker& node) {
        wait_for("the AMQP listener", 120s, [&] { return accepts_connections(node.amqp_port()); });
        Result last;
        const auto deadline = std::chrono::steady_clock::now() + 90s;
        do {
            last = node.tool("rabbitmqctl", {"await_startup"});
        } while (last.exit_code != 0 && std::chrono::steady_clock::now() < deadline);
        INFO(last.output << last.error_output << node.log());
        REQUIRE(last.exit_code == 0);
    }

    const TempDir files_;
    std::vector<std::unique_ptr<Broker>> nodes_;
};

}  // namespace

TEST_CASE("over TLS, too, the nodes of a cluster are backed up at one instant") {
    const TlsCluster cluster(3);
    // The node waits: over TLS each command takes two seconds of a processor.
    const auto state = cluster.front().rabbitmqctl({"eval", R"(
        {ok, Job} = rabbit_hot_backup:start_cluster_backup(#{}),
        (fun Await() ->
             case rabbit_hot_backup_cluster:status(Job) of
                 {ok, #{state := running}} -> timer:sleep(100), Await();
                 {ok, #{state := State}} -> State
             end
         end)().)"});
    INFO(cluster.front().log());
    REQUIRE(state.find("done") != std::string::npos);

    const auto ids = listed(cluster.front().repository());
    REQUIRE(ids.size() == 1);
    for (const auto& node : cluster.nodes()) {
        CHECK(listed(node->repository()) == ids);
        const CliResult verified =
            run_cli({"verify", ids.front(), "--repository", node->repository(), "--json"});
        INFO(verified.output << verified.error_output);
        CHECK(verified.exit_code == 0);
    }
    const json shown =
        run_cli({"show", ids.front(), "--repository", cluster.front().repository(), "--json"})
            .line("summary");
    CHECK(shown.at("parts").size() == 3);
    CHECK(shown.at("stop").at("proof") == "clocks");
    CHECK(shown.at("stop").at("overlap_us") > 0);
}

TEST_CASE("the command line backs up a node that talks TLS, and brings a queue back") {
    const TlsCluster cluster(1);
    const Broker& node = cluster.front();
    {
        AmqpClient client(node.amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", "one of them");
    }
    const auto repository = node.repository();
    // Its environment names the file, as rabbitmq-env.conf would.
    auto found = node.client_options();
    found.environment["RABBITMQ_CTL_ERL_ARGS"] =
        "-proto_dist inet_tls -ssl_dist_optfile " + cluster.tls_file();
    auto arguments = create_arguments(node, repository);
    arguments.insert(arguments.end(), {"--compression", "none", "--transient"});
    const auto created = run_cli(arguments, found);
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    const auto summary = created.line("summary");
    CHECK(summary.at("node") == node.node());
    CHECK(summary.at("stored_bytes") == summary.at("bytes"));
    CHECK(summary.at("coverage").at("transient_requested") == true);
    CHECK(run_cli({"verify", "latest", "--repository", repository}).exit_code == 0);

    AmqpClient client(node.amqp_port());
    client.delete_queue("orders");
    const auto restored =
        run_cli({"restore", "latest", "--into", node.node(), "--queue", "//orders", "--repository",
                 repository, "--cookie-file", node.cookie_file(), "--tls", cluster.tls_file()},
                node.client_options(), 5min);
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    CHECK(client.get("orders") == "one of them");

    const auto refused = run_cli({"create", "--node", node.node(), "--repository", repository,
                                  "--cookie-file", node.cookie_file(), "--tls", node.cookie_file()},
                                 node.client_options());
    CHECK(refused.exit_code == 2);
    CHECK_THAT(refused.error_output, Catch::Contains("it is not a list of options"));
}

}  // namespace cluster_tls_cases
