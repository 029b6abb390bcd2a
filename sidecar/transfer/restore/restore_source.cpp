#include "sidecar/transfer/restore/restore_source.hpp"

#include "sidecar/transfer/source/period_queues.hpp"

namespace hot_backup {

ChosenBackups choose_source_backups(const RestoreRequest& request,
                                    const RestoreEnvironment& environment, PinSet& pins,
                                    const WarningSink& warn) {
    const auto& repositories = environment.repositories;
    const auto& repository = repositories.front();
    const auto target_cluster = [&] { return environment.connect()->identity().cluster; };
    if (request.period) {
        const auto begun = find_interrupted_period(request, repository, target_cluster(), warn);
        auto period = begun ? *begun : environment.choose_period();
        if (!request.dry_run) {
            pins.add(repositories, period.all_backups());
        }
        const auto scope = request.full_scope();
        const auto id = find_definitions(repositories, period, scope.selection, scope.exclusion);
        return {read_origin(repository, id), std::move(period)};
    }
    const auto begun = find_interrupted_backup(request, repository, target_cluster, warn);
    auto origin = begun ? read_origin(repository, *begun) : environment.choose_backup();
    if (request.undo && !request.dry_run) {
        pins.add(repositories, request.undo->backups);
    } else if (!request.dry_run) {
        pins.add_one(repositories, origin.id);
    }
    return {std::move(origin)};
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
