// Restore progress: adds up the queues of a restore for the progress line.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

namespace hot_backup {

class RestoreProgress {
public:
    void surveyed(const QueueSurvey& survey) { counts_ = survey.readable; }
    // In delivery order. Unless every queue was counted, each has a total of its own.
    void begin(const std::vector<PlannedQueue>& queues);
    void show(const PlannedQueue& queue, WorkDone work, Output& output);

private:
    struct Place {
        std::size_t number = 0;
        std::uint64_t messages_before = 0;
    };

    void turn_to(const PlannedQueue& queue);

    std::map<QueueName, QueueCounts> counts_;
    std::map<QueueName, Place> places_;
    std::uint64_t total_ = 0;
    bool all_counted_ = true;

    const PlannedQueue* current_ = nullptr;
    std::string task_;
    std::optional<std::uint64_t> offset_;  // of the current queue in the total
};

}  // namespace hot_backup
