// The protocol: Erlang's "Distribution Protocol" document, section EPMD. A request is
// `Length:16 Bytes`; the answer ends where epmd closes the connection.
#include "erlang_port/epmd.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>

namespace erlang {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

constexpr char port_request = 122;
constexpr char port_response = 119;
constexpr char names_request = 110;
constexpr std::size_t port_response_length = 4;  // as far as it interests us
constexpr std::size_t longest_answer = 1UL << 20;

std::uint16_t epmd_port() {
    std::uint16_t port = 4369;
    if (const auto variable = hot_backup::environment_value("ERL_EPMD_PORT")) {
        std::from_chars(variable->data(), variable->data() + variable->size(), port);
    }
    return port;
}

Error epmd_error(const std::string& host, const std::string& cause) {
    return {ErrorCode::unreachable,
            "cannot query the Erlang port mapper (epmd) of " + host + " on port " +
                std::to_string(epmd_port()) + ": " + cause,
            "Check that the broker is running on that host, that its epmd port is reachable, and "
            "that ERL_EPMD_PORT matches the broker's."};
}

// The host answers, and nothing listens on that port.
class NoEpmd : public Error {
public:
    explicit NoEpmd(const std::string& host)
        : Error(epmd_error(host, std::strerror(ECONNREFUSED))) {}
};

[[noreturn]] void fail(const std::string& host, const std::string& cause) {
    throw epmd_error(host, cause);
}

void fail_unless_zero(int error, const std::string& host) {
    if (error != 0) {
        fail(host, error == ETIMEDOUT ? "timed out waiting for a response" : std::strerror(error));
    }
}

std::string ask(const std::string& request, const std::string& host, const Addresses& addresses,
                const Patience& patience) {
    TcpSocket socket;
    const int error = socket.connect({addresses, epmd_port()}, patience);
    if (error == ECONNREFUSED) {
        throw NoEpmd(host);
    }
    fail_unless_zero(error, host);
    std::string framed = hot_backup::to_big_endian(request.size(), 2);
    framed += request;
    // So few bytes always fit into the buffer of a new socket.
    if (::send(socket.fd(), framed.data(), framed.size(), MSG_NOSIGNAL) !=
        static_cast<ssize_t>(framed.size())) {
        fail(host, std::strerror(errno));
    }
    std::string answer;
    while (answer.size() < longest_answer) {
        fail_unless_zero(socket.wait(POLLIN, patience), host);
        char buffer[4096];
        const auto got = ::recv(socket.fd(), buffer, sizeof buffer, 0);
        if (got < 0 && errno != EINTR && errno != EAGAIN) {
            fail(host, std::strerror(errno));
        }
        if (got == 0) {
            break;
        }
        answer.append(buffer, static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    }
    return answer;
}

std::string ask_for_port(const std::string& name, const std::string& host,
                         const Addresses& addresses, const Patience& patience) {
    auto answer = ask(port_request + name, host, addresses, patience);
    if (answer.size() < 2 || answer[0] != port_response) {
        fail(host, "the service on that port is not epmd");
    }
    return answer;
}

// "name rabbit at port 25672" lines, after epmd's own port.
std::vector<std::string> known_nodes(const std::string& answer) {
    std::vector<std::string> names;
    constexpr std::string_view before = "name ";
    for (auto at = answer.find(before, 4); at != std::string::npos; at = answer.find(before, at)) {
        at += before.size();
        names.push_back(answer.substr(at, answer.find(' ', at) - at));
    }
    return names;
}

}  // namespace

std::uint16_t epmd_port_of(const std::string& name, const std::string& host,
                           const Addresses& addresses, Clock::time_point deadline,
                           const std::function<void()>& interrupt) {
    const Patience patience{deadline, interrupt};
    const auto answer = ask_for_port(name, host, addresses, patience);
    if (answer[1] != 0) {
        const auto names = known_nodes(ask({names_request}, host, addresses, patience));
        throw Error(ErrorCode::unreachable,
                    "node " + name + " is not running on " + host + ": epmd lists " +
                        (names.empty() ? "no node" : "only " + hot_backup::joined(names, ", ")),
                    "Start the broker, or specify the node name that `rabbitmqctl status` prints.");
    }
    if (answer.size() < port_response_length) {
        fail(host, "the response is truncated");
    }
    return static_cast<std::uint16_t>(hot_backup::load_big_endian<2>(answer.data() + 2));
}

bool is_registered(const std::string& name, const std::string& host, const Addresses& addresses,
                   Clock::time_point deadline, const std::function<void()>& interrupt) {
    try {
        return ask_for_port(name, host, addresses, {deadline, interrupt})[1] == 0;
    } catch (const NoEpmd&) {
        return false;
    }
}

std::vector<std::string> local_node_names(Clock::time_point deadline,
                                          const std::function<void()>& interrupt) {
    try {
        return known_nodes(
            ask({names_request}, "localhost", loopback_addresses(), {deadline, interrupt}));
    } catch (const NoEpmd&) {
        return {};
    }
}

}  // namespace erlang
