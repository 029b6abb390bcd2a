// Against real Erlang nodes that talk to others over TLS only.
#include "erlang_port/node_connection.hpp"
#include "sidecar/base/error.hpp"
#include "tests/erlang_port/test_node.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <string>

namespace tls_cases {

using namespace erlang;
using namespace std::chrono_literals;
using hot_backup::Error;
using test_node::Node;

namespace {

// An authority, and what it signed for this host.
class Certificates {
public:
    Certificates() {
        openssl({"req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj",
                 "/CN=An authority", "-keyout", file("ca.key"), "-out", file("ca.pem")});
        openssl({"req", "-newkey", "rsa:2048", "-passout", "pass:tested", "-subj", "/CN=localhost",
                 "-keyout", file("node.key"), "-out", file("node.csr")});
        openssl({"x509", "-req", "-days", "2", "-in", file("node.csr"), "-CA", file("ca.pem"),
                 "-CAkey", file("ca.key"), "-CAcreateserial", "-out", file("node.pem")});
    }

    std::string file(const std::string& name) const { return files_ / name; }

    TlsOptions options() const {
        return {.identities = {{file("node.pem"), file("node.key"), "tested"}},
                .authorities = file("ca.pem")};
    }

    // A node that wants to see a certificate, too.
    std::vector<std::string> node_arguments() const {
        const auto sides = "{certfile,\"" + file("node.pem") + "\"},{keyfile,\"" +
                           file("node.key") + "\"},{password,\"tested\"},{cacertfile,\"" +
                           file("ca.pem") + "\"},{verify,verify_peer}";
        harness::write_file(file("tls.conf"), "[{server,[{fail_if_no_peer_cert,true}," + sides +
                                                  "]},{client,[" + sides + "]}].");
        return {"-proto_dist", "inet_tls", "-ssl_dist_optfile", file("tls.conf")};
    }

private:
    static void openssl(const std::vector<std::string>& arguments) {
        const auto made = harness::run("openssl", arguments);
        INFO(made.error_output);
        REQUIRE(made.exit_code == 0);
    }

    const harness::TempDir files_;
};

const Certificates& certificates() {
    static const Certificates made;
    return made;
}

Node& node() {
    static Node shared({.arguments = certificates().node_arguments()});
    return shared;
}

std::string error_of(const NodeOptions& options) {
    try {
        const NodeConnection connection(options);
    } catch (const Error& error) {
        return error.what();
    }
    return "no error";
}

}  // namespace

TEST_CASE("a node that talks TLS answers, however long question and answer are") {
    auto options = node().connect();
    options.tls = certificates().options();
    NodeConnection connection(options);
    for (const std::size_t size : {1UL, 70'000UL, 8'000'000UL}) {
        const std::string sent(size, 'x');
        const auto answer = connection.call("erlang", "hd", {list({binary(sent)})}, 60s);
        const auto* bytes = answer.as<Binary>();
        REQUIRE(bytes != nullptr);
        CHECK(bytes->bytes == sent);
    }
}

TEST_CASE("what stands in the way of TLS is said") {
    auto options = node().connect();
    CHECK_THAT(error_of(options), Catch::Contains("rejected the connection: it requires TLS"));

    SECTION("a certificate of an unknown authority") {
        const Certificates others;
        options.tls = certificates().options();
        options.tls->authorities = others.file("ca.pem");
        CHECK_THAT(error_of(options), Catch::Contains("its certificate was rejected"));
    }
    SECTION("a wrong password") {
        options.tls = certificates().options();
        options.tls->identities.front().password = "guessed";
        CHECK_THAT(error_of(options), Catch::Contains("node.key for TLS: the password is wrong"));
    }
    SECTION("a wrong cookie") {
        options.tls = certificates().options();
        options.cookie = "guessed";
        CHECK_THAT(error_of(options), Catch::Contains("the Erlang cookie is probably wrong"));
    }
    SECTION("a node that allows only others") {
        Node closed({.fake_plugin = false});
        options = closed.connect();
        NodeConnection(options).call("net_kernel", "allow", {list({atom("other@host")})}, 60s);
        CHECK_THAT(error_of(options), Catch::Contains("it did not ask for the cookie"));
    }
    SECTION("a node without TLS") {
        Node plain({.fake_plugin = false});
        options = plain.connect();
        options.tls = certificates().options();
        options.timeout = 5s;
        CHECK_THAT(error_of(options), Catch::Contains("TLS handshake with the node"));
    }
}

TEST_CASE("a node that takes nothing does not hold up the end") {
    Node stopped({.arguments = certificates().node_arguments()});
    auto options = stopped.connect();
    options.tls = certificates().options();
    const auto begun = Clock::now();
    {
        NodeConnection connection(options);
        ::kill(stopped.process().pid(), SIGSTOP);
        const auto much = binary(std::string(16'000'000, 'x'));
        CHECK_THROWS_AS(connection.send(connection.self(), much, Clock::now() + 1s), Error);
    }
    ::kill(stopped.process().pid(), SIGCONT);
    CHECK(Clock::now() - begun < 20s);
}

}  // namespace tls_cases
