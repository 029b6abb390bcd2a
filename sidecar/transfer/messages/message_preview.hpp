// Message preview: a message as the management UI shows it, with only the start of a large body.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

namespace hot_backup {

class MessagePreview {
public:
    explicit MessagePreview(Message message);

    // The line of `messages`, with `body_bytes` and `truncated`.
    OrderedJson to_json(std::uint64_t number) const;

private:
    Message message_;
    std::uint64_t body_bytes_;
};

}  // namespace hot_backup
