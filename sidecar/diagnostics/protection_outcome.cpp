#include "sidecar/diagnostics/protection_outcome.hpp"

#include "sidecar/diagnostics/backup_description.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::chrono::seconds elapsed_since(Timestamp time) {
    return std::max(std::chrono::seconds(0),
                    std::chrono::floor<std::chrono::seconds>(now() - time));
}

std::string coverage_sentence(const BackupFacts& backups) {
    if (!backups.is_counted) {
        return "The messages in the last backup were not counted.";
    }
    return "The last backup covers about " + std::to_string(backups.covered_messages) + " of " +
           std::to_string(backups.covered_messages + backups.omitted_messages) + " messages.";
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
            json["messages_total"] = backups.covered_messages + backups.omitted_messages;
        }
        const auto age = elapsed_since(backups.last_good.instant);
        json["queue_loss_seconds"] = age.count();
        json["oldest_backup"] = to_text(backups.oldest);
        lines = {coverage_sentence(backups),
                 "Backups go back " + format_age(elapsed_since(backups.oldest)) + '.',
                 "Losing a queue now loses the last " + format_age(age) +
                     (facts.is_logging ? ", or nothing if it is logged." : ".")};
    } else {
        lines = {"No backup in the repository is known to be restorable."};
    }
    const std::string machines = facts.is_of_cluster ? "all machines" : "this machine";
    if (facts.elsewhere) {
        const auto age = elapsed_since(facts.elsewhere->instant);
        json["machine_loss_seconds"] = age.count();
        lines.push_back("Losing " + machines + " loses the last " + format_age(age) +
                        (facts.elsewhere->is_remote ? "." : ", if the backup volume survives."));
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
    return json;
}

}  // namespace hot_backup
