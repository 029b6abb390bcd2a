// A server of HTTP on loopback that answers as a test tells it, also badly: what no real server
// does when it is asked to.
#pragma once

#include "tests/harness/port.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

struct StandInRequest {
    std::string method;
    std::string target;
    std::map<std::string, std::string> headers;  // names in lower case
    std::string body;
};

struct StandInAnswer {
    int status = 200;
    std::string body = {};
    std::map<std::string, std::string> headers = {};
    std::optional<std::size_t> cut_after = {};  // so many bytes of all of it the connection ends
    bool is_silent = false;                     // no answer until the client goes away
    std::uint16_t tunnel_to = 0;                // a port where the connection leads from then on
};

class StandIn {
public:
    using Handler = std::function<StandInAnswer(const StandInRequest&)>;

    // The handler is called by one thread at a time.
    explicit StandIn(Handler handler);
    ~StandIn();

    std::string url() const { return "http://127.0.0.1:" + std::to_string(port_.number()); }
    std::uint16_t port() const { return port_.number(); }
    int connections() const { return connections_; }
    // All that were asked so far.
    std::vector<StandInRequest> requests() const;

private:
    void serve(int client);
    StandInAnswer answer(const StandInRequest& request);

    const Handler handler_;
    harness::Port port_;
    int listener_;
    std::atomic<int> connections_{0};
    mutable std::mutex mutex_;
    std::vector<StandInRequest> requests_;
    std::vector<int> clients_;
    std::vector<std::thread> threads_;
    std::thread acceptor_;
};
