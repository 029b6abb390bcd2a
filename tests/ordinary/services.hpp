// The traffic beside the work queues: a stream, and remote procedure calls with reply queues. Each
// caller also leaves two durable queues with a message, which end by themselves.
//
// Thread safety: tick() runs on the traffic's thread, and all other functions on the test's.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"
#include "tests/ordinary/ledger.hpp"

#include <mutex>

namespace ordinary {

class Services {
public:
    void connect(const harness::Broker& node);
    void disconnect();
    // Makes one call, and appends one message to the stream.
    void tick();
    // The confirmed messages of the stream that no audit has read.
    Fingerprints unread_events();
    // Reads what is new in the stream, and returns the discrepancies of both ledgers, and the
    // auto-delete queues that have come back.
    std::string audit();

private:
    void replace_caller();
    void call();
    std::string revived_queues() const;

    std::mutex mutex_;
    const harness::Broker* node_ = nullptr;
    std::optional<harness::AmqpClient> stream_writer_;
    std::optional<harness::AmqpClient> server_;
    std::optional<harness::AmqpClient> caller_;
    std::optional<harness::AmqpClient> subscriber_;
    std::string reply_queue_;
    std::size_t callers_ = 0;
    Ledger calls_{"//rpc"};
    Ledger events_{"//events"};
    std::size_t stream_offset_ = 0;
};

}  // namespace ordinary
