#include "sidecar/definitions/queue_statistics.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/json_value.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace hot_backup {
namespace {

// Of names that have 255 bytes as a rule, each of which may have become six characters.
constexpr std::size_t longest_line = std::size_t{64} << 10;

using Number = std::optional<std::uint64_t> QueueStatistics::*;
constexpr std::array<std::pair<const char*, Number>, 12> numeric_statistics{{
    {"ready", &QueueStatistics::ready},
    {"unacknowledged", &QueueStatistics::unacknowledged},
    {"bytes", &QueueStatistics::bytes},
    {"persistent", &QueueStatistics::persistent},
    {"idle_since", &QueueStatistics::idle_since},
    {"first_offset", &QueueStatistics::first_offset},
    {"last_offset", &QueueStatistics::last_offset},
    {"held_persistent", &QueueStatistics::held_persistent},
    {"expected", &QueueStatistics::expected},
    {"transient_omitted", &QueueStatistics::transient_omitted},
    {"transient_included", &QueueStatistics::transient_included},
    {"expected_transient", &QueueStatistics::expected_transient},
}};

Error bad_statistics_line(std::uint64_t number, const std::string& reason) {
    return {ErrorCode::damaged,
            "line " + std::to_string(number) + " of the queue statistics " + reason,
            "Verify the backup. If it is intact, report this as a bug."};
}

}  // namespace

std::string to_line(const QueueStatistics& queue) {
    OrderedJson json{{"vhost", replace_invalid_utf8(queue.vhost)},
                     {"name", replace_invalid_utf8(queue.name)}};
    for (const auto& [key, number] : numeric_statistics) {
        if (queue.*number) {
            json[key] = *(queue.*number);
        }
    }
    if (queue.unflushed) {
        json["unflushed"] = true;
    }
    return json.dump() + '\n';
}

void QueueStatisticsReader::add(std::string_view piece) {
    for (;;) {
        const auto end = piece.find('\n');
        if (begun_.size() + std::min(end, piece.size()) > longest_line) {
            throw bad_statistics_line(lines_ + 1, "is too long");
        }
        if (end == std::string_view::npos) {
            begun_ += piece;
            return;
        }
        begun_ += piece.substr(0, end);
        consume_(parse_statistics_line(begun_, ++lines_));
        begun_.clear();
        piece.remove_prefix(end + 1);
    }
}

void QueueStatisticsReader::finish() const {
    if (!begun_.empty()) {
        throw bad_statistics_line(lines_ + 1, "is truncated");
    }
}

QueueStatistics parse_statistics_line(std::string_view line, std::uint64_t number) {
    const auto json = JsonValue::parse(line);
    if (!json || !json->is_object()) {
        throw bad_statistics_line(number, "is not a JSON object");
    }
    const auto text = [&](const char* key) {
        const auto found = json->member(key);
        if (!found || !found->text()) {
            throw bad_statistics_line(number, std::string("has no \"") + key + '"');
        }
        return *found->text();
    };
    QueueStatistics queue;
    queue.vhost = text("vhost");
    queue.name = text("name");
    for (const auto& [key, field] : numeric_statistics) {
        if (const auto found = json->member(key)) {
            queue.*field = found->number();
            if ((queue.*field).value_or(UINT64_MAX) > INT64_MAX) {
                throw bad_statistics_line(
                    number, std::string("has a \"") + key + "\" that is not from 0 to 2^63 - 1");
            }
        }
    }
    const auto unflushed = json->member("unflushed");
    queue.unflushed = unflushed && unflushed->source() == "true";
    return queue;
}

}  // namespace hot_backup
