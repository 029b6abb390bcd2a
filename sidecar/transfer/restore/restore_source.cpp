#include "sidecar/transfer/restore/restore_source.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/transfer/restore/backup_history.hpp"
#include "sidecar/transfer/source/period_queues.hpp"

namespace hot_backup {

namespace {

// Replaces `origin` if its definitions are missing, and returns why.
std::optional<Error> fall_back_to_readable(const std::vector<Repository>& repositories,
                                           BackupOrigin& origin) {
    const auto reason = find_missing_definitions(repositories, origin.id);
    const auto earlier = reason ? BackupHistory(repositories, origin.id, {}, throw_if_interrupted)
                                      .find_last_with_definitions()
                                : std::nullopt;
    if (!earlier) {
        return std::nullopt;
    }
    const auto newest = std::exchange(origin, *earlier);
    return older_backup_used(origin.id, origin.instant, newest.id, newest.instant, reason->what());
}

}  // namespace

Error older_backup_used(const std::string& used, Timestamp used_instant, const std::string& newest,
                        Timestamp newest_instant, const std::string& reason) {
    return {ErrorCode::failed,
            "backup " + used + " was used, which is " + span_text(newest_instant - used_instant) +
                " older than " + newest + ": " + reason,
            "The broker lacks the messages that arrived after " + moment_text(used_instant) +
                ", and repeats those that were consumed since."};
}

ChosenBackups choose_source_backups(const RestoreRequest& request,
                                    const RestoreEnvironment& environment, PinSet& pins,
                                    const WarningSink& warn) {
    const auto& repositories = environment.repositories;
    const auto& repository = repositories.front();
    const auto target_cluster = [&] { return environment.connect()->identity().cluster; };
    if (request.period) {
        const auto begun = find_interrupted_period(request, repository, target_cluster(), warn);
        auto period = begun ? *begun : environment.choose_period();
        if (request.pins_backups()) {
            pins.add(repositories, period.all_backups());
        }
        const auto scope = request.full_scope();
        const auto id = find_definitions(repositories, period, scope.selection, scope.exclusion);
        return {read_origin(repository, id), std::move(period)};
    }
    const auto begun = find_interrupted_backup(request, repository, target_cluster, warn);
    auto origin = begun ? read_origin(repository, *begun) : environment.choose_backup();
    std::optional<Error> passed_over;
    if (!request.selector.empty() && !begun) {
        passed_over = fall_back_to_readable(repositories, origin);
    }
    if (request.undo && request.pins_backups()) {
        pins.add(repositories, request.undo->backups);
    } else if (request.pins_backups()) {
        pins.add_one(repositories, origin.id);
    }
    return {std::move(origin), std::nullopt, std::move(passed_over)};
}

QueueResult RestoreSource::asked() const {
    return {{}, QueueResult::Source::backup, job_.backup.instant, job_.backup.instant};
}

TransferPlan RestoreSource::plan() {
    auto snapshot = job_.files.metadata();
    return plan_transfer(snapshot, job_.backup.rabbitmq_version, job_.target, job_.scope);
}

std::unique_ptr<RestoreSource> open_restore_source(const ChosenBackups& backups,
                                                   const SourceContext& job) {
    if (job.request.undo) {
        return restore_from_undo(job, *job.request.undo);
    }
    return backups.period ? restore_from_period(job, *backups.period) : restore_from_backup(job);
}

}  // namespace hot_backup
