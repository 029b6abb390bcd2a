// Best source: chooses where the messages of each queue come from, for a restore of `latest` or of
// a time. docs/reference/restore-queue-rules.md, "The source of each queue".
//
// In this order: the queue's Raft log, if it covers the time; the chosen backup; the last backup
// or off-site copy that has what the chosen one lacks. A backup that was named by its ID is the
// only source.
#pragma once

#include "sidecar/transfer/restore/backup_history.hpp"
#include "sidecar/transfer/restore/restore_source.hpp"
#include "sidecar/transfer/source/period_queues.hpp"

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace hot_backup {

class BestSource final : public QueueSource {
public:
    // The context outlives it.
    explicit BestSource(const SourceContext& job);

    // Corrects what the survey of the chosen backup has found about the queue.
    void choose(const QueueName& queue, QueueSurvey& survey);

    // These describe the choice. A queue that comes from the chosen backup alone has no result.
    std::optional<QueueResult> result_of(const QueueName& queue) const;
    SourceName name_of(const QueueName& queue) const;
    BackupQueues& files_of(const QueueName& queue);
    // One for each queue that is older than the chosen backup.
    const Failures& losses() const noexcept { return losses_; }

    Kind kind() const override { return Kind::files; }
    std::optional<std::uint64_t> count(const QueueName& queue) override;
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll& poll) override;

private:
    struct Choice {
        enum class Kind { raft_log, other_backup, transient_of_other_backup };

        Kind kind;
        std::uint64_t messages = 0;
        QueueResult result;
        std::shared_ptr<OpenedBackup> backup = {};
    };

    std::optional<Choice> try_raft_log(const QueueName& queue);
    std::optional<Choice> try_other_backup(const QueueName& queue, const Error& reason);
    std::optional<Choice> try_transient(const QueueName& queue);
    std::optional<Error> find_defect(const QueueName& queue, const QueueSurvey& survey);
    QueueResult report_older(const QueueName& queue, const BackupSet& backup,
                             const std::string& what, const std::string& reason);
    PeriodSource* replay();

    const SourceContext& job_;
    BackupHistory history_;
    std::map<QueueName, Choice> choices_;
    std::optional<bool> lacks_packs_;
    std::optional<std::unique_ptr<PeriodSource>> replay_;
    std::optional<QueueResult> replayed_;  // of the last replay; none if anything was unreadable
    bool is_replay_intact_ = true;
    Failures losses_;
};

}  // namespace hot_backup
