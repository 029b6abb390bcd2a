#include "sidecar/transfer/source/message_search.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::string excerpt_of(const std::string& body, const std::string& text) {
    constexpr std::size_t length = 200;
    constexpr std::size_t lead = 60;
    const auto match = body.find(text);
    const bool at_start = match == std::string::npos || match + text.size() <= length;
    auto begin = at_start ? 0 : match - std::min(match, lead);
    auto end = std::min(begin + length, body.size());
    // Neither end splits a character.
    for (int step = 0; step < 3; ++step) {
        begin -= begin > 0 && is_utf8_continuation(body[begin]) ? 1U : 0U;
        end += end < body.size() && is_utf8_continuation(body[end]) ? 1U : 0U;
    }
    return body.substr(begin, end - begin);
}

}  // namespace

SearchResult search_messages(const std::vector<Repository>& repositories, const Period& period,
                             PeriodSelection& selection, const std::string& text,
                             const SearchCallbacks& callbacks) {
    PeriodReader reader(repositories, period,
                        {[&](Snapshot& metadata) { return selection.choose(metadata); },
                         [&](const Message& message) { return has_text(message, text); },
                         callbacks.left_out, callbacks.before_read});
    SearchResult result;
    while (auto message = reader.next()) {
        result.messages.push_back({.queue = reader.queue(),
                                   .first_backup = reader.backups().size() - 1,
                                   .exchange = std::move(message->exchange),
                                   .routing_key = std::move(message->routing_key),
                                   .body_bytes = message->body.size(),
                                   .excerpt = excerpt_of(message->body, text)});
    }
    std::map<QueueName, std::size_t> numbers;
    for (auto& found : result.messages) {
        found.last = reader.last_seen(found.queue, numbers[found.queue]++);
    }
    result.backups = reader.backups();
    return result;
}

}  // namespace hot_backup
