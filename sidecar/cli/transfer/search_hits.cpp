#include "sidecar/cli/transfer/search_hits.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// In code points. Only the first for a regular expression, whose anchors would match in the rest.
OrderedJson highlighted_ranges(const std::string& text, const MessageChoice& choice) {
    auto ranges = OrderedJson::array();
    const Pattern pattern(
        choice.text, {.literal = !choice.regex, .any_case = choice.ignore_case, .unicode = true});
    const auto offset_of = [&](const char* place) {
        return std::count_if(text.data(), place,
                             [](char byte) { return !is_utf8_continuation(byte); });
    };
    for (std::string_view rest = text; ranges.empty() || !choice.regex;) {
        const auto match = pattern.find(rest);
        if (!match || match->empty()) {
            break;
        }
        const char* end = match->data() + match->size();
        ranges.push_back({offset_of(match->data()), offset_of(end)});
        rest = {end, text.data() + text.size()};
    }
    return ranges;
}

// Where the log that this backup stores begins. A node that was missing brings its part later.
Timestamp start_of_stored_log(std::size_t backup, const SearchResult& result,
                              const Repository& repository) {
    while (backup-- > 0) {
        if (origin_in_manifest(repository, result.backups[backup].id).missing_nodes().empty()) {
            return result.backups[backup].instant;
        }
    }
    const auto first = origin_in_manifest(repository, result.backups.front().id);
    return first.message_log ? first.message_log->from : first.instant;
}

OrderedJson hit_selector(const FoundMessage& found, const SearchResult& result,
                         const Repository& repository) {
    OrderedJson body;
    body["queues"].push_back(replace_invalid_utf8(queue_argument(found.queue)));
    if (!found.from_log) {
        body["messages"] = std::to_string(found.last.position + 1);
        return {{"backup", result.backups[found.last.backup].id}, {"body", body}};
    }
    body["since"] = to_text(start_of_stored_log(found.first_backup, result, repository));
    body["until"] = to_text(result.backups[found.first_backup].instant);
    body["only_digests"].push_back(found.digest);
    return {{"backup", "latest"}, {"body", body}};
}

}  // namespace

OrderedJson match_json(const FoundMessage& found, const SearchResult& result) {
    const auto& first = result.backups[found.first_backup];
    const auto& last = result.backups[found.last.backup];
    return {{"message_type", "match"},
            {"vhost", replace_invalid_utf8(found.queue.vhost)},
            {"queue", replace_invalid_utf8(found.queue.name)},
            {"first_backup", first.id},
            {"first_seen", to_text(first.instant)},
            {"last_backup", last.id},
            {"last_seen", to_text(last.instant)},
            {"number", found.from_log ? OrderedJson() : OrderedJson(found.last.position + 1)},
            {"exchange", replace_invalid_utf8(found.exchange)},
            {"routing_key", replace_invalid_utf8(found.routing_key)},
            {"body_bytes", found.body_bytes},
            {"excerpt", replace_invalid_utf8(found.excerpt.body)},
            {"found_in", replace_invalid_utf8(found.excerpt.field)},
            {"received", found.received ? OrderedJson(to_text(*found.received)) : OrderedJson()}};
}

OrderedJson hit_json(const FoundMessage& found, const SearchResult& result,
                     const MessageChoice& choice, const Repository& repository) {
    auto json = match_json(found, result);
    json["backup"] = result.backups[found.last.backup].id;
    json["excerpt_matches"] = highlighted_ranges(replace_invalid_utf8(found.excerpt.body), choice);
    json["found_in_matches"] =
        highlighted_ranges(replace_invalid_utf8(found.excerpt.field), choice);
    if (found.preview) {
        json["message"] = found.preview->to_json(0);
        json["message"].erase("number");
    }
    json["selector"] = hit_selector(found, result, repository);
    return json;
}

std::vector<std::string> restore_commands(const SearchResult& result, const Period& period,
                                          const Repository& repository) {
    constexpr auto in_log = SIZE_MAX;
    std::map<std::pair<QueueName, std::size_t>, std::vector<const FoundMessage*>> groups;
    for (const auto& found : result.messages) {
        groups[{found.queue, found.from_log ? in_log : found.last.backup}].push_back(&found);
    }
    std::vector<std::string> commands;
    for (const auto& [place, messages] : groups) {
        const auto& [queue, backup] = place;
        std::vector<std::string> selectors;
        for (const auto* found : messages) {
            selectors.push_back(found->from_log ? found->digest
                                                : std::to_string(found->last.position + 1));
        }
        auto command = "rabbitmq-hot-backup restore " +
                       (backup == in_log ? "" : result.backups[backup].id + ' ') + "--queue " +
                       shell_word(queue_argument(queue));
        if (backup == in_log) {
            command +=
                " --since " +
                to_text(std::max(
                    period.first_time(),
                    start_of_stored_log(messages.front()->first_backup, result, repository))) +
                " --until " +
                to_text(std::min(period.last_time(),
                                 result.backups[messages.back()->first_backup].instant)) +
                (period.consumed ? " --consumed" : "") + " --only-digest " + joined(selectors, ",");
        } else {
            command += " --message " + joined(selectors, ",");
        }
        commands.push_back(command + " --missing");
    }
    return commands;
}

}  // namespace hot_backup
