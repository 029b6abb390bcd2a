#include "sidecar/transfer/restore/restore_account.hpp"

#include "sidecar/base/moment.hpp"

namespace hot_backup {

void RestoreAccount::vouch(QueueResult result) {
    auto& entry = queues_[result.queue];
    entry.result = std::move(result);
    entry.is_vouched = true;
}

void RestoreAccount::add_gap(const QueueName& queue, const std::string& cause) {
    if (const auto entry = queues_.find(queue); entry != queues_.end()) {
        entry->second.losses.push_back(cause);
    }
}

void RestoreAccount::finish(const QueueName& queue, std::uint64_t present) {
    queues_.at(queue).is_finished = true;
    if (!request_.undo) {
        return;
    }
    if (const auto before = request_.undo->queues.at(queue).restored_before;
        before != 0U && before != present) {
        add_gap(queue,
                "it was restored since, and messages of that restore that consumers have taken are "
                "delivered again");
    }
}

QueueResult RestoreAccount::result_of(const Entry& entry) {
    auto result = entry.result;
    for (const auto& cause : entry.losses) {
        result.gaps.push_back({result.from, result.to, cause});
    }
    if (entry.losses.empty() && !(entry.is_vouched && entry.is_finished)) {
        result.gaps.push_back({result.from, result.to,
                               entry.is_finished ? "its source was not read to the end"
                                                 : "its restore did not finish"});
    }
    return result;
}

std::vector<QueueResult> RestoreAccount::results() const {
    std::vector<QueueResult> all;
    all.reserve(queues_.size());
    for (const auto& [name, entry] : queues_) {
        all.push_back(result_of(entry));
    }
    return all;
}

void RestoreAccount::begin_deliveries(const TransferPlan& plan) {
    for (const auto& queue : plan.queues) {
        auto& receipt = receipts_[queue.move.to] = {now()};
        if (request_.undo) {
            receipt.event = request_.undo->queues.at(queue.move.from).event;
        }
    }
    write_receipts(false);
}

void RestoreAccount::delivered(const QueueOutcome& outcome) {
    const auto& [from, to] = outcome.move;
    auto& receipt = receipts_.at(to);
    receipt.messages = outcome.messages;
    if (request_.rerouting) {
        return;
    }
    if (request_.undo && outcome.doubtful_end > outcome.doubtful_begin) {
        add_gap(from, "messages that were in flight at an interruption may be duplicated");
    }
    if (request_.undo && outcome.audit.may_have_evicted) {
        if (request_.allow_eviction) {
            queues_.at(from).result.not_covered.emplace_back(
                "messages that its length limit has evicted, as --allow-eviction permits");
        } else {
            add_gap(from, "it has reached its length limit, which may have evicted messages");
        }
    }
    finish(from, outcome.present.value_or(PresentCounts{}).messages);
    receipt.is_proven = result_of(queues_.at(from)).gaps.empty();
}

void RestoreAccount::end_deliveries() {
    if (receipts_.empty()) {
        return;
    }
    std::erase_if(receipts_, [&](const auto& one) {
        return !sent_.contains(one.first) && !(one.second.event && one.second.messages);
    });
    write_receipts(true);
    receipts_.clear();
}

void RestoreAccount::write_receipts(bool is_final) try {
    if (target_.plugin() != nullptr && (is_final || !receipts_.empty())) {
        add_receipt_line(*target_.plugin(), receipt_line(job_, is_final, receipts_));
    }
} catch (const Error& error) {
    if (request_.undo || error.code() != ErrorCode::failed) {
        throw;
    }
}

Error incomplete_result(const QueueResult& result, const std::string& hint) {
    const auto& [from, to, cause] = result.gaps.front();
    return {ErrorCode::failed,
            describe(result.queue) + " is not proven complete" +
                (from == to ? ""
                            : (from == Timestamp() ? " up" : " from " + moment_text(from)) +
                                  " to " + moment_text(to)) +
                ": " + cause,
            hint};
}

}  // namespace hot_backup
