#include "sidecar/transfer/restore/transfer.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/transfer/restore/delayed_messages.hpp"
#include "sidecar/transfer/restore/queue_transfer.hpp"

#include <algorithm>
#include <deque>
#include <memory>

namespace hot_backup {
namespace {

// Sends the next queue while the broker stores the earlier ones, and completes them in order.
class QueuePipeline final : public EarlierQueues {
public:
    QueuePipeline(TransferTarget& target, Journal& journal,
                  const std::function<void(const QueueOutcome&)>& finished, Failures& failures)
        : target_(target), journal_(journal), finished_(finished), failures_(failures) {}

    void run(TransferContext& context, const std::vector<PlannedQueue>& queues) {
        try {
            for (const auto& queue : queues) {
                send(std::make_unique<QueueTransfer>(context, queue), context.bytes);
            }
            complete_all();
        } catch (const Error& error) {
            journal_last_confirms(error);
            throw;
        }
    }

    void complete_all() override {
        while (!sent_.empty()) {
            complete_oldest();
        }
        journal_.sync();
    }

    void complete_overdue(std::uint64_t bytes) override {
        const auto is_overdue = [&](const SentQueue& queue) {
            return bytes - queue.bytes_before > most_bytes ||
                   Clock::now() - queue.time > longest_overlap;
        };
        while (!sent_.empty() && is_overdue(sent_.front())) {
            complete_oldest();
            journal_.sync();  // the next batch may need none
        }
    }

private:
    using Clock = std::chrono::steady_clock;

    // These limit what is in doubt if the target restarts.
    static constexpr std::size_t most_overlapping = 8;
    static constexpr std::uint64_t most_bytes = 16 * 1024 * 1024;
    static constexpr std::chrono::milliseconds longest_overlap{250};

    struct SentQueue {
        std::unique_ptr<QueueTransfer> transfer;
        Clock::time_point time;
        std::uint64_t bytes_before;
    };

    void send(std::unique_ptr<QueueTransfer> transfer, std::uint64_t bytes_before) {
        if (!transfer->overlaps()) {
            complete_all();
        }
        try {
            transfer->send();
        } catch (const Error& error) {
            if (!concerns_one_queue(error)) {
                throw;
            }
            complete_all();
            give_up(*transfer, error);
            return;
        }
        const bool overlaps = transfer->overlaps();
        sent_.push_back({std::move(transfer), Clock::now(), bytes_before});
        if (!overlaps) {
            complete_all();
        } else if (sent_.size() == most_overlapping) {
            complete_oldest();
        }
    }

    void complete_oldest() {
        const auto transfer = std::move(sent_.front().transfer);
        sent_.pop_front();
        try {
            transfer->complete(finished_);
        } catch (const Error& error) {
            if (!concerns_one_queue(error)) {
                throw;
            }
            give_up(*transfer, error);
        }
    }

    static bool concerns_one_queue(const Error& error) {
        return error.code() == ErrorCode::failed || error.code() == ErrorCode::damaged;
    }

    void give_up(QueueTransfer& transfer, const Error& error) {
        failures_.push_back(error);
        transfer.give_up();
    }

    // The next attempt may come after the target has forgotten them.
    void journal_last_confirms(const Error& cause) {
        if (target_.plugin() == nullptr) {
            return;
        }
        with_grace_period(target_, cause, [this] {
            for (const auto& queue : sent_) {
                queue.transfer->await_confirms();
            }
            journal_.sync();
        });
    }

    TransferTarget& target_;
    Journal& journal_;
    const std::function<void(const QueueOutcome&)>& finished_;
    Failures& failures_;
    std::deque<SentQueue> sent_;
};

// What there is to be delivered of delayed messages, as of a queue. What cannot be is in
// `failures`.
std::vector<PlannedQueue> delayed_queues(const TransferPlan& plan, Failures& failures) {
    std::vector<PlannedQueue> queues;
    for (const auto& delayed : plan.delayed) {
        if (!delayed.wanted || delayed.messages == 0) {
            continue;
        }
        const auto& to = delayed.exchange.to;
        if (delayed.obstacle.empty()) {
            queues.push_back({.move = {delayed.copy, to}, .destination = Destination::exchange});
        } else {
            failures.emplace_back(ErrorCode::failed,
                                  "delayed messages of " + describe_exchange(to) +
                                      " were not restored: " + delayed.obstacle,
                                  "Fix that, then run the same command again.");
        }
    }
    return queues;
}

}  // namespace

void with_grace_period(TransferTarget& target, const Error& cause,
                       const std::function<void()>& last_step) {
    constexpr std::chrono::seconds grace_period{2};
    const auto deadline = std::chrono::steady_clock::now() + grace_period;
    std::function<void()> interrupt = [&] {
        if (std::chrono::steady_clock::now() > deadline) {
            throw Error(cause);
        }
    };
    const auto swap_interrupt = [&] {
        if (auto* const plugin = target.plugin()) {
            interrupt = plugin->on_interrupt(std::move(interrupt));
        }
    };
    swap_interrupt();
    try {
        last_step();
    } catch (const Error&) {
        // The next attempt asks the target, or names the messages in doubt.
    }
    swap_interrupt();
}

std::uint64_t delivery_effort(const QueueCounts& counts) {
    // A broker needs as long for each message as for so many bytes of a body.
    constexpr std::uint64_t bytes_per_message = std::uint64_t{8} << 10;
    // These take some hundredths of a second, which is not worth giving up the order of the names.
    constexpr std::uint64_t small_queue = 1000 * bytes_per_message;
    return std::max(counts.messages * bytes_per_message + counts.stored_bytes, small_queue);
}

std::vector<PlannedQueue> delivery_order(const TransferPlan& plan, bool keep_deadlines) {
    auto queues = plan.queues;
    std::ranges::stable_sort(
        queues, {}, [](const PlannedQueue& queue) { return queue.effort.value_or(UINT64_MAX); });
    if (keep_deadlines) {
        std::ranges::stable_sort(
            queues, {}, [](const PlannedQueue& queue) { return fill_rank(queue.settings.limits); });
    }
    return queues;
}

Failures transfer_messages(const TransferPlan& plan, const TransferSources& sources,
                           TransferTarget& target, Journal& journal, const TransferOptions& options,
                           TransferListener& listener,
                           const std::function<void(const QueueOutcome&)>& finished) {
    Failures failures;
    auto queues = delivery_order(plan, options.keep_deadlines);
    queues.append_range(delayed_queues(plan, failures));
    QueuePipeline pipeline(target, journal, finished, failures);
    TransferContext context{plan, sources, target, journal, options, listener, pipeline};
    // The source's connections are kept alive while the target is waited for.
    target.on_wait(sources.keep_alive);
    try {
        pipeline.run(context, queues);
    } catch (...) {
        target.on_wait({});
        throw;
    }
    target.on_wait({});
    return failures;
}

}  // namespace hot_backup
