#include "sidecar/transfer/transfer.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/rate_limiter.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/transfer/delayed_messages.hpp"
#include "sidecar/transfer/live_messages.hpp"
#include "sidecar/transfer/queue_keeper.hpp"
#include "sidecar/transfer/queue_reader.hpp"
#include "sidecar/transfer/source_contents.hpp"
#include "sidecar/transfer/stream_delivery.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <set>

namespace hot_backup {
namespace {

// How many messages are skipped between two looks at the target and at interrupts.
constexpr std::uint64_t poll_every = 1000;

std::set<std::string> vhosts_to_read(const TransferPlan& plan) {
    std::set<std::string> vhosts;
    for (const auto& queue : plan.queues) {
        if (!queue.from_files) {
            vhosts.insert(queue.move.from.vhost);
        }
    }
    for (const auto& delayed : plan.delayed) {
        if (delayed.wanted) {
            vhosts.insert(delayed.copy.vhost);
        }
    }
    return vhosts;
}

void keep_alive(const TransferSource& source) {
    for (const auto& node : source) {
        node.broker.keep_alive();
    }
}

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
    Transfer(const TransferPlan& plan, const TransferSource& source, TransferTarget& target,
             Journal& journal, const TransferOptions& options, const TransferCallbacks& callbacks)
        : source_(source),
          contents_(list_contents(plan, source)),
          address_(admit(source, vhosts_to_read(plan))),
          files_(options.files),
          open_(options.open),
          target_(target),
          journal_(journal),
          keeper_(target, plan),
          limiter_(options.rate_limit),
          options_(options),
          choice_(options.messages),
          callbacks_(callbacks) {}

    void run(const PlannedQueue& queue) {
        const auto& to = queue.move.to;
        entry_ = {};
        if (const auto count = count_of(queue)) {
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
                move_messages(queue, *delivery);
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
        callbacks_.finished(outcome_);
        if (outcome_.audit.lost > 0) {
            // The next run must not take the queue for complete.
            journal_.forget(to, kind_);
            throw_if_lost(to, outcome_.audit, "restore the queue again with --missing");
        }
        throw_if_refused(to);
        if (!queue.from_files && choice_.numbers.empty()) {
            throw_if_dead_letters_stay(queue.move.from, contents_.at(queue.move.from).dead_letters);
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
                              callbacks_.blocked,
                              [this](std::uint64_t key, std::uint64_t offset) {
                                  entry_.stream.marks[key] = offset;
                              },
                              [this](const std::string& reason) { note_refused(reason); }});
    }

    bool is_other(const std::string& identity) const {
        return !identity.empty() && !entry_.identity.empty() && identity != entry_.identity;
    }

    // None: it is not known before the messages are read.
    std::optional<std::uint64_t> count_of(const PlannedQueue& queue) {
        if (!queue.from_files) {
            return contents_.at(queue.move.from).messages;
        }
        return open_ ? std::nullopt
                     : std::optional(files_->open(queue.move.from)->counts().messages);
    }

    std::unique_ptr<MessageSource> open_source(const PlannedQueue& queue) {
        if (queue.from_files) {
            return open_ ? open_(queue) : files_->open(queue.move.from);
        }
        const auto& contents = contents_.at(queue.move.from);
        if (contents.node == nullptr) {
            throw Error(ErrorCode::failed,
                        describe(queue.move.from) + " of the backup stopped in the sandbox broker",
                        "Run the same command again.");
        }
        address_.port = contents.node->amqp_port;
        return std::make_unique<QueueReader>(address_, queue.move.from,
                                             kind_ == Destination::queue ? queue.type : "classic",
                                             contents.messages, [this] { poll(); });
    }

    // None: the messages go one by one.
    std::unique_ptr<StreamDelivery> begin_stream(const PlannedQueue& queue,
                                                 QueueDelivery& delivery) {
        auto* const to_plugin = dynamic_cast<Delivery*>(&delivery);
        if (queue.type != "stream" || to_plugin == nullptr) {
            return nullptr;
        }
        Broker& broker = *target_.plugin();
        if (queue.from_files &&
            StreamDelivery::is_possible(broker, *to_plugin, options_.backup_version)) {
            return std::make_unique<StreamDelivery>(broker, queue.move.to, *to_plugin, *files_,
                                                    queue.move.from, entry_);
        }
        outcome_.stream = StreamDelivery::without_chunks(queue.from_files);
        return nullptr;
    }

    void move_messages(const PlannedQueue& queue, QueueDelivery& delivery) {
        const auto& to = queue.move.to;
        note_doubt(to, delivery);
        entry_.from_files = queue.from_files;
        const auto source = open_source(queue);
        ChosenMessages chosen(*source, choice_, [this] { poll(); });
        MessageSource* messages = &chosen;
        std::optional<MissingMessages> missing;
        if (options_.missing) {
            messages = &missing.emplace(
                chosen, read_fingerprints(*target_.plugin(), queue, options_.backup_version),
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
            callbacks_.progress(queue, messages_, bytes_);
        }
        if (stream) {
            outcome_.stream = stream->finish(here_.position, open_ != nullptr);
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
        keep_alive(source_);
        target_.poll();
        keeper_.keep();
    }

    const TransferSource& source_;
    AllContents contents_;
    AmqpAddress address_;
    BackupQueues* files_;
    const decltype(TransferOptions::open)& open_;
    TransferTarget& target_;
    Journal& journal_;
    QueueKeeper keeper_;
    RateLimiter limiter_;
    const TransferOptions& options_;
    const MessageChoice& choice_;
    const TransferCallbacks& callbacks_;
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

std::vector<UnreadableQueue> find_unreadable(const TransferPlan& plan,
                                             const TransferSource& source) {
    const auto contents = list_contents(plan, source);
    std::vector<UnreadableQueue> unreadable;
    for (const auto& queue : plan.queues) {
        if (const auto obstacle =
                queue.from_files ? std::nullopt : find_obstacle(contents.at(queue.move.from))) {
            unreadable.push_back({queue.move.from,
                                  {ErrorCode::failed,
                                   describe(queue.move.from) +
                                       " of the backup was not restored: " + obstacle->what(),
                                   obstacle->hint()}});
        }
    }
    return unreadable;
}

Failures transfer_messages(const TransferPlan& plan, const TransferSource& source,
                           TransferTarget& target, Journal& journal, const TransferOptions& options,
                           const TransferCallbacks& callbacks) {
    Failures failures;
    Transfer transfer(plan, source, target, journal, options, callbacks);
    // The source's connections are kept alive while the target is waited for.
    target.on_wait([&] { keep_alive(source); });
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
