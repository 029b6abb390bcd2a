// A client with its library's defaults, such as transient messages and no prefetch limit. Its
// ledger says when the broker confirmed each message that has not been processed since.
//
// Thread safety: tick() runs on the traffic's thread, and all other functions on the test's.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"

#include <deque>
#include <mutex>

namespace ordinary {

// By the body of the message. No step of the system clock affects the times.
using Confirmations = std::map<std::string, std::chrono::steady_clock::time_point>;

struct PlainQueue {
    std::string name;
    bool is_quorum = false;
    bool is_persistent = false;
    bool has_worker = false;  // it holds all messages, and processes fewer than arrive
};

class PlainClient {
public:
    // Declares the queue on `node`, and connects there.
    PlainClient(PlainQueue queue, const harness::Broker& node);

    const std::string& queue() const { return queue_.name; }
    const harness::Broker& node() const { return node_; }
    Confirmations unprocessed();

    // Publishes and processes a little, unless it is disconnected. An alarm does not block it.
    void tick();
    void disconnect();
    // The node has restarted, which drops the transient messages of a classic queue.
    void reconnect();

private:
    void connect();
    void confirm(const harness::Confirm& confirm);

    PlainQueue queue_;
    const harness::Broker& node_;
    std::mutex mutex_;
    std::optional<harness::AmqpClient> client_;
    std::size_t ticks_ = 0;
    std::map<std::uint64_t, std::string> unconfirmed_;
    Confirmations confirmed_;
    std::deque<harness::Delivery> held_;
};

}  // namespace ordinary
