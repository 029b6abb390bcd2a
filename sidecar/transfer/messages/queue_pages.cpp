#include "sidecar/transfer/messages/queue_pages.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/transfer/messages/filter_caveats.hpp"
#include "sidecar/transfer/messages/message_json.hpp"

namespace hot_backup {
namespace {

constexpr std::size_t shown_of_body = 4096;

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
    message.stored.reset();
    message.received.reset();
    auto json = OrderedJson::parse(message_line(number, message, nullptr));
    json["body_bytes"] = bytes;
    json["truncated"] = bytes > shown_of_body;
    return json;
}

}  // namespace

OrderedJson read_page(const MessageAt& message_at, const PageWish& wish,
                      const std::function<bool()>& goes_on) {
    OrderedJson json{{"messages", OrderedJson::array()}, {"next", nullptr}};
    auto& messages = json["messages"];
    const ContentFilter filter(wish.filter);
    FilterCaveats caveats;
    for (auto number = wish.from; auto message = message_at(number - 1); ++number) {
        if (number > wish.from &&
            (messages.size() >= wish.count || (!goes_on() && wish.filter.filters_content()))) {
            json["next"] = number;
            break;
        }
        if (caveats.record(filter.test(*message), number)) {
            messages.push_back(preview(number, std::move(*message)));
        }
    }
    json["warnings"] = caveats.warnings(wish.queue, CaveatNumbers::shown);
    return json;
}

}  // namespace hot_backup
