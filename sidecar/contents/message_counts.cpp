#include "sidecar/contents/message_counts.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/repository/format/names.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Not an Error, so that no reader takes it for damage.
struct BudgetExceeded {};

class BudgetMeter {
public:
    explicit BudgetMeter(const std::optional<ReadBudget>& budget) : left_(budget) {}

    void spend(std::uint64_t bytes) {
        throw_if_interrupted();
        if (!left_) {
            return;
        }
        if (bytes > left_->bytes || std::chrono::steady_clock::now() - start_ >= left_->time) {
            throw BudgetExceeded();
        }
        left_->bytes -= bytes;
    }

private:
    std::optional<ReadBudget> left_;
    std::chrono::steady_clock::time_point start_ = std::chrono::steady_clock::now();
};

// The first quorum queue pays for the write-ahead logs of all, so other small queues go before it.
std::uint64_t expected_effort(const StoredQueue* queue) {
    constexpr std::uint64_t write_ahead_logs = 10'000;
    return messages_of(*queue).value_or(0) +
           (queue->type == QueueType::quorum ? write_ahead_logs : 0);
}

void take_counts(StoredQueue& queue, const QueueCounts& counts) {
    auto& known = queue.statistics;
    const auto estimate = messages_of(queue);
    if (counts.messages == 0 && known.bytes && queue.type != QueueType::stream) {
        known.bytes = 0;
    } else if (estimate != counts.messages) {
        queue.bytes_estimated = known.bytes.has_value();
    }
    queue.unacknowledged_estimated = !counts.unacknowledged && counts.messages > 0;
    known.unacknowledged =
        counts.unacknowledged.value_or(std::min(known.unacknowledged.value_or(0), counts.messages));
    known.ready = counts.messages - *known.unacknowledged;
    known.first_offset = counts.first_offset;
    known.last_offset = counts.last_offset;
    queue.exact = true;
    queue.shortfall = find_shortfall(known, counts.messages, counts.transient);
}

std::string reason_of(const Error& error) {
    if (error.code() == ErrorCode::interrupted) {
        throw error;
    }
    return error.what();
}

// Returns whether the queue is damaged.
bool count_queue(StoredQueue& queue, BackupQueues& files, BudgetMeter& meter) {
    try {
        meter.spend(0);
        take_counts(queue, files.open({queue.statistics.vhost, queue.statistics.name})->counts());
    } catch (const BudgetExceeded&) {
        queue.estimate_reason = "the read budget is used up; --exact lifts it";
    } catch (const Error& error) {
        queue.estimate_reason = reason_of(error);
        return error.code() == ErrorCode::damaged;
    }
    return false;
}

}  // namespace

ReadBudget default_read_budget(const Repository& repository) {
    return {std::uint64_t{is_in_store(repository.directory()) ? 256U : 2048U} << 20,
            std::chrono::seconds(10)};
}

bool count_messages(const std::vector<Repository>& repositories, const std::string& backup_id,
                    std::vector<StoredQueue*> queues, const std::optional<ReadBudget>& budget) {
    if (queues.empty()) {
        return false;
    }
    std::ranges::stable_sort(queues, {}, expected_effort);
    try {
        const auto backup = find_backup_set(repositories, backup_id);
        BudgetMeter meter(budget);
        BackupQueues files(backup, [&](std::uint64_t bytes) { meter.spend(bytes); });
        bool damaged = false;
        for (auto* queue : queues) {
            damaged |= count_queue(*queue, files, meter);
        }
        return damaged;
    } catch (const Error& error) {
        const auto reason = reason_of(error);
        for (auto* queue : queues) {
            queue->estimate_reason = reason;
        }
        return error.code() == ErrorCode::damaged;
    }
}

}  // namespace hot_backup
