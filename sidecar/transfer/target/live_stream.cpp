#include "sidecar/transfer/target/live_stream.hpp"

#include "sidecar/broker/fields.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds stream_answer_time{60};
constexpr std::size_t tracking_per_request = 2000;

template <class Item>
std::span<const Item> take_request(std::span<const Item>& items) {
    const auto taken = items.first(std::min(items.size(), tracking_per_request));
    items = items.subspan(taken.size());
    return taken;
}

LiveStream::Info stream_info_of(const MapFields& fields) {
    return {fields.count("first_offset"), fields.count("next_offset"), fields.count("filter_size")};
}

LiveStream::Values tracked_values(const MapFields& fields, std::string_view key) {
    LiveStream::Values values;
    for (const auto& entry : fields.list(key)) {
        const auto value = entry.element(2) ? entry.element(2)->as_unsigned() : std::nullopt;
        const auto* name = value ? entry.element(1)->as<erlang::Binary>() : nullptr;
        if (name == nullptr) {
            MapFields::throw_unexpected("tracking of a stream", key);
        }
        values[name->bytes] = *value;
    }
    return values;
}

}  // namespace

erlang::Term tracking_terms(std::span<const TrackingEntry> entries) {
    std::vector<erlang::Term> terms;
    for (const auto& [type, name, value] : entries) {
        terms.push_back(
            erlang::tuple({erlang::atom(type), erlang::binary(name), erlang::integer(value)}));
    }
    return erlang::list(std::move(terms));
}

erlang::Map LiveStream::call(const std::string& operation,
                             std::vector<std::pair<std::string_view, erlang::Term>> arguments) {
    arguments.emplace_back("vhost", erlang::binary(stream_.vhost));
    arguments.emplace_back("queue", erlang::binary(stream_.name));
    return target_.call(operation, make_map(std::move(arguments)), stream_answer_time);
}

LiveStream::Info LiveStream::info() {
    const auto result = call("stream_info");
    return stream_info_of(MapFields("answer to stream_info", result));
}

erlang::Map LiveStream::info_from_end(std::span<const std::uint64_t> counts) {
    std::vector<erlang::Term> terms;
    for (const auto count : counts) {
        terms.push_back(erlang::integer(count));
    }
    auto result = call("stream_info", {{"from_end", erlang::list(std::move(terms))}});
    if (MapFields("answer to stream_info", result).list("offsets").size() != counts.size()) {
        MapFields::throw_unexpected("answer to stream_info", "offsets");
    }
    return result;
}

LiveStream::Tail LiveStream::tail() {
    const auto result = info_from_end(std::array<std::uint64_t, 1>{0});
    const MapFields fields("answer to stream_info", result);
    return {stream_info_of(fields), tracked_values(fields, "notes"),
            fields.list("offsets").front().as_unsigned()};
}

std::vector<std::optional<std::uint64_t>> LiveStream::offsets_from_end(
    std::span<const std::uint64_t> counts) {
    std::vector<std::optional<std::uint64_t>> offsets;
    while (!counts.empty()) {
        const auto result = info_from_end(take_request(counts));
        const MapFields fields("answer to stream_info", result);
        for (const auto& offset : fields.list("offsets")) {
            offsets.push_back(offset.as_unsigned());
        }
    }
    return offsets;
}

LiveStream::Values LiveStream::store_absent(std::span<const TrackingEntry> entries) {
    Values present;
    while (!entries.empty()) {
        const auto result =
            call("store_tracking", {{"entries", tracking_terms(take_request(entries))}});
        present.merge(tracked_values(MapFields("answer to store_tracking", result), "present"));
    }
    return present;
}

void LiveStream::update(std::span<const TrackingEntry> entries, std::uint64_t until) {
    do {
        auto terms = tracking_terms(take_request(entries));
        call("store_tracking", {{"entries", std::move(terms)},
                                {"until", erlang::integer(entries.empty() ? until : 0)}});
    } while (!entries.empty());
}

}  // namespace hot_backup
