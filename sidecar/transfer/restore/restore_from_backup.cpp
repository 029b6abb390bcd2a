// The restore source for one backup. Its queues are counted in advance, and those that the readers
// decline are left to a sandbox.
#include "sidecar/transfer/restore/best_source.hpp"
#include "sidecar/transfer/restore/restore_source.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class RestoreFromBackup final : public RestoreSource {
public:
    explicit RestoreFromBackup(const SourceContext& job) : RestoreSource(job), queues_(job_) {}

    QueueSource& queues() override { return queues_; }
    BackupQueues& files_of(const QueueName& stream) override { return queues_.files_of(stream); }
    SourceName name_of(const QueueName& queue) const override { return queues_.name_of(queue); }
    Failures losses() const override { return queues_.losses(); }

    QueueSurvey survey(const TransferPlan& plan) override {
        // Its dry run reports the counts that it can read, but depends on no queue's files.
        if (job_.request.definitions_only) {
            return {survey_queues(plan, job_.files, nullptr, job_.request.boot).readable, {}, {}};
        }
        if (job_.request.allow_minority &&
            std::ranges::any_of(plan.delayed, &DelayedMessages::wanted)) {
            job_.gaps.check_node_local("delayed messages");
        }
        auto found = survey_queues(plan, job_.files, job_.journal.get(), job_.request.boot);
        for (const auto& planned : plan.queues) {
            const auto& queue = planned.move.from;
            queues_.choose(queue, found);
            if (queues_.result_of(queue)) {
                continue;
            }
            job_.gaps.warn_of_omissions(queue);
            if (const auto counts = found.readable.find(queue); counts != found.readable.end()) {
                job_.gaps.check_files(queue, counts->second);
            }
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

    void arrange(TransferPlan& plan, const QueueSurvey& survey) override {
        for (auto& queue : plan.queues) {
            if (const auto counts = survey.readable.find(queue.move.from);
                counts != survey.readable.end()) {
                queue.effort = delivery_effort(counts->second);
            }
        }
        const auto queues = delivery_order(plan, job_.request.keeps_deadlines());
        job_.files.expect_order(names_in_backup(queues));
    }

    void vouch(const QueueName& queue) override {
        job_.account.vouch(queues_.result_of(queue).value_or(job_.gaps.result_of(queue)));
    }

private:
    BestSource queues_;
};

}  // namespace

std::unique_ptr<RestoreSource> restore_from_backup(const SourceContext& job) {
    return std::make_unique<RestoreFromBackup>(job);
}

}  // namespace hot_backup
