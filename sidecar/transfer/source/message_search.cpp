#include "sidecar/transfer/source/message_search.hpp"

namespace hot_backup {

SearchResult search_messages(const std::vector<Repository>& repositories, const Period& period,
                             PeriodSelection& selection, const MessageChoice& choice,
                             const SearchCallbacks& callbacks) {
    const ContentFilter filter(choice);
    PeriodReader reader(repositories, period,
                        {[&](Snapshot& metadata, const auto& in_slices) {
                             return selection.choose(metadata, in_slices);
                         },
                         message_tests(choice), callbacks.left_out, callbacks.before_read, nullptr,
                         callbacks.minority, callbacks.left_out, callbacks.log_warning, true},
                        choice.match_by);
    SearchResult result;
    std::map<std::pair<QueueName, bool>, std::size_t> counts;
    std::vector<std::size_t> numbers;  // of each match, among the messages read from its queue
    while (const auto message = reader.next()) {
        const auto number = counts[{reader.queue(), reader.is_from_log()}]++;
        if (!result.caveats[reader.queue()].record(filter.test(*message), number + 1)) {
            continue;
        }
        numbers.push_back(number);
        result.messages.push_back({.queue = reader.queue(),
                                   .first_backup = reader.backups().size() - 1,
                                   .from_log = reader.is_from_log(),
                                   .exchange = message->exchange,
                                   .routing_key = message->routing_key,
                                   .body_bytes = message->body.size(),
                                   .excerpt = filter.excerpt(*message)});
    }
    auto next_number = numbers.begin();
    for (auto& found : result.messages) {
        found.last = reader.last_seen(found.queue, *next_number++, found.from_log);
    }
    result.backups = reader.backups();
    return result;
}

}  // namespace hot_backup
