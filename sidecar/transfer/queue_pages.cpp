#include "sidecar/transfer/queue_pages.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/transfer/message_choice.hpp"
#include "sidecar/transfer/message_json.hpp"

#include <array>

namespace hot_backup {
namespace {

constexpr std::uint64_t between_offsets = 100;
constexpr std::size_t shown_of_body = 4096;

// In the file: the sizes of these, then their bytes.
constexpr std::array message_parts{&Message::exchange, &Message::routing_key, &Message::properties,
                                   &Message::body};
using PartSizes = std::array<std::uint64_t, message_parts.size()>;

OrderedJson preview(std::uint64_t number, Message message) {
    const auto bytes = message.body.size();
    if (bytes > shown_of_body) {
        // Not within a character of UTF-8, or a text would look like none.
        auto end = shown_of_body;
        while (end > shown_of_body - 3 && is_utf8_continuation(message.body[end])) {
            --end;
        }
        message.body.resize(end);
    }
    auto json = message_json(number, message, nullptr);
    json["body_bytes"] = bytes;
    json["truncated"] = bytes > shown_of_body;
    return json;
}

}  // namespace

OrderedJson QueuePages::page(const PageWish& wish, const std::function<bool()>& goes_on) {
    OrderedJson json{{"messages", OrderedJson::array()}, {"next", nullptr}};
    if (!reach(wish.from, goes_on)) {
        return json;
    }
    auto offset = offsets_[(wish.from - 1) / between_offsets];
    for (auto before = (wish.from - 1) % between_offsets; before > 0; --before) {
        read(offset);
    }
    for (auto number = wish.from;;) {
        if (auto message = read(offset); has_text(message, wish.text)) {
            json["messages"].push_back(preview(number, std::move(message)));
        }
        if (!reach(++number, goes_on)) {
            return json;
        }
        if (json["messages"].size() >= wish.count || (!goes_on() && !wish.text.empty())) {
            json["next"] = number;
            return json;
        }
    }
}

bool QueuePages::reach(std::uint64_t number, const std::function<bool()>& goes_on) {
    while (messages_ < number && !ended_) {
        goes_on();  // it may throw
        const auto message = source_();
        if (!message) {
            ended_ = true;
            break;
        }
        if (messages_++ % between_offsets == 0) {
            offsets_.push_back(size_);
        }
        std::string record;
        for (const auto part : message_parts) {
            const std::uint64_t size = ((*message).*part).size();
            record.append(reinterpret_cast<const char*>(&size), sizeof size);
        }
        for (const auto part : message_parts) {
            record += (*message).*part;
        }
        file_->append(record);
        size_ += record.size();
    }
    return messages_ >= number;
}

Message QueuePages::read(std::uint64_t& offset) {
    PartSizes sizes{};
    offset += file_->read_at(offset, {reinterpret_cast<char*>(sizes.data()), sizeof sizes});
    Message message;
    for (std::size_t n = 0; n < sizes.size(); ++n) {
        std::string& part = message.*message_parts[n];
        part.resize(sizes[n]);
        offset += file_->read_at(offset, part);
    }
    return message;
}

}  // namespace hot_backup
