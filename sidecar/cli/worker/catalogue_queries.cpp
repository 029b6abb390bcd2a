#include "sidecar/cli/worker/catalogue_queries.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/pattern.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <ranges>
#include <set>
#include <span>

namespace hot_backup {
namespace {

using Selection = std::vector<const ListedBackup*>;

// Bounds the backtracking of a regular expression in one text, and its time for the whole list.
constexpr std::uint32_t name_match_steps = 100'000;
constexpr std::chrono::seconds name_filter_time{3};
constexpr std::size_t most_timeline_tags = 100;

std::optional<UnixMilliseconds> time_in_query(const Json& query, const char* key) {
    if (!query.contains(key)) {
        return std::nullopt;
    }
    return UnixMilliseconds(std::chrono::milliseconds(query.at(key).get<std::int64_t>()));
}

std::string api_time(UnixMilliseconds time) {
    return std::format("{:%FT%T}Z", time);
}

// The parameters `from`, `to`, `tag`, `since` and `until`.
class RangeFilter {
public:
    explicit RangeFilter(const Json& query)
        : from_(query.value("from", "")),
          to_(query.value("to", "")),
          tag_(query.value("tag", "")),
          since_(time_in_query(query, "since")),
          until_(time_in_query(query, "until")) {}

    bool matches(const ListedBackup& backup) const {
        const bool is_in_range = backup.id >= from_ && (to_.empty() || backup.id <= to_);
        const bool has_tag = tag_.empty() || std::ranges::contains(backup.tags, tag_);
        const bool is_late_enough = !since_ || (backup.instant && backup.instant >= since_);
        const bool is_early_enough = !until_ || (backup.instant && backup.instant <= until_);
        return is_in_range && has_tag && is_late_enough && is_early_enough;
    }

private:
    std::string from_;
    std::string to_;
    std::string tag_;
    std::optional<UnixMilliseconds> since_;
    std::optional<UnixMilliseconds> until_;
};

// The parameter `name`, which searches what the page shows of a backup: its ID, tags, protection
// and time.
class NameFilter {
public:
    explicit NameFilter(const Json& query) : pattern_(compile(query)) {
        if (query.contains("utc_offset")) {
            offset_ = std::chrono::minutes(query.at("utc_offset").get<int>());
        }
    }

    bool matches(const ListedBackup& backup) const {
        const auto has_name = [&](const std::string& text) { return matches_text(text); };
        const bool is_in_protection =
            backup.is_protected && (has_name("kept") || has_name(backup.protection_reason));
        return has_name(backup.id) || std::ranges::any_of(backup.tags, has_name) ||
               is_in_protection ||
               (offset_ && backup.instant && has_name(clock_time(*backup.instant, *offset_)));
    }

private:
    static Pattern compile(const Json& query) try {
        return {query.at("name").get<std::string>(),
                {.literal = !query.value("use_regex", false),
                 .any_case = true,
                 .unicode = true,
                 .most_steps = name_match_steps}};
    } catch (const Error& error) {
        throw Error(ErrorCode::usage,
                    std::string("\"name\" is not a valid regular expression: ") + error.what());
    }

    static std::string clock_time(UnixMilliseconds time, std::chrono::minutes offset) {
        const auto local = std::chrono::floor<std::chrono::seconds>(time) + offset;
        const auto minutes = std::chrono::abs(offset).count();
        const auto zone = std::format("{}{:02}:{:02}", offset.count() < 0 ? '-' : '+', minutes / 60,
                                      minutes % 60);
        return std::format("{:%F %T} UTC{}", local, minutes == 0 ? "" : zone);
    }

    static Error too_expensive() {
        return {ErrorCode::usage, "the regular expression in \"name\" is too expensive",
                "Avoid nested repetition, such as (.*)*."};
    }

    bool matches_text(const std::string& text) const {
        if (std::chrono::steady_clock::now() > deadline_) {
            throw too_expensive();
        }
        try {
            return pattern_.matches(text);
        } catch (const Error&) {
            throw too_expensive();
        }
    }

