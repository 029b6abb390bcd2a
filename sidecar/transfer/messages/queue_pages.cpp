#include "sidecar/transfer/messages/queue_pages.hpp"

#include "sidecar/transfer/messages/filter_caveats.hpp"
#include "sidecar/transfer/messages/message_preview.hpp"

namespace hot_backup {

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
            messages.push_back(MessagePreview(std::move(*message)).to_json(number));
        }
    }
    json["warnings"] = caveats.warnings(wish.queue, CaveatNumbers::shown);
    return json;
}

}  // namespace hot_backup
