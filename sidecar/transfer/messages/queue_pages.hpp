// Queue pages: paginates the messages of a backup's queue for the management UI.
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

// Returns the message at a position, counted from 0; nothing past the last one.
using MessageAt = std::function<std::optional<Message>(std::uint64_t position)>;

// Returns `messages`, with truncated bodies, and `next`, the start of the next page or null at the
// end. A search stops early if `goes_on`, called after each message, returns false. `warnings`
// names the messages that the filter could not decide on. Throws like ContentFilter.
OrderedJson read_page(const MessageAt& message_at, const PageWish& wish,
                      const std::function<bool()>& goes_on);

}  // namespace hot_backup
