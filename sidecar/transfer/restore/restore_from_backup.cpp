// The restore source for one backup. Its queues are counted in advance, and those that the readers
// decline are left to a sandbox.
#include "sidecar/transfer/restore/restore_source.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class RestoreFromBackup final : public RestoreSource {
public:
    explicit RestoreFromBackup(const SourceContext& job) : RestoreSource(job), queues_(job.files) {}

    QueueSource& queues() override { return queues_; }

    QueueSurvey survey(const TransferPlan& plan) override {
        // Its dry run reports the counts that it can read, but depends on no queue's files.
        if (job_.request.definitions_only) {
            return {survey_queues(plan, job_.files, nullptr, job_.request.boot).readable, {}, {}};
        }
        for (const auto& queue : plan.queues) {
            job_.gaps.warn_of_omissions(queue.move.from);
        }
        if (job_.request.allow_minority &&
            std::ranges::any_of(plan.delayed, &DelayedMessages::wanted)) {
            job_.gaps.check_node_local("delayed messages");
        }
        auto found = survey_queues(plan, job_.files, job_.journal.get(), job_.request.boot);
        for (const auto& [queue, counts] : found.readable) {
            job_.gaps.check_files(queue, counts);
        }
        job_.listener.surveyed(found);
        return found;
    }

    void survey_for_routing(const QueueName& queue, const MessageChoice& choice) override {
        job_.gaps.warn_of_omissions(queue);
        const auto counts = job_.files.open(queue)->counts();
        job_.gaps.check_files(queue, counts);
        job_.listener.surveyed({{{queue, counts}}, {}, {}});
        require_numbers(choice, queue, counts.messages);
    }

    void vouch(const QueueName& queue) override { job_.account.vouch(job_.gaps.result_of(queue)); }

private:
    FileSource queues_;
};

}  // namespace

std::unique_ptr<RestoreSource> restore_from_backup(const SourceContext& job) {
    return std::make_unique<RestoreFromBackup>(job);
}

}  // namespace hot_backup
