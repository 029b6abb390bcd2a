// Message source: the messages of one queue, in order, from its files or from a booted broker.
#pragma once

#include "sidecar/base/work_done.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

#include <cstdint>
#include <functional>
#include <optional>

namespace hot_backup {

// False for a message that is certainly not wanted. Belongs to one thread.
using MessageTest = std::function<bool(const Message&)>;
using MakeMessageTest = std::function<MessageTest()>;

class MessageSource {
public:
    MessageSource() = default;
    MessageSource(const MessageSource&) = delete;
    MessageSource& operator=(const MessageSource&) = delete;
    virtual ~MessageSource() = default;

    // Nothing when there are no more.
    virtual std::optional<Message> next() = 0;
    // Passes over up to `count` messages if that is cheaper than reading them. Returns how many.
    virtual std::uint64_t skip(std::uint64_t /*count*/) { return 0; }
    // The same for some of the next messages that fail a test, which is the same in each call.
    virtual std::uint64_t skip_rejected(const MakeMessageTest& /*make_test*/) { return 0; }
    // Of a source that omits messages: the number of the last one in the whole queue.
    virtual std::optional<std::uint64_t> number_in_queue() const { return std::nullopt; }
    // How much has been read or skipped. Only for display.
    virtual WorkDone work_done() const { return {}; }
};

}  // namespace hot_backup
