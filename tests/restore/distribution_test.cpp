// Connects to nodes with the distribution settings of rabbitmqctl: IPv6, TLS flags and inetrc.
#include "sidecar/broker/configured_node.hpp"
#include "sidecar/broker/distribution_settings.hpp"
#include "sidecar/broker/inetrc.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/restore/neighbours.hpp"
#include "tests/harness/epmd.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <cstdlib>

namespace distribution_cases {

using namespace hot_backup;
using namespace std::chrono_literals;
using erlang::Addresses;

TEST_CASE("distribution flags are read as the shell would pass them") {
    const auto settings = distribution_settings(R"sh(
        # Don't use CTL_ERL_ARGS="-proto_dist inet_tcp"
        SSL="$(erl -noinput -eval 'io:format("~s", [code:lib_dir(ssl)])' -s init stop)"
        export CERTS=${UNSET_IN_TESTS:-/etc/tls}; ERL_INETRC='/etc/$rc'
        SERVER_ADDITIONAL_ERL_ARGS="-ssl_dist_opt client_keyfile /of/the/server"
        CTL_ERL_ARGS="-pa $SSL -proto_dist inet6_tls \
            -ssl_dist_opt client_certfile ${CERTS}/ctl.pem client_password 'two words'"
        CTL_ERL_ARGS="$CTL_ERL_ARGS +S 1 -ssl_dist_opt client_verify verify_peer" # comment
    )sh");
    CHECK(settings.ipv6);
    CHECK(settings.tls);
    CHECK(settings.inetrc == "/etc/$rc");
    CHECK(settings.tls_flags ==
          std::map<std::string, std::string>{{"client_certfile", "/etc/tls/ctl.pem"},
                                             {"client_password", "two words"},
                                             {"client_verify", "verify_peer"}});

    const harness::TempDir files;
    harness::write_file(files / "args",
                        "# TLS\n-ssl_dist_optfile /tls.conf\n-kernel inetrc '\"/rc\"'");
    const auto of_server =
        distribution_settings("SERVER_ERL_ARGS='-args_file " + (files / "args").string() + "'");
    CHECK(of_server.tls_file == "/tls.conf");
    CHECK(of_server.inetrc == "/rc");
    for (const char* incomplete : {"", "A=\"${", "A='", "A=\\", "CTL_ERL_ARGS=-proto_dist"}) {
        CHECK_FALSE(distribution_settings(incomplete).tls);
    }
}

TEST_CASE("distribution hosts come from an inetrc file") {
    const harness::TempDir files;
    harness::write_file(files / "hosts", "127.0.0.3 listed # comment\n");
    auto lookup = parse_inetrc(R"(% {host, {127,0,0,9}, ["mq"]}.
        {host, {16#fd00,0,0,0,0,0,0,17}, ["MQ", "alias"]}.
        {host, {127,0,0,2}, ["mq"]}. {lookup, [file, native]}.
        {hosts_file, ")" + (files / "hosts").string() +
                               "\"}.");
    REQUIRE(lookup.hosts_first);
    REQUIRE(lookup.hosts.size() == 3);
    CHECK(erlang::resolve_host("listed", lookup) == Addresses{"127.0.0.3"});
    CHECK(erlang::resolve_host("mq", lookup) == Addresses{"127.0.0.2", "fd00:0:0:0:0:0:0:11"});
    lookup.prefer_ipv6 = true;
    CHECK(erlang::resolve_host("mq", lookup).back() == "127.0.0.2");
    CHECK(parse_inetrc("{host, {1,2,3,4}, [\"open").hosts.empty());
}

TEST_CASE("distribution over IPv6 and with TLS flags reaches a node") {
    const std::string protocol = GENERATE("inet_tls", "inet6_tcp", "inet6_tls");
    CAPTURE(protocol);
    const bool ipv6 = protocol.starts_with("inet6");
    if (ipv6 && !erlang::is_local_address("::1")) {
        harness::skip("this machine has no IPv6 loopback address");
    }
    const harness::Epmd epmd;
    epmd.select();
    const harness::TempDir files;
    REQUIRE(harness::run("openssl", {"req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj",
                                     "/CN=mq", "-keyout", files / "key", "-out", files / "cert"})
                .exit_code == 0);
    harness::write_file(files / "cookie", "COOKIE");
    harness::write_file(files / "inetrc", R"({host, {127,0,0,1}, ["mq"]}.
        {host, {0,0,0,0,0,0,0,1}, ["mq"]}. {lookup, [file]}. )");
    harness::write_file(files / "env",
                        "DIR=" + files.path().string() + "\nPROTOCOL=" + protocol + R"(
        export ERL_INETRC=$DIR/inetrc
        CTL_ERL_ARGS="-proto_dist $PROTOCOL -ssl_dist_opt server_certfile $DIR/cert server_keyfile $DIR/key"
    )");
    const harness::Process node(
        "sh",
        {"-c",
         ". ./env; exec erl -noinput -sname a@mq -setcookie COOKIE -start_epmd false $CTL_ERL_ARGS "
         "-kernel inet_dist_use_interface $0 -eval 'file:write_file(ready, <<>>)'",
         ipv6 ? "{0,0,0,0,0,0,0,1}" : "{127,0,0,1}"},
        {.environment = {{"HOME", files.path().string()}}, .directory = files.path()});
    harness::wait_for("the node", 60s, [&] { return std::filesystem::exists(files / "ready"); });

    ::setenv("RABBITMQ_CONF_ENV_FILE", (files / "env").c_str(), 1);
    auto access = node_access({.cookie_file = files / "cookie", .tls_file = {}}, "a@mq");
    ::unsetenv("RABBITMQ_CONF_ENV_FILE");
    access.timeout = 60s;
    CHECK(access.lookup.prefer_ipv6 == ipv6);
    // The node listens on only one of its host's addresses.
    for (const bool prefer_ipv6 : {false, true}) {
        access.lookup.prefer_ipv6 = prefer_ipv6;
        CHECK(erlang::NodeConnection(access).call("erlang", "node", {}, 60s).is_atom("a@mq"));
    }
    if (access.tls) {
        access.tls.reset();
        CHECK_THROWS_WITH(erlang::NodeConnection(access), Catch::Contains("it requires TLS"));
    }
}

TEST_CASE("the default node comes from rabbitmq-env.conf") {
    const auto usual = configured_node("");
    const auto at_host = usual.substr(usual.find('@'));
    CHECK(usual == "rabbit" + at_host);
    CHECK(configured_node("#NODENAME=old@gone\n") == usual);
    CHECK(configured_node("NODENAME=chat@localhost") == "chat@localhost");
    CHECK(configured_node("RABBITMQ_NODENAME=a@b\n\nNODENAME=c@d\n") == "a@b");
    CHECK(configured_node("NODENAME=chat") == "chat" + at_host);
    CHECK(configured_node("NODENAME=chat@$(hostname -s).lan") == "chat" + at_host + ".lan");
    CHECK(configured_node("H=`hostname -s`\nNODENAME=chat@$H-mq") == "chat" + at_host + "-mq");
    CHECK(configured_node("NODENAME=chat@$(cat /etc/host)") == "chat" + at_host);

    ::setenv("RABBITMQ_NODENAME", "given@here", 1);
    CHECK(configured_node("NODENAME=chat@localhost") == "given@here");
    ::unsetenv("RABBITMQ_NODENAME");
}

TEST_CASE("a node of unknown state blocks a restore, unless it is assumed to be down") {
    using State = Neighbour::State;
    const std::vector<Neighbour> nodes{{"down", State::down, ""},
                                       {"running", State::unknown, "", true},
                                       {"silent", State::unknown, ""},
                                       {"member", State::member, ""}};
    CHECK(blocking_neighbours(nodes, {.require_down = false}).size() == 2);
    CHECK(blocking_neighbours(nodes, {}).front().node == "running");
    CHECK(blocking_neighbours(nodes, {}).size() == 3);
    const auto blocking =
        blocking_neighbours(nodes, {false, true, {"running", "silent", "member"}});
    REQUIRE(blocking.size() == 1);
    CHECK(blocking.front().node == "member");
    // An empty host name fails to resolve without a query to a name server.
    CHECK(blocking_neighbours(ask_neighbours({"a@"}, {}), {}).size() == 1);
}

}  // namespace distribution_cases
