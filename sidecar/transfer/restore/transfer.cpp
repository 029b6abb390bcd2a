#include "sidecar/transfer/restore/transfer.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/rate_limiter.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/transfer/restore/delayed_messages.hpp"
#include "sidecar/transfer/restore/queue_keeper.hpp"
#include "sidecar/transfer/restore/stream_delivery.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>
#include <deque>
#include <memory>

namespace hot_backup {
namespace {

// How many messages are skipped between two looks at the target and at interrupts.
constexpr std::uint64_t poll_every = 1000;

class Summer {
public:
    MessageSum of(const Message& message) {
        checksum_.reset();
        for (const auto* part :
             {&message.exchange, &message.routing_key, &message.properties, &message.body}) {
            checksum_.update(*part);
        }
        const auto digest = checksum_.digest();
        MessageSum sum;
        sum.high = load_big_endian<8>(digest.bytes.data());
        sum.low = load_big_endian<8>(digest.bytes.data() + 8);
        return sum;
    }

private:
    Checksum checksum_;
};

class Transfer {
public:
    Transfer(const TransferPlan& plan, const TransferSources& sources, TransferTarget& target,
             Journal& journal, const TransferOptions& options, TransferListener& listener,
             const std::function<void(const QueueOutcome&)>& finished)
        : sources_(sources),
          target_(target),
          journal_(journal),
          keeper_(target, plan),
          limiter_(options.rate_limit),
          options_(options),
          choice_(options.messages),
          listener_(listener),
          finished_(finished) {}

    void run(const PlannedQueue& queue) {
        const auto& to = queue.move.to;
        entry_ = {};
        auto& source = sources_.of(queue.move.from);
        if (const auto count = source.count(queue.move.from)) {
            check_numbers(queue.move.from, *count);
        }
        kind_ = queue.type == delaying_type ? Destination::exchange : Destination::queue;
        if (options_.missing) {
            lock_live_queue(*target_.plugin(), to);
        }
        entry_ = journal_.find(to, kind_);
        auto delivery = begin_delivery(to);
        if (delivery->deleted() || is_other(delivery->identity())) {
            journal_.forget(to, kind_);
            entry_ = journal_.find(to, kind_);
            delivery->end();
            delivery = begin_delivery(to);
        }
        check_type(queue, *delivery);
        if (!delivery->identity().empty()) {
            entry_.identity = delivery->identity();
        }
        outcome_ = {queue.move, queue.type, entry_.confirmed, entry_.confirmed,
                    0,          0,          !choice_.is_all()};
        const auto refused_earlier = entry_.refused.size();
        refusal_.clear();
        if (entry_.done) {
            delivery->end();
        } else {
            try {
                move_messages(queue, source, *delivery);
            } catch (const Error&) {
                note_extent(to, *delivery);
                throw;
            }
        }
        outcome_.doubtful_begin = entry_.doubtful_begin;
        outcome_.doubtful_end = entry_.doubtful_end;
        outcome_.messages -= entry_.refused.size();
        outcome_.earlier -= std::min<std::uint64_t>(outcome_.earlier, refused_earlier);
        // Refused messages are named below.
        if (!refusal_.empty() &&
            outcome_.audit.shortfall + refused_earlier == entry_.refused.size()) {
            outcome_.audit = {outcome_.audit.counted};
        }
        finished_(outcome_);
        if (outcome_.audit.lost > 0) {
            // The next run must not take the queue for complete.
            journal_.forget(to, kind_);
            throw_if_lost(to, outcome_.audit, "restore the queue again with --missing");
        }
        throw_if_refused(to);
        if (choice_.numbers.empty()) {
            source.require_complete(queue.move.from);
        }
    }

    // What happened is over for this queue: whether it concerns the others, too, is seen now.
    void give_up(const PlannedQueue& queue) {
        poll();
        if (queue.to_declare && entry_.confirmed == 0) {
            target_.withdraw_queue(queue.move.to);
        }
    }

private:
    // A place in the queue, and the sum of all messages before it.
    struct Boundary {
        std::uint64_t position = 0;
        MessageSum sum;
    };

    std::unique_ptr<QueueDelivery> begin_delivery(const QueueName& to) {
        // Each delayed message says which exchange it is of.
        const QueueName queue{to.vhost, kind_ == Destination::queue ? to.name : std::string()};
        return target_.begin_delivery(
            entry_.transfer, queue, std::max(entry_.confirmed, entry_.settled),
            DeliveryCallbacks{[this, &to](std::uint64_t end) { note_sending(to, end); },
                              [this](std::uint64_t position) { note_confirmed(position); },
                              [this](const auto& alarms) { listener_.blocked(alarms); },
                              [this](std::uint64_t key, std::uint64_t offset) {
                                  entry_.stream.marks[key] = offset;
                              },
                              [this](const std::string& reason) { note_refused(reason); }});
    }

    bool is_other(const std::string& identity) const {
        return !identity.empty() && !entry_.identity.empty() && identity != entry_.identity;
    }

