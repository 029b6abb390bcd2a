#include "sidecar/undo/log/discard.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::uint64_t absent_limit = UINT64_MAX;

bool is_lowered(std::optional<std::uint64_t> before, std::optional<std::uint64_t> after) {
    return after.value_or(absent_limit) < before.value_or(absent_limit);
}

std::optional<std::uint64_t> read_discard_limit(FieldReader& reader) {
    const auto limit = reader.number(8);
    return limit == absent_limit ? std::nullopt : std::optional(limit);
}

void append_optional_text(std::string& out, const std::optional<std::string>& text) {
    out += static_cast<char>(text.has_value());
    if (text) {
        append_long_string(out, *text);
    }
}

std::optional<std::string> read_optional_text(FieldReader& reader) {
    if (reader.number(1) == 0) {
        return std::nullopt;
    }
    return std::string(reader.long_string());
}

}  // namespace

std::string name_of(Discard::Cause cause) {
    return std::array{"length", "ttl", "delivery_limit"}.at(static_cast<std::size_t>(cause));
}

std::string describe(const Discard& discard) {
    auto value = discard.limit ? " of " + std::to_string(*discard.limit) : "";
    if (discard.cause == Discard::Cause::delivery_limit) {
        return "the delivery limit" + value;
    }
    if (discard.cause == Discard::Cause::ttl) {
        return discard.limit ? "the TTL" + value + " ms" : "the messages' own TTL";
    }
    if (discard.byte_limit) {
        value += discard.limit ? " messages or " : " of ";
        value += std::to_string(*discard.byte_limit) + " bytes";
    }
    return "the length limit" + value;
}

bool opens_discard_window(const DiscardLimits& before, const DiscardLimits& after) {
    const bool is_rerouted = before.dead_letters && before.dead_letters != after.dead_letters;
    return is_rerouted || is_lowered(before.max_length, after.max_length) ||
           is_lowered(before.max_bytes, after.max_bytes) || is_lowered(before.ttl, after.ttl);
}

std::chrono::milliseconds discard_window(const DiscardLimits& limits) {
    constexpr std::chrono::milliseconds longest_ttl = std::chrono::hours(23);
    const auto ttl = std::min<std::uint64_t>(limits.ttl.value_or(0), longest_ttl.count());
    return std::chrono::hours(1) + std::chrono::milliseconds(ttl);
}

void append_discard(std::string& out, const Discard& discard) {
    out += static_cast<char>(discard.cause);
    append_log_time(out, discard.episode);
    append_log_time(out, discard.first);
    append_big_endian(out, discard.limit.value_or(absent_limit), 8);
    append_big_endian(out, discard.byte_limit.value_or(absent_limit), 8);
    const auto& route = discard.dead_letters;
    append_optional_text(out, route ? std::optional(route->exchange) : std::nullopt);
    append_optional_text(out, route ? route->key : std::nullopt);
    append_long_string(out, discard.cut_off);
    append_big_endian(out, discard.delivered, 8);
}

Discard read_discard(FieldReader& reader) {
    Discard discard{.cause = static_cast<Discard::Cause>(reader.number(1)),
                    .episode = read_log_time(reader),
                    .first = read_log_time(reader),
                    .limit = read_discard_limit(reader),
                    .byte_limit = read_discard_limit(reader)};
    if (discard.cause > Discard::Cause::delivery_limit) {
        throw Error(ErrorCode::failed, "invalid cause of a discard");
    }
    const auto exchange = read_optional_text(reader);
    const auto key = read_optional_text(reader);
    if (exchange) {
        discard.dead_letters = DeadLetterRoute{*exchange, key};
    }
    discard.cut_off = reader.long_string();
    discard.delivered = reader.number(8);
    return discard;
}

}  // namespace hot_backup
