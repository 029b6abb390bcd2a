#include "sidecar/undo/log/classic_discards.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/message_log/inventory.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::optional<std::uint64_t> read_tapped_limit(FieldReader& reader) {
    return reader.number(1) != 0 ? std::optional(reader.number(8)) : std::nullopt;
}

std::optional<DeadLetterRoute> read_tapped_route(FieldReader& reader) {
    if (reader.number(1) == 0) {
        return std::nullopt;
    }
    DeadLetterRoute route{std::string(reader.long_string())};
    if (reader.number(1) != 0) {
        route.key = reader.long_string();
    }
    return route;
}

std::string read_tapped_cut_off(FieldReader& reader) {
    switch (reader.number(1)) {
        case 0:
            return "";
        case 1:
            return "the queue was still discarding when the time for recording ended";
        default:
            return "the queue discarded more than the undo log had room for";
    }
}

KeyRange read_tapped_range(FieldReader& reader) {
    const auto lane = reader.number(1) << lane_shift;
    const KeyRange range{lane + reader.number(7), lane + reader.number(7), reader.number(1) != 0};
    if (range.first >= range.end) {
        throw Error(ErrorCode::failed, "a discard has an invalid range");
    }
    return range;
}

bool continues_series(const TappedDiscard& record, const DiscardSeries& series) {
    const auto& next = *record.removal.discard;
    const auto& last = *series.records.back()->removal.discard;
    return !series.is_stored && next.episode == last.episode && next.cause == last.cause &&
           next.dead_letters == last.dead_letters;
}

}  // namespace

TappedDiscard parse_tapped_discard(std::string_view body) {
    TappedDiscard record{std::string(body)};
    auto& removal = record.removal;
    auto& discard = removal.discard.emplace();
    FieldReader reader(body);
    reader.take(1);
    removal.time = read_log_time(reader);
    record.run = reader.number(8);
    removal.log = std::to_string(record.run);
    removal.position = reader.number(8);
    discard.first = read_log_time(reader);
    discard.episode = read_log_time(reader);
    record.closes = read_log_time(reader);
    discard.cause = reader.number(1) == 0 ? Discard::Cause::length : Discard::Cause::ttl;
    discard.limit = read_tapped_limit(reader);
    discard.byte_limit = read_tapped_limit(reader);
    discard.dead_letters = read_tapped_route(reader);
    discard.cut_off = read_tapped_cut_off(reader);
    removal.messages = reader.number(8);
    discard.delivered = reader.number(8);
    while (!reader.at_end()) {
        record.keys.push_back(read_tapped_range(reader));
    }
    return record;
}

LoggedRemoval DiscardSeries::removal() const {
    auto sum = records.back()->removal;
    sum.discard->first = records.front()->removal.discard->first;
    sum.messages = 0;
    sum.discard->delivered = 0;
    for (const auto* record : records) {
        sum.messages += record->removal.messages;
        sum.discard->delivered += record->removal.discard->delivered;
    }
    return sum;
}

std::map<std::size_t, std::vector<KeyRange>> DiscardSeries::keys() const {
    std::vector<KeyRange> all;
    for (const auto* record : records) {
        all.append_range(record->keys);
    }
    std::ranges::sort(all, {}, &KeyRange::first);
    std::map<std::size_t, std::vector<KeyRange>> lanes;
    for (const auto& range : all) {
        auto& lane = lanes[range.first >> lane_shift];
        const bool is_adjacent = !lane.empty() && lane.back().end == range.first;
        if (is_adjacent && lane.back().is_certain == range.is_certain) {
            lane.back().end = range.end;
        } else {
            lane.push_back(range);
        }
    }
    return lanes;
}

std::vector<DiscardSeries> discard_series(const std::map<std::uint64_t, TappedDiscard>& records,
                                          const UndoCursor& cursor, Timestamp instant,
                                          Timestamp now) {
    std::vector<DiscardSeries> all;
    for (const auto& numbered : records) {
        const auto& record = numbered.second;
        const auto first = record.removal.discard->first;
        const bool is_stored = cursor.stored.contains(record.removal.id());
        const bool is_later = first > instant && first <= now;
        if (record.removal.messages == 0 || (is_later && !is_stored)) {
            continue;
        }
        const auto open = std::find_if(all.rbegin(), all.rend(), [&](const auto& candidate) {
            return continues_series(record, candidate);
        });
        auto& series = open != all.rend() ? *open : all.emplace_back();
        series.records.push_back(&record);
        series.is_stored = is_stored;
    }
    return all;
}

}  // namespace hot_backup