    Pattern pattern_;
    std::optional<std::chrono::minutes> offset_;
    std::chrono::steady_clock::time_point deadline_ =
        std::chrono::steady_clock::now() + name_filter_time;
};

// A field, or a field of a field: `cut.pause_us`. Null if it is absent.
Json field_at(Json value, const std::string& path) {
    for (const auto part : std::views::split(path, '.')) {
        const std::string key(part.begin(), part.end());
        value = value.contains(key) ? Json(std::move(value[key])) : Json();
    }
    return value;
}

void sort_by_field(Selection& selection, const std::string& path) {
    std::vector<std::pair<Json, const ListedBackup*>> keyed;
    for (const auto* backup : selection) {
        keyed.emplace_back(field_at(backup->to_json(), path), backup);
    }
    std::ranges::stable_sort(keyed, [](auto& one, auto& other) { return one.first < other.first; });
    selection = keyed | std::views::values | std::ranges::to<Selection>();
}

// Newest first, unless sorted.
Json page_of_backups(const BackupCatalogue& catalogue, const Json& query) {
    const RangeFilter range(query);
    Selection selection;
    for (const auto& backup : catalogue.backups() | std::views::reverse) {
        if (range.matches(backup)) {
            selection.push_back(&backup);
        }
    }
    const auto total = selection.size();
    if (!query.value("name", "").empty()) {
        const NameFilter name(query);
        std::erase_if(selection, [&](const auto* backup) { return !name.matches(*backup); });
    }
    if (const auto path = query.value("sort", ""); !path.empty()) {
        sort_by_field(selection, path);
        if (query.value("sort_reverse", false)) {
            std::ranges::reverse(selection);
        }
    }
    std::string items;
    const auto first = std::min(query.value("offset", std::size_t{0}), selection.size());
    const auto count = std::min(query.value("limit", selection.size()), selection.size() - first);
    for (const auto* backup : std::span(selection).subspan(first, count)) {
        items += (items.empty() ? "" : ",") + to_line(backup->to_json());
    }
    return {{"total", total}, {"matched", selection.size()}, {"text", '[' + items + ']'}};
}

// With `at`, the last one at or before that time. Otherwise the newest readable one, and the
// unreadable ones that are newer. A change must concern a backup that the node manages.
Json latest_backup(const BackupCatalogue& catalogue, const Json& query) {
    const bool is_for_change = query.at("purpose") == "change";
    const auto is_eligible = [&](const ListedBackup& backup) {
        return is_for_change ? backup.is_managed()
                             : backup.relation != "concurrent_timeline" && !backup.only_by_id;
    };
    const auto moment = time_in_query(query, "at");
    const ListedBackup* latest = nullptr;
    std::vector<std::string> unreadable;
    for (const auto& backup : catalogue.backups() | std::views::filter(is_eligible)) {
        if (moment) {
            const bool is_better = backup.instant && backup.instant <= moment &&
                                   (latest == nullptr || backup.instant >= latest->instant);
            latest = is_better ? &backup : latest;
        } else if (backup.is_readable()) {
            latest = &backup;
            unreadable.clear();
        } else {
            unreadable.push_back(backup.id);
        }
    }
    if (latest == nullptr) {
        const auto id = unreadable.empty() ? Json() : Json(unreadable.back());
        return {{"backup", id}, {"unreadable", Json::array()}};
    }
    return {{"backup", latest->id}, {"unreadable", unreadable}};
}

// How the backup's origin differs from this node.
std::string foreign_origin(const ListedBackup& backup) {
    if (backup.relation == "other_identity") {
        return "identity";
    }
    if (backup.relation == "other_timeline") {
        return "timeline";
    }
    return backup.relation == "concurrent_timeline" ? backup.relation : "node";
}

Json timeline_point(const ListedBackup& backup) {
    Json point{{"backup", backup.id},
               {"instant", backup.instant_text},
               {"bytes", backup.bytes},
               {"pause_us", or_null(backup.pause_us)},
               {"verified", backup.verified ? Json(backup.verified->outcome) : Json()}};
    if (!backup.is_own()) {
        point["foreign"] = foreign_origin(backup);
    }
    return point;
}

Json timeline_points(const BackupCatalogue& catalogue, const Selection& readable,
                     const std::string& known_stamp) {
    const bool has_changed =
        catalogue.stamp() != known_stamp || known_stamp == BackupCatalogue::no_stamp;
    auto points = Json::array();
    if (has_changed) {
        for (const auto* backup : readable | std::views::reverse) {
            points.push_back(timeline_point(*backup));
        }
    }
    return {{"stamp", catalogue.stamp()}, {"changed", has_changed}, {"backups", points}};
}

Json timeline_bucket(UnixMilliseconds since, UnixMilliseconds until, const Selection& inside) {
    const auto& newest = *inside.back();
    const auto* slowest = std::ranges::max(inside, {}, &ListedBackup::pause_us);
    return {{"since", api_time(since)},
            {"until", api_time(until)},
            {"backup", newest.id},
            {"instant", newest.instant_text},
            {"bytes", newest.bytes},
            {"messages", or_null(newest.messages)},
            {"count", inside.size()},
            {"damaged", std::ranges::count_if(inside, &ListedBackup::has_failed_verification)},
            {"foreign", std::ranges::count_if(inside, std::not_fn(&ListedBackup::is_own))},
            {"pause_us", or_null(slowest->pause_us)}};
}

// Divides the period into buckets of equal length, and omits the empty ones.
Json timeline_buckets(Selection readable, const Json& query) {
    Json timeline{{"since", nullptr}, {"until", nullptr}, {"first", nullptr}, {"last", nullptr}};
    timeline["total_count"] = readable.size();
    timeline["tags"] = timeline["buckets"] = Json::array();
    if (readable.empty()) {
        return timeline;
    }
    std::ranges::stable_sort(readable, {}, &ListedBackup::instant);
    const auto first = readable.front()->instant.value();
    const auto last = readable.back()->instant.value();
    const auto since = time_in_query(query, "since").value_or(first);
    const auto until = time_in_query(query, "until").value_or(last);
    const std::chrono::milliseconds tick{1};
    const auto width = (until - since) / query.at("buckets").get<int>() + tick;

    const RangeFilter range(query);
    std::set<std::string> tags;
    std::map<UnixMilliseconds, Selection> by_start;
    for (const auto* backup : readable) {
        tags.insert(backup->tags.begin(), backup->tags.end());
        if (range.matches(*backup)) {
            const auto instant = backup->instant.value();
            by_start[instant - (instant - since) % width].push_back(backup);
        }
    }
    for (const auto& [start, inside] : by_start) {
        const auto end = std::min(until, start + width - tick);
        timeline["buckets"].push_back(timeline_bucket(start, end, inside));
    }
    for (const auto& tag : tags | std::views::take(most_timeline_tags)) {
        timeline["tags"].push_back(tag);
    }
    timeline.update({{"since", api_time(since)},
                     {"until", api_time(until)},
                     {"first", api_time(first)},
                     {"last", api_time(last)}});
    return timeline;
}

Json timeline_of_backups(const BackupCatalogue& catalogue, const Json& query) {
    Selection readable;
    for (const auto& backup : catalogue.backups()) {
        if (backup.is_readable()) {
            readable.push_back(&backup);
        }
    }
    if (query.contains("buckets")) {
        return {{"text", to_line(timeline_buckets(std::move(readable), query))}};
    }
    return {{"text", to_line(timeline_points(catalogue, readable, query.value("unless", "")))}};
}

}  // namespace

Json answer_query(const BackupCatalogue& catalogue, const Json& query) {
    const std::string kind = query.at("kind");
    if (kind == "backup") {
        const auto* backup = catalogue.find(query.at("id"));
        return backup == nullptr ? Json() : backup->to_json();
    }
    if (kind == "latest") {
        return latest_backup(catalogue, query);
    }
    return kind == "page" ? page_of_backups(catalogue, query)
                          : timeline_of_backups(catalogue, query);
}

}  // namespace hot_backup
