#include "sidecar/cli/output/origin_output.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/repository/lineage/backup_choice.hpp"

#include <algorithm>

namespace hot_backup {

// The count is an estimate: the queues are not read.
std::string describe_origin(const BackupOrigin& origin) {
    return "backup " + origin.id + " of " + source_name(origin) + ": " +
           plural(origin.queues, "queue", "queues") + ", " +
           (origin.messages ? "~" + plural(*origin.messages, "message", "messages")
                            : "messages not counted");
}

std::string describe_restored(const BackupOrigin& origin) {
    const auto age = std::chrono::floor<std::chrono::seconds>(now() - origin.instant);
    return describe_origin(origin) + ", from " + moment_text(origin.instant) +
           (age.count() < 0 ? "" : ", " + span_text(age) + " ago");
}

OrderedJson to_json(const BackupOrigin& origin) {
    OrderedJson json{{"backup", origin.id},
                     {origin.of_cluster ? "cluster" : "node", origin.name},
                     {"instant", to_text(origin.instant)},
                     {"queues", origin.queues}};
    if (origin.messages) {
        json["messages"] = *origin.messages;
    }
    if (!origin.identity.empty()) {
        json["identity"] = origin.identity;
    }
    if (origin.timeline != initial_timeline) {
        json["timeline"] = origin.timeline;
    }
    return json;
}

void warn_of_missing_nodes(const BackupOrigin& origin, Output& output) {
    if (const auto missing = origin.missing_nodes(); !missing.empty()) {
        const auto text = "backup " + origin.id + " is degraded: it lacks " + joined(missing, ", ");
        output.warning(text + ". `show` lists the affected queues");
        output.message({{"message_type", "degraded"},
                        {"backup", origin.id},
                        {"missing", missing},
                        {"message", text}});
    }
}

void print_candidate(const BackupOrigin& candidate, Output& output) {
    OrderedJson json{{"message_type", "candidate"}};
    json.update(to_json(candidate));
    output.message(json);
}

Error ambiguous_choice(const std::vector<const BackupOrigin*>& candidates, Output& output) {
    const bool timelines_differ = std::ranges::any_of(candidates, [&](const BackupOrigin* one) {
        return one->timeline != candidates.front()->timeline;
    });
    std::string hint = std::string("Choose one with --source NODE, --source IDENTITY") +
                       (timelines_differ ? ", --source TIMELINE" : "") + " or its ID:";
    for (const BackupOrigin* candidate : candidates) {
        hint += ' ' + describe_origin(*candidate) +
                (candidate->identity.empty()
                     ? ""
                     : " (identity " + candidate->identity +
                           (timelines_differ ? ", timeline " + candidate->timeline : "") + ')') +
                (candidate == candidates.back() ? '.' : ';');
        print_candidate(*candidate, output);
    }
    return {ErrorCode::usage,
            "the choice of a backup is ambiguous: the repository has backups of " +
                std::to_string(candidates.size()) + " matching brokers, identities or timelines",
            hint};
}

void warn_of_other_data(const std::vector<BackupOrigin>& origins, const BackupOrigin& chosen,
                        Output& output) {
    const auto report = [&](const char* type, const BackupOrigin& other, const std::string& text) {
        output.warning(text + ", last in " + describe_origin(other) + ". This is " +
                       describe_origin(chosen));
        OrderedJson json{{"message_type", type}};
        json.update(to_json(other));
        output.message(json);
    };
    for (const BackupOrigin* other : other_identities(origins, chosen)) {
        const bool is_predecessor = other->position < chosen.position &&
                                    std::ranges::contains(chosen.supersedes, other->identity);
        if (is_predecessor) {
            continue;
        }
        report("other_identity", *other,
               source_name(chosen) + " was also backed up with other data (identity " +
                   other->identity + ')');
    }
    for (const BackupOrigin* other : other_timelines(origins, chosen)) {
        report("other_timeline", *other,
               "this data was restored or cloned, and timeline " + chosen.head +
                   " is not the confirmed successor of timeline " + other->head);
    }
}

}  // namespace hot_backup
