#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>
#include <array>
#include <ctime>

namespace hot_backup {
namespace {

std::string describe_time_zone(bool utc) {
    if (utc) {
        return "UTC";
    }
    const auto now = std::time(nullptr);
    std::tm local{};
    std::array<char, 64> text{};
    if (::localtime_r(&now, &local) == nullptr ||
        std::strftime(text.data(), text.size(), "local time (now %Z, UTC%z)", &local) == 0) {
        return "local time";
    }
    return text.data();
}

std::string describe(const RetentionReasons& reasons) {
    std::string text;
    for (const auto reason : reasons) {
        std::string word(name_of(reason));
        std::replace(word.begin(), word.end(), '_', ' ');
        text += (text.empty() ? "" : ", ") + word;
    }
    return text;
}

void report(const PruneDecision& candidate, bool dry_run, Output& output) {
    const auto& backup = candidate.backup;
    std::string line = backup.id + "  ";
    if (candidate.kept()) {
        line += "keep    " + describe(candidate.reasons);
    } else {
        line += (dry_run ? "would remove  " : "remove  ") + format_bytes(candidate.pack_bytes) +
                (backup.intact == false ? ", damaged" : "");
    }
    output.line(line + (candidate.problem.empty() ? "" : ": " + printable(candidate.problem)));

    OrderedJson json{{"message_type", "decision"}, {"backup", backup.id}};
    if (backup.readable) {
        json["node"] = backup.node;
        json["instant"] = to_text(backup.instant);
        json["pack_bytes"] = candidate.pack_bytes;
    } else {
        json["unreadable"] = candidate.problem;
    }
    json["keep"] = candidate.kept();
    json["reasons"] = OrderedJson::array();
    for (const auto reason : candidate.reasons) {
        json["reasons"].push_back(name_of(reason));
    }
    output.message(json);
}

void report_all(const PrunePlan& candidates, const PruneArguments& prune, Output& output) {
    output.line("days, weeks, months and years begin in " + describe_time_zone(prune.utc));
    for (const auto& candidate : candidates) {
        report(candidate, prune.dry_run, output);
    }
    const auto unreadable =
        std::count_if(candidates.begin(), candidates.end(),
                      [](const PruneDecision& candidate) { return !candidate.backup.readable; });
    if (unreadable > 0) {
        output.warning(plural(static_cast<std::uint64_t>(unreadable), "backup", "backups") +
                       " cannot be read and may hold packs of others: see `verify --all`, and "
                       "`delete` what is of no use");
    }
}

void summarize(const PrunePlan& plan, const PruneResult& result, const PruneArguments& prune,
               Output& output) {
    const auto kept = plan.size() - result.removed.size();
    output.line(plural(result.removed.size(), "backup", "backups") +
                (prune.dry_run ? " would be removed, " : " removed, ") + std::to_string(kept) +
                " kept, " + format_bytes(result.bytes_freed) +
                (prune.dry_run ? " would be freed" : " freed"));
    output.summary({{"dry_run", prune.dry_run},
                    {"time_zone", prune.utc ? "utc" : "local"},
                    {"kept", kept},
                    {"removed", result.removed},
                    {"bytes_freed", result.bytes_freed}});
}

}  // namespace

ExitCode prune_command(const Arguments& arguments, Output& output) {
    const auto& wanted = arguments.prune;
    const auto repository = open_repository(arguments.repository);
    const auto lock = wanted.dry_run
                          ? nullptr
                          : lock_for_writing(repository, "prune", arguments.retry_lock, output);
    const auto plan = plan_prune(repository, {.rules = wanted.rules, .utc = wanted.utc});
    report_all(plan, wanted, output);
    const auto result = lock ? prune(repository, *lock, plan) : predict_prune(repository, plan);
    for (const auto& decision : plan) {
        if (!decision.kept() && !std::ranges::binary_search(result.removed, decision.backup.id)) {
            output.warning("backup " + decision.backup.id + " stays: it was protected just now");
        }
    }
    summarize(plan, result, wanted, output);
    return exit_done;
}

}  // namespace hot_backup
