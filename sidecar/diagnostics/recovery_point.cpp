#include "sidecar/diagnostics/recovery_point.hpp"

#include "sidecar/diagnostics/backup_description.hpp"

namespace hot_backup {
namespace {

std::int64_t set_back_since(const std::string& id, const ClockSteps& steps) {
    const auto later = steps.upper_bound(id);
    return later == steps.begin() ? 0 : std::prev(later)->second;
}

}  // namespace

RecoveryPoint recovery_point_of(const Repository& repository, const BackupOrigin& origin) {
    if (!omits_nothing(origin)) {
        return {};
    }
    const auto summary = repository.read_summary(origin.id);
    // A cluster's start is the earliest by any member's clock. A stopped node's data is older.
    return {origin.id, std::min(summary.started, summary.instant),
            summary.coverage && summary.coverage->transient_omitted > 0};
}

RecoveryPoint newer_of(const RecoveryPoint& one, const RecoveryPoint& other) {
    return other.id > one.id ? other : one;
}

RecoveryPoint older_of(const RecoveryPoint& one, const RecoveryPoint& other) {
    return other.id < one.id ? other : one;
}

ClockSteps largest_steps(const ClockSteps& one, const ClockSteps& other) {
    auto all = one;
    all.insert(other.begin(), other.end());
    for (auto& [id, step] : all) {
        step = std::max(set_back_since(id, one), set_back_since(id, other));
    }
    return all;
}

std::optional<std::chrono::seconds> loss_since(const RecoveryPoint& point,
                                               const ClockSteps& steps) {
    const auto loss =
        now() - point.time + std::chrono::milliseconds(set_back_since(point.id, steps));
    if (loss.count() < 0) {
        return std::nullopt;
    }
    return std::chrono::ceil<std::chrono::seconds>(loss);
}

std::string format_loss(std::chrono::seconds loss) {
    using namespace std::chrono;
    if (loss > hours(48)) {
        return format_age(ceil<days>(loss));
    }
    if (loss > hours(1)) {
        return format_age(ceil<hours>(loss));
    }
    return format_age(loss > minutes(1) ? ceil<minutes>(loss) : loss);
}

}  // namespace hot_backup
