// Nodes that a real epmd knows and that do not answer. Nodes that run: restore.beside_cluster.
#include "sidecar/restore/neighbours.hpp"

#include "erlang_port/epmd.hpp"
#include "erlang_port/tcp.hpp"
#include "tests/harness/epmd.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <array>
#include <csignal>

namespace neighbours_cases {

using namespace hot_backup;
using namespace std::chrono_literals;

namespace {

const erlang::Addresses loopback{"127.0.0.1"};

// A name in epmd, for as long as this lives. Nothing listens on its port.
class Registration {
public:
    Registration(const harness::Epmd& epmd, char name) {
        const std::function<void()> never;
        const erlang::Patience patience{erlang::Clock::now() + 60s, never};
        const auto epmd_port = static_cast<std::uint16_t>(std::stoi(epmd.port()));
        REQUIRE(socket_.connect({loopback, epmd_port}, patience) == 0);
        const auto high = static_cast<char>(port_.number() >> 8);
        const auto low = static_cast<char>(port_.number() & 0xff);
        // ALIVE2_REQ: its length, the port, a normal node on TCP, versions 6 to 5, the name.
        const std::string request{0, 14, 'x', high, low, 77, 0, 0, 6, 0, 5, 0, 1, name, 0, 0};
        REQUIRE(::send(socket_.fd(), request.data(), request.size(), MSG_NOSIGNAL) == 16);
        REQUIRE(socket_.wait(POLLIN, patience) == 0);
        std::array<char, 6> answer{};
        REQUIRE(::recv(socket_.fd(), answer.data(), answer.size(), 0) > 2);
        REQUIRE(answer[1] == 0);
    }

private:
    harness::Port port_;
    erlang::TcpSocket socket_;
};

}  // namespace

TEST_CASE("nobody can tell what a node does that epmd knows and that does not answer") {
    const harness::Epmd epmd;
    epmd.select();
    const Registration node(epmd, 'b');
    NeighbourQuestion question;
    question.cookie = "COOKIE";
    const auto found = ask_neighbours({"a@localhost", "b@localhost"}, question);
    CHECK(to_string(found.at(0).state) == "down");
    CHECK(to_string(found.at(1).state) == "unknown");
    CHECK(blocking_neighbours(found, {}).size() == 1);
    CHECK_THAT(found.at(1).reason, Catch::Contains("cannot connect to the node b@localhost"));

    // Only the log of the restore that is going on shows that it is harmless.
    const auto state = [&] {
        return to_string(ask_neighbours({"b@localhost"}, question).at(0).state);
    };
    question.logged_restores["b@localhost"] = now() - 25h;
    CHECK(state() == "unknown");
    question.logged_restores["b@localhost"] = now() - 1h;
    CHECK(state() == "restored");
    question.restored_before = now() - 1h;
    CHECK(state() == "unknown");
}

TEST_CASE("a node that has just ended is down, though a busy epmd names it once more") {
    NeighbourQuestion question;
    question.cookie = GENERATE("COOKIE", "");
    const harness::Epmd epmd;
    epmd.select();
    // epmd goes through its connections in order, and the question gets the place of the first.
    std::optional<Registration> first(std::in_place, epmd, 'a');
    std::optional<Registration> second(std::in_place, epmd, 'b');
    first.reset();
    harness::wait_for("epmd to forget a name", 60s, [] {
        return !erlang::is_registered("a", "localhost", loopback, erlang::Clock::now() + 60s, {});
    });
    REQUIRE(::kill(epmd.pid(), SIGSTOP) == 0);
    REQUIRE(::waitpid(epmd.pid(), nullptr, WUNTRACED) == epmd.pid());
    second.reset();
    int looks = 0;
    question.interrupt = [&] {
        // By the third one the question is sent.
        if (++looks == 3) {
            ::kill(epmd.pid(), SIGCONT);
        }
    };
    const auto found = ask_neighbours({"b@localhost"}, question).at(0);
    CHECK(to_string(found.state) == "down");
    CHECK(found.reason == "");
}

}  // namespace neighbours_cases
