// Message choice: selects messages of a queue by position and by content.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/message_key.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/messages/id_list.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// Positions in a queue, inclusive. The first message has number 1.
struct NumberRange {
    std::uint64_t first = 1;
    std::uint64_t last = 1;
};

// A message must meet all conditions: docs/messages.md, "Filter messages".
struct MessageChoice {
    std::vector<NumberRange> numbers = {};  // sorted and disjoint; empty: all
    std::string text = {};                  // empty: any
    bool regex = false;
    bool ignore_case = false;
    std::vector<std::string> headers = {};     // NAME=VALUE
    std::vector<std::string> properties = {};  // NAME=VALUE
    std::optional<std::string> routing_key = {};
    std::optional<IdList> only_ids = {};
    std::optional<IdList> skip_ids = {};
    // Where the IDs are, by default in message_id. If set, it also decides which messages are
    // equal.
    std::optional<MessageKey> match_by = {};
    std::vector<std::string> only_digests = {};  // of selection_digest(); empty: any

    bool filters_content() const noexcept {
        return !text.empty() || !headers.empty() || !properties.empty() || routing_key ||
               only_ids || skip_ids || !only_digests.empty();
    }
    bool is_all() const noexcept { return numbers.empty() && !filters_content(); }
};

// Identifies the choice in a journal, regardless of the order of options. Empty for the default.
std::string to_text(const MessageChoice& choice);

// Parses "3,7,10-20", in any order. Nothing if it is invalid.
std::optional<std::vector<NumberRange>> parse_numbers(const std::string& text);

// Error failed: a range starts after the last of the queue's `count` messages.
void require_numbers(const MessageChoice& choice, const QueueName& queue, std::uint64_t count);

}  // namespace hot_backup
