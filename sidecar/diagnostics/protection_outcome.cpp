#include "sidecar/diagnostics/protection_outcome.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/diagnostics/problem_codes.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::chrono::seconds elapsed_since(Timestamp time) {
    return std::chrono::floor<std::chrono::seconds>(now() - time);
}

Json loss_json(const RecoveryPoint& point, const ClockSteps& steps) {
    const auto loss = point ? loss_since(point, steps) : std::nullopt;
    return loss ? Json(loss->count()) : Json();
}

// Text to follow "loses". `seconds` is from loss_json().
std::string loss_text(const RecoveryPoint& point, const Json& seconds) {
    if (seconds.is_null()) {
        return point ? "an unknown period (its backup is dated in the future)"
                     : "an unknown period (every backup omits something)";
    }
    return "the last " + format_loss(std::chrono::seconds(seconds.get<std::int64_t>())) +
           (point.omits_transient ? " and all transient messages" : "");
}

std::string coverage_sentence(const BackupFacts& backups) {
    if (!backups.is_counted) {
        return "The messages in the last backup were not counted.";
    }
    const auto covered =
        "The last backup covers about " + std::to_string(backups.covered_messages) + " of " +
        std::to_string(backups.covered_messages + backups.omitted_messages) + " messages";
    if (backups.unavailable_queues == 0) {
        return covered + '.';
    }
    return covered + ", not counting " + plural(backups.unavailable_queues, "queue", "queues") +
           " on missing nodes.";
}

std::string queue_loss_sentence(const OutcomeFacts& facts, const std::string& loss) {
    if (facts.undo_coverage == UndoCoverage::none) {
        return "Losing a queue now loses " + loss +
               (facts.is_logging ? ", or nothing if it is logged." : ".");
    }
    const bool has_exclusions = facts.undo_coverage == UndoCoverage::unless_excluded;
    return std::string(
               "Purging or deleting a queue loses no recent messages, unless it is a stream") +
           (has_exclusions ? " or excluded from the undo log." : ".");
}

}  // namespace

bool is_restorable(const BackupFacts& facts) {
    return facts.last_good && facts.inspection.problem.empty();
}

OrderedJson describe_protection(const OutcomeFacts& facts) {
    OrderedJson json;
    for (const auto* key : {"messages_covered", "messages_total", "queue_loss_seconds",
                            "machine_loss_seconds", "oldest_backup", "restore_proven"}) {
        json[key] = nullptr;
    }
    std::vector<std::string> lines;
    if (const auto& backups = facts.backups; is_restorable(backups)) {
        if (backups.is_counted) {
            json["messages_covered"] = backups.covered_messages;
        }
        if (backups.is_counted && backups.unavailable_queues == 0) {
            json["messages_total"] = backups.covered_messages + backups.omitted_messages;
        }
        const auto loss = loss_json(backups.recovery_point, facts.clock_steps);
        json["queue_loss_seconds"] = loss;
        json["oldest_backup"] = to_text(backups.oldest);
        lines = {coverage_sentence(backups),
                 "Backups go back " + format_age(elapsed_since(backups.oldest)) + '.',
                 queue_loss_sentence(facts, loss_text(backups.recovery_point, loss))};
    } else {
        lines = {"No backup in the repository is known to be restorable."};
    }
    const std::string machines = facts.is_of_cluster ? "all machines" : "this machine";
    if (facts.elsewhere) {
        const auto& [point, volume] = *facts.elsewhere;
        const auto loss = loss_json(point, facts.clock_steps);
        json["machine_loss_seconds"] = loss;
        lines.push_back("Losing " + machines + " loses " + loss_text(point, loss) +
                        (volume.empty() ? "." : ", if " + volume + " survives."));
    } else {
        lines.push_back("No backup is known to survive the loss of " + machines + '.');
    }
    if (facts.drill.passed) {
        json["restore_proven"] = to_text(facts.drill.time);
        lines.push_back("A restore was proven " + format_age(elapsed_since(facts.drill.time)) +
                        " ago.");
    } else {
        lines.emplace_back("No restore is proven.");
    }
    json["lines"] = lines;
    json["warnings"] = classify_accepted_codes(facts.accepted_warnings).warnings;
    if (!facts.recovery_warning.empty()) {
        json["warnings"].push_back(facts.recovery_warning);
    }
    return json;
}

}  // namespace hot_backup
