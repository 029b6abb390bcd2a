// Message source: the messages of one queue, in order, from its files or from a booted broker.
#pragma once

#include "sidecar/base/work_done.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

#include <cstdint>
#include <functional>
#include <optional>

namespace hot_backup {

// A predicate that returns false for messages that are certainly unwanted. Not thread-safe.
using MessageTest = std::function<bool(const Message&)>;
using MakeMessageTest = std::function<MessageTest()>;

class MessageSource {
public:
    MessageSource() = default;
    MessageSource(const MessageSource&) = delete;
    MessageSource& operator=(const MessageSource&) = delete;
    virtual ~MessageSource() = default;

    // Returns the next message, or nothing at the end.
    virtual std::optional<Message> next() = 0;
    // Skips up to `count` messages if that is cheaper than reading them. Returns how many.
    virtual std::uint64_t skip(std::uint64_t /*count*/) { return 0; }
    // Like skip(), for upcoming messages that fail a test. Every call must pass the same test.
    virtual std::uint64_t skip_rejected(const MakeMessageTest& /*make_test*/) { return 0; }
    // If the source omits messages: the number of the last message within the entire queue.
    virtual std::optional<std::uint64_t> number_in_queue() const { return std::nullopt; }
    // How much has been read or skipped. Only for display.
    virtual WorkDone work_done() const { return {}; }
};

}  // namespace hot_backup
