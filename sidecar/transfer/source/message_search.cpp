#include "sidecar/transfer/source/message_search.hpp"

namespace hot_backup {
namespace {

// Not an Error, so that no reader takes it for damage.
struct SearchTimeout {};

std::optional<Timestamp> arrival_time_of(const Message& message) {
    const auto time = message.in_stream ? std::optional<std::uint64_t>(message.in_stream->time)
                                        : message.received;
    constexpr std::uint64_t year_10000 = 253'402'300'800'000;
    return time && *time < year_10000 ? std::optional(Timestamp(std::chrono::milliseconds(*time)))
                                      : std::nullopt;
}

}  // namespace

SearchResult search_messages(const std::vector<Repository>& repositories, const Period& period,
                             PeriodSelection& selection, const MessageChoice& choice,
                             const SearchCallbacks& callbacks, const SearchLimits& limits) {
    const ContentFilter filter(choice);
    PeriodReader reader(
        repositories, period,
        {[&](Snapshot& metadata, const auto& in_slices) {
             return selection.choose(metadata, in_slices);
         },
         message_tests(choice), callbacks.left_out,
         [&](std::uint64_t size) {
             callbacks.before_read(size);
             callbacks.progress(reader.work_done());
             if (std::chrono::steady_clock::now() >= limits.deadline) {
                 throw SearchTimeout();
             }
         },
         nullptr, callbacks.minority, callbacks.left_out, callbacks.log_warning, true},
        choice.match_by);
    SearchResult result;
    std::map<std::pair<QueueName, bool>, std::size_t> counts;
    std::deque<std::size_t> numbers;  // of each match, among the messages read from its queue
    const auto next = [&]() -> std::optional<Message> {
        try {
            return reader.next();
        } catch (const SearchTimeout&) {
            result.timed_out = true;
            return std::nullopt;
        }
    };
    while (auto message = next()) {
        const auto number = counts[{reader.queue(), reader.is_from_log()}]++;
        if (!result.caveats[reader.queue()].record(filter.test(*message), number + 1)) {
            continue;
        }
        numbers.push_back(number);
        result.messages.push_back(
            {.queue = reader.queue(),
             .first_backup = reader.backups().size() - 1,
             .from_log = reader.is_from_log(),
             .exchange = message->exchange,
             .routing_key = message->routing_key,
             .body_bytes = message->body.size(),
             .excerpt = filter.excerpt(*message),
             .received = arrival_time_of(*message),
             .digest = reader.is_from_log() ? selection_digest(*message) : ""});
        if (reader.is_from_log() && limits.messages != SIZE_MAX) {
            result.messages.back().preview.emplace(std::move(*message));
        }
        if (numbers.size() > limits.messages) {
            numbers.pop_front();
            result.messages.pop_front();
            result.has_more = true;
        }
    }
    auto next_number = numbers.begin();
    for (auto& found : result.messages) {
        found.last = reader.last_seen(found.queue, *next_number++, found.from_log);
    }
    result.backups = reader.backups();
    return result;
}

}  // namespace hot_backup
