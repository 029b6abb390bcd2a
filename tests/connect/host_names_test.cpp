// Host names: rabbitmqctl and the program reach the same nodes, whichever name service knows them.
#include "tests/connect/outcomes.hpp"
#include "tests/connect/private_machine.hpp"
#include "tests/harness/wait.hpp"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <catch2/catch.hpp>

namespace host_names_cases {

using namespace connect_tests;
using namespace std::chrono_literals;

namespace {

class SilentNameServer {
public:
    SilentNameServer() {
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_port = htons(53);
        address.sin_addr.s_addr = ::inet_addr(PrivateMachine::name_server);
        REQUIRE(::bind(socket_.number(), reinterpret_cast<sockaddr*>(&address), sizeof address) ==
                0);
    }

    // Since the last call.
    int count_queries() const {
        int count = 0;
        for (char byte = 0; ::recv(socket_.number(), &byte, 1, MSG_DONTWAIT) >= 0;) {
            ++count;
        }
        return count;
    }

private:
    hot_backup::Descriptor socket_{::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
};

struct Row {
    const char* name;
    const char* hosts;     // /etc/hosts
    const char* services;  // the line `hosts` of nsswitch.conf
    const char* node = "a@broker7";
    const char* refusal = "";
    bool has_silent_name_server = false;
};

constexpr const char* with_own_name = "127.0.0.1 localhost\n127.0.1.1 broker7\n";
constexpr const char* only_localhost = "127.0.0.1 localhost\n";

const std::vector<Row> rows{
    {"the own name in /etc/hosts", with_own_name, "files dns"},
    {"the own name from myhostname", only_localhost, "files dns myhostname"},
    {"an empty /etc/hosts", "", "files myhostname"},
    {"a silent name server", with_own_name, "files dns", "a@broker7", "", true},
    {"a silent name server after myhostname", only_localhost, "files myhostname dns", "a@broker7",
     "", true},
    {"a node that does not run", only_localhost, "files myhostname", "b@broker7",
     "node b is not running on broker7"},
    {"an unknown host", only_localhost, "files dns myhostname", "a@broker8",
     "cannot resolve host broker8"},
    {"the own name in another domain", only_localhost, "files dns myhostname",
     "a@broker7.other.test", "cannot resolve host broker7.other.test"},
};

// Where a package of this system has unpacked the module.
std::filesystem::path directory_of_myhostname() {
    for (const auto& entry :
         std::filesystem::recursive_directory_iterator(modules_directory("own"))) {
        if (entry.path().filename() == "libnss_myhostname.so.2") {
            return entry.path().parent_path();
        }
    }
    FAIL("the package has no libnss_myhostname.so.2");
    return {};
}

}  // namespace

TEST_CASE("rabbitmqctl and the program resolve the same hosts") {
    const std::string libraries = directory_of_myhostname().string();
    const PrivateMachine machine;
    harness::BrokerOptions options;
    options.node = "a@broker7";
    // myhostname answers with the address of the machine's interface.
    options.epmd = std::make_shared<const harness::Epmd>(machine.host());
    options.environment = {{"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "-noinput"},
                           {"LD_LIBRARY_PATH", libraries}};
    const harness::Broker broker(options);

    for (const auto& row : rows) {
        INFO(row.name);
        harness::write_file(machine.etc() / "hosts", row.hosts);
        harness::write_file(machine.etc() / "nsswitch.conf",
                            std::string("hosts: ") + row.services + '\n');
        const auto variables = std::string("RABBITMQ_NODENAME=") + row.node;
        std::optional<SilentNameServer> name_server;
        if (row.has_silent_name_server) {
            name_server.emplace();
        }
        check_program(broker, variables, row.refusal);
        if (name_server) {
            CHECK(name_server->count_queries() == 0);
        }
        check_rabbitmqctl(broker, variables, *row.refusal == '\0');
    }
}

TEST_CASE("a node of this machine that does not listen on loopback is reached by its name") {
    const PrivateMachine machine;
    harness::write_file(machine.etc() / "hosts", "127.0.0.5 broker7\n");
    const harness::Epmd epmd(machine.host());
    epmd.select();
    const harness::TempDir home;
    const harness::Process node(
        "erl",
        {"-noinput", "-sname", "a@broker7", "-setcookie", "COOKIE", "-start_epmd", "false",
         "-kernel", "inet_dist_use_interface", "{127,0,0,5}", "-eval",
         "file:write_file(ready, <<>>)"},
        {.environment = {{"HOME", home.path().string()}}, .directory = home.path()});
    harness::wait_for("the node", [&] { return std::filesystem::exists(home / "ready"); });
    erlang::NodeConnection connection({.node = "a@broker7", .cookie = "COOKIE", .timeout = 60s});
    CHECK(connection.call("erlang", "node", {}, 60s).is_atom("a@broker7"));
}

}  // namespace host_names_cases
