#include "sidecar/repository/maintenance/verdict.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/maintenance/missing_data.hpp"
#include "sidecar/repository/maintenance/repair.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {

std::string_view name_of(BackupProblem problem) {
    constexpr std::array names{"corrupt",          "drill_failed", "missing_nodes",
                               "missing_messages", "not_bootable", "absent_parts"};
    return names.at(static_cast<std::size_t>(problem));
}

bool BackupCondition::has(BackupProblem problem) const {
    return std::ranges::contains(problems, problem);
}

std::string_view BackupCondition::verdict() const {
    return is_bad() ? "bad" : problems.empty() ? "good" : "degraded";
}

BackupJudge::BackupJudge(const Repository& repository)
    : damaged_(backups_with_recorded_damage(repository)) {}

BackupJudge BackupJudge::for_display(const Repository& repository) {
    try {
        return BackupJudge(repository);
    } catch (const SystemError&) {
        return {};
    }
}

BackupJudge BackupJudge::with_missing_packs(const Repository& repository,
                                            const std::string& only) && {
    try {
        damaged_.merge(backups_with_missing_packs(repository, only));
    } catch (const SystemError&) {
        // Backups are listed even where their packs cannot be. inspect_backup() reports that.
    }
    return std::move(*this);
}

BackupCondition BackupJudge::judge(const BackupOrigin& origin,
                                   const Annotations& annotations) const {
    BackupCondition condition;
    const auto add_if = [&](bool applies, BackupProblem problem) {
        if (applies) {
            condition.problems.push_back(problem);
        }
    };
    const auto failed = [](const std::optional<Check>& check) {
        return check && check->findings > 0;
    };
    add_if(has_damage(origin.id) || failed(annotations.verified), BackupProblem::corrupt);
    const auto drill = drill_of(origin, annotations);
    add_if(failed(drill), BackupProblem::drill_failed);
    add_if(!origin.missing_nodes().empty(), BackupProblem::missing_nodes);
    add_if(origin.lacks_messages, BackupProblem::missing_messages);
    add_if(!origin.bootable, BackupProblem::not_bootable);
    add_if(!origin.absent_parts.empty(), BackupProblem::absent_parts);
    condition.checked = (annotations.verified || drill) && !condition.is_bad();
    return condition;
}

std::optional<Check> drill_of(const BackupOrigin& origin, const Annotations& annotations) {
    const auto& drill = annotations.booted;
    const bool is_failed_rehearsal = drill && drill->findings > 0 &&
                                     !drill->rabbitmq_version.empty() &&
                                     drill->rabbitmq_version != origin.rabbitmq_version;
    return is_failed_rehearsal ? std::nullopt : drill;
}

std::string describe_problems(const BackupOrigin& origin, const BackupCondition& condition) {
    const std::array<std::string, 6> texts{"is corrupt",
                                           "failed its restore drill",
                                           "lacks " + joined(origin.missing_nodes(), ", "),
                                           "may lack messages",
                                           "is not bootable",
                                           describe_absent_parts(origin.absent_parts)};
    std::vector<std::string> found;
    for (const BackupProblem problem : condition.problems) {
        found.push_back(texts.at(static_cast<std::size_t>(problem)));
    }
    return joined(found, " and ");
}

Timestamp plausible_from(const BackupOrigin& origin) {
    constexpr std::chrono::minutes tolerated_skew{5};
    return origin.instant - tolerated_skew;
}

}  // namespace hot_backup
