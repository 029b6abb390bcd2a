// Queue pages: the messages of a backup's queue for the management UI, some at a time.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"

#include <functional>

namespace hot_backup {

struct PageWish {
    std::uint64_t from = 1;  // the number of a message
    std::uint64_t count = 20;
    MessageChoice filter = {};  // without numbers
    QueueName queue = {};
};

// Returns the message at a position, counted from 0; nothing behind the last one.
using MessageAt = std::function<std::optional<Message>(std::uint64_t position)>;

// `messages`, with the beginnings of their bodies, and `next`: where to go on, or null behind the
// last one. A search ends early when `goes_on`, which is asked after each message, says no.
// `warnings` names the messages that the filter could not decide on. Throws like ContentFilter.
OrderedJson read_page(const MessageAt& message_at, const PageWish& wish,
                      const std::function<bool()>& goes_on);

}  // namespace hot_backup