    // None: the messages go one by one.
    std::unique_ptr<StreamDelivery> begin_stream(const PlannedQueue& queue,
                                                 QueueDelivery& delivery) {
        auto* const to_plugin = dynamic_cast<Delivery*>(&delivery);
        if (queue.type != "stream" || to_plugin == nullptr) {
            return nullptr;
        }
        Broker& broker = *target_.plugin();
        if (entry_.from_files &&
            StreamDelivery::is_possible(broker, *to_plugin, sources_.rabbitmq_version)) {
            return std::make_unique<StreamDelivery>(broker, queue.move.to, *to_plugin,
                                                    sources_.files, queue.move.from, entry_);
        }
        outcome_.stream = StreamDelivery::without_chunks(entry_.from_files);
        return nullptr;
    }

    void move_messages(const PlannedQueue& queue, QueueSource& source, QueueDelivery& delivery) {
        const auto& to = queue.move.to;
        note_doubt(to, delivery);
        entry_.from_files = source.kind() != QueueSource::Kind::sandbox;
        const auto reader = source.open(queue.move.from, [this] { poll(); });
        ChosenMessages chosen(*reader, choice_, [this] { poll(); });
        MessageSource* messages = &chosen;
        std::optional<MissingMessages> missing;
        if (options_.missing) {
            messages = &missing.emplace(chosen,
                                        read_fingerprints(*target_.plugin(), queue.move, queue.type,
                                                          sources_.rabbitmq_version),
                                        [this] { poll(); });
        }
        const auto stream = begin_stream(queue, delivery);
        here_ = before_ = chunk_start_ = {};
        sent_.clear();
        skip(*messages, kind_ == Destination::queue ? queue.move.from : to, delivery.position());
        QueueAudit audit(target_, to, queue.type);
        while (auto message = messages->next()) {
            before_ = here_;
            here_.sum.add(summer_.of(*message));
            ++here_.position;
            number_ = chosen.number();
            const auto size = message->size();
            outcome_.dead_letters += message->state == MessageState::dead_letter ? 1U : 0U;
            throttle(size);
            audit.add(*message);
            if (!stream) {
                delivery.add(std::move(*message));
            } else if (stream->add(message->in_stream.value())) {
                chunk_start_ = before_;
            }
            keeper_.keep();
            ++messages_;
            bytes_ += size;
            listener_.progress(queue, messages_, bytes_);
        }
        if (stream) {
            outcome_.stream =
                stream->finish(here_.position, source.kind() == QueueSource::Kind::period);
        }
        delivery.finish();
        outcome_.converted = delivery.converted();
        outcome_.renamed = delivery.renamed();
        outcome_.present = missing ? std::optional(missing->present()) : std::nullopt;
        entry_.done = true;
        entry_.sent = entry_.confirmed = outcome_.messages = here_.position;
        entry_.sum = here_.sum;
        journal_.write(to, entry_, kind_);
        outcome_.audit = audit.finish();
        check_numbers(queue.move.from, chosen.number());
    }

    // Each place that was named has to be there; the end of a range may be behind the last one.
    void check_numbers(const QueueName& queue, std::uint64_t count) const {
        if (!choice_.numbers.empty() && choice_.numbers.back().first > count) {
            throw Error(ErrorCode::failed,
                        describe(queue) + " of the backup has " + std::to_string(count) +
                            " messages, and no message " +
                            std::to_string(choice_.numbers.back().first),
                        "`rabbitmq-hot-backup messages` shows them with their numbers.");
        }
    }

    static void check_type(const PlannedQueue& queue, const QueueDelivery& delivery) {
        if (!delivery.type().empty() && delivery.type() != queue.type &&
            !(delivery.type() == "quorum" && queue.may_be_quorum)) {
            throw Error(
                ErrorCode::failed,
                describe(queue.move.to) + " is a " + delivery.type() +
                    " queue, but in the backup it is a " + queue.type + " queue",
                "It was just created by another client, or with its vhost's default queue type. "
                "Delete it, or restore under another name.");
        }
    }

    // The target remembers from now on, and a later run hears of no doubt: it is written at once.
    void note_doubt(const QueueName& queue, const QueueDelivery& delivery) {
        const auto begin = delivery.position();
        const auto end = delivery.remembered() ? begin + delivery.uncertain() : entry_.sent;
        outcome_.earlier = begin;
        if (begin >= end) {
            return;
        }
        const bool first = entry_.doubtful_begin == entry_.doubtful_end;
        entry_.doubtful_begin = first ? begin : std::min(entry_.doubtful_begin, begin);
        entry_.doubtful_end = std::max(entry_.doubtful_end, end);
        journal_.write(queue, entry_, kind_);
    }

    // What the target has already. The backup is read again: that it gives the same messages first
    // is seen by their sum.
    void skip(MessageSource& messages, const QueueName& queue, std::uint64_t count) {
        while (here_.position < count) {
            check_sum(queue);
            const auto message = messages.next();
            if (!message) {
                throw_other_messages(queue);
            }
            here_.sum.add(summer_.of(*message));
            if (++here_.position % poll_every == 0) {
                poll();
            }
        }
        check_sum(queue);
    }

