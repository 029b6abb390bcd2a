#include "sidecar/transfer/messages/message_preview.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/transfer/messages/message_json.hpp"

namespace hot_backup {
namespace {

constexpr std::size_t shown_of_body = 4096;

}  // namespace

MessagePreview::MessagePreview(Message message)
    : message_(std::move(message)), body_bytes_(message_.body.size()) {
    if (body_bytes_ > shown_of_body) {
        // Not within a character of UTF-8, or a text would look like none.
        auto end = shown_of_body;
        while (end > shown_of_body - 3 && is_utf8_continuation(message_.body[end])) {
            --end;
        }
        message_.body.resize(end);
        message_.body.shrink_to_fit();
    }
    message_.stored.reset();
    message_.received.reset();
}

OrderedJson MessagePreview::to_json(std::uint64_t number) const {
    auto json = OrderedJson::parse(message_line(number, message_, nullptr));
    json["body_bytes"] = body_bytes_;
    json["truncated"] = body_bytes_ > shown_of_body;
    return json;
}

}  // namespace hot_backup
