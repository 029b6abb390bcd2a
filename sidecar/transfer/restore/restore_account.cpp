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

void RestoreAccount::begin_deliveries(const TransferPlan& plan, const ReceiptJob& job,
                                      const std::map<QueueName, DeliveryRecord>& records) {
    for (const auto& [name, record] : records) {
        receipts_[name] = {Receipt{.time = now(), .delivery = record, .job = job}};
    }
    for (const auto& queue : request_.undo ? plan.queues : std::vector<PlannedQueue>()) {
        auto& receipts = receipts_.at(queue.move.to);
        const auto& parts = request_.undo->queues.at(queue.move.from).parts;
        receipts.resize(parts.size(), receipts.front());
        for (std::size_t n = 0; n < parts.size(); ++n) {
            receipts[n].event = parts[n].event;
            receipts[n].delivery.is_declared &= n == 0;
        }
    }
    write_receipts(false);
}

void RestoreAccount::delivered(const QueueOutcome& outcome) {
    const auto& [from, to] = outcome.move;
    const bool is_exchange = outcome.destination == Destination::exchange;
    auto& receipts = receipts_.at(is_exchange ? receipt_name_of_exchange(to) : to);
    for (auto& each : receipts) {
        each.delivery.arrivals = outcome.arrivals;
        each.delivery.queue = outcome.identity;
    }
    auto& receipt = receipts.front();
    receipt.messages = outcome.messages;
    if (is_exchange) {
        return;
    }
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
    const auto skipped = outcome.present.value_or(PresentCounts{});
    finish(from, skipped.messages + skipped.restored_earlier);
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

void RestoreAccount::abandon_deliveries(const Error& cause) {
    if (cause.code() == ErrorCode::unreachable) {
        return;
    }
    with_grace_period(target_, cause, [this] { end_deliveries(); });
}

// A queue that has got nothing needs no receipt, unless an undo has finished with it, or its
// declaration ends what earlier receipts say.
std::vector<Receipt> RestoreAccount::final_receipts(const QueueName& queue) const {
    auto receipts = receipts_.at(queue);
    auto& first = receipts.front();
    const bool has_delivered = first.messages && first.delivery.arrivals != ArrivalRange();
    if (sent_.contains(queue) || has_delivered || (first.event && first.messages)) {
        return receipts;
    }
    if (!first.delivery.is_declared) {
        return {};
    }
    return {Receipt{
        .time = first.time, .messages = 0, .delivery = {.is_declared = true}, .job = first.job}};
}

// A line has one receipt for each queue, so further events of a queue count as further jobs. So do
// further queues than fit into a request.
void RestoreAccount::write_receipts(bool is_final) {
    constexpr std::size_t queues_in_line = 2000;
    std::map<std::string, std::map<QueueName, Receipt>> jobs;
    for (std::size_t index = 0; const auto& [queue, planned] : receipts_) {
        const auto receipts = is_final ? final_receipts(queue) : planned;
        const auto line = index++ / queues_in_line;
        for (std::size_t n = 0; n < planned.size(); ++n) {
            auto& job = jobs[job_ + '-' + std::to_string(line) + '-' + std::to_string(n)];
            if (n < receipts.size()) {
                job[queue] = receipts[n];
            }
        }
    }
    for (const auto& [job, receipts] : jobs) {
        add_receipt_line(target_, receipt_line(job, is_final, receipts));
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