    void check_sum(const QueueName& queue) const {
        if (here_.position == entry_.confirmed && here_.sum != entry_.sum) {
            throw_other_messages(queue);
        }
    }

    [[noreturn]] void throw_other_messages(const QueueName& queue) const {
        const auto name = kind_ == Destination::queue ? describe(queue) : describe_exchange(queue);
        throw Error(ErrorCode::failed,
                    name +
                        " of the backup has different messages than in the first attempt, so the "
                        "restore cannot resume",
                    "Empty the target's queue, remove the journal " + journal_.path() +
                        ", and start again.");
    }

    void note_sending(const QueueName& queue, std::uint64_t end) {
        // A batch ends before the message at hand, or with it, or before a stream's open chunk.
        sent_.push_back(end == here_.position     ? here_
                        : end == before_.position ? before_
                                                  : chunk_start_);
        // Behind a run that was cut off, messages are sent that were sent before.
        entry_.sent = std::max(entry_.sent, end);
        journal_.write(queue, entry_, kind_);
    }

    void note_confirmed(std::uint64_t position) {
        while (!sent_.empty() && sent_.front().position <= position) {
            entry_.confirmed = sent_.front().position;
            entry_.sum = sent_.front().sum;
            sent_.pop_front();
        }
    }

    // A target that remembers nothing: the next run begins exactly where this one ended.
    void note_extent(const QueueName& queue, QueueDelivery& delivery) {
        const auto extent = entry_.done || entry_.sent == 0 ? std::nullopt : delivery.settle();
        if (extent && delivery.deleted()) {
            journal_.forget(queue, kind_);
        } else if (extent) {
            entry_.settled = extent->confirmed;
            entry_.sent = extent->sent;
            journal_.write(queue, entry_, kind_);
        }
    }

    void note_refused(const std::string& reason) {
        refusal_ = reason;
        if (entry_.refused.empty() || entry_.refused.back() < number_) {
            entry_.refused.push_back(number_);
        }
    }

    void throw_if_refused(const QueueName& queue) const {
        std::vector<std::string> numbers;
        for (const auto number : entry_.refused) {
            numbers.push_back(std::to_string(number));
        }
        if (!numbers.empty()) {
            const auto list = joined(numbers, ",");
            throw Error(ErrorCode::failed,
                        describe(queue) + " got all but message " + list +
                            " of the backup, which the broker refused" +
                            (refusal_.empty() ? " in an earlier run" : ": " + refusal_),
                        "Raise the broker's max_message_size or frame_max, and restore with "
                        "--message " +
                            list + ". Or save them with `messages`.");
        }
    }

    void throttle(std::size_t bytes) {
        for (std::size_t left = bytes; left > 0; left -= limiter_.take(left)) {
            if (left < bytes) {
                poll();
            }
        }
    }

    void poll() {
        sources_.keep_alive();
        target_.poll();
        keeper_.keep();
    }

    const TransferSources& sources_;
    TransferTarget& target_;
    Journal& journal_;
    QueueKeeper keeper_;
    RateLimiter limiter_;
    const TransferOptions& options_;
    const MessageChoice& choice_;
    TransferListener& listener_;
    const std::function<void(const QueueOutcome&)>& finished_;
    Summer summer_;
    Destination kind_ = Destination::queue;
    QueueJournal entry_;
    QueueOutcome outcome_;
    Boundary here_;              // behind the message at hand
    Boundary before_;            // before it
    Boundary chunk_start_;       // before the chunk that a stream's delivery is filling
    std::deque<Boundary> sent_;  // ends of batches that are not confirmed
    std::uint64_t number_ = 0;   // of the message at hand, in the backup
    std::string refusal_;        // why the target last refused one
    std::uint64_t messages_ = 0;
    std::uint64_t bytes_ = 0;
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
            queues.push_back(
                {{delayed.copy, to}, std::string(delaying_type), false, false, {}, {}});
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

Failures transfer_messages(const TransferPlan& plan, const TransferSources& sources,
                           TransferTarget& target, Journal& journal, const TransferOptions& options,
                           TransferListener& listener,
                           const std::function<void(const QueueOutcome&)>& finished) {
    Failures failures;
    Transfer transfer(plan, sources, target, journal, options, listener, finished);
    // The source's connections are kept alive while the target is waited for.
    target.on_wait(sources.keep_alive);
    auto queues = plan.queues;
    std::ranges::move(delayed_queues(plan, failures), std::back_inserter(queues));
    try {
        for (const auto& queue : queues) {
            try {
                transfer.run(queue);
            } catch (const Error& error) {
                if (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged) {
                    throw;
                }
                transfer.give_up(queue);
                failures.push_back(error);
            }
        }
    } catch (...) {
        target.on_wait({});
        throw;
    }
    target.on_wait({});
    return failures;
}

}  // namespace hot_backup
