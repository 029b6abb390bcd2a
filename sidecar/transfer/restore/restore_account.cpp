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
        auto& receipts = receipts_[queue.move.to];
        if (!request_.undo) {
            receipts = {Receipt{now()}};
            continue;
        }
        for (const auto& part : request_.undo->queues.at(queue.move.from).parts) {
            receipts.push_back({now(), part.event});
        }
    }
    write_receipts(false);
}

void RestoreAccount::delivered(const QueueOutcome& outcome) {
    const auto& [from, to] = outcome.move;
    auto& receipt = receipts_.at(to).front();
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
    if (request_.undo) {
        complete_undo_receipts(outcome);
    }
}

// If the queue already had some of the messages, only the sum of the receipts' counts is exact.
void RestoreAccount::complete_undo_receipts(const QueueOutcome& outcome) {
    const auto& parts = request_.undo->queues.at(outcome.move.from).parts;
    auto& receipts = receipts_.at(outcome.move.to);
    auto left = outcome.messages;
    for (std::size_t n = 0; n < parts.size(); ++n) {
        const auto share = n + 1 == parts.size() ? left : std::min(left, parts[n].messages);
        left -= share;
        receipts[n].messages = share;
        receipts[n].is_proven = parts[n].is_exact && queues_.at(outcome.move.from).losses.empty();
    }
}

void RestoreAccount::end_deliveries() {
    write_receipts(true);
    receipts_.clear();
}

// A line has one receipt for each queue, so further events of a queue count as further jobs.
void RestoreAccount::write_receipts(bool is_final) {
    std::vector<std::map<QueueName, Receipt>> jobs;
    for (const auto& [queue, receipts] : receipts_) {
        jobs.resize(std::max(jobs.size(), receipts.size()));
        const bool is_finished_undo = receipts.front().event && receipts.front().messages;
        if (is_final && !sent_.contains(queue) && !is_finished_undo) {
            continue;
        }
        for (std::size_t n = 0; n < receipts.size(); ++n) {
            jobs[n][queue] = receipts[n];
        }
    }
    std::string lines;
    for (std::size_t n = 0; n < jobs.size(); ++n) {
        lines += receipt_line(n == 0 ? job_ : job_ + '-' + std::to_string(n), is_final, jobs[n]);
    }
    if (target_.plugin() != nullptr && !lines.empty()) {
        add_receipt_line(*target_.plugin(), lines);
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
