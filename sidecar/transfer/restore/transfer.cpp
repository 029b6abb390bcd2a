#include "sidecar/transfer/restore/transfer.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/rate_limiter.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/transfer/messages/message_route.hpp"
#include "sidecar/transfer/restore/dead_letter_paths.hpp"
#include "sidecar/transfer/restore/delayed_messages.hpp"
#include "sidecar/transfer/restore/journaled_delivery.hpp"
#include "sidecar/transfer/restore/legacy_records.hpp"
#include "sidecar/transfer/restore/queue_keeper.hpp"
#include "sidecar/transfer/source/dead_letters_first.hpp"
#include "sidecar/transfer/target/deadlines.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>
#include <memory>

namespace hot_backup {
namespace {

class Transfer final : DeliveryListener {
public:
    Transfer(const TransferPlan& plan, const TransferSources& sources, TransferTarget& target,
             Journal& journal, const TransferOptions& options, TransferListener& listener,
             const std::function<void(const QueueOutcome&)>& finished)
        : sources_(sources),
          target_(target),
          journal_(journal),
          keeper_(target, plan),
          deadlines_(target, options.keep_deadlines),
          limiter_(options.rate_limit),
          options_(options),
          choice_(options.messages),
          listener_(listener),
          finished_(finished),
          definitions_(plan.definitions) {}

    void run(const PlannedQueue& queue) {
        const auto& to = queue.move.to;
        queue_ = &queue;
        confirmed_ = 0;
        is_sending_ = false;
        auto& source = sources_.of(queue.move.from);
        if (const auto count = source.count(queue.move.from)) {
            require_numbers(choice_, queue.move.from, *count);
        }
        if (options_.missing || queue.only_missing) {
            lock_live_queue(*target_.plugin(), to);
        }
        // Positions among the missing messages are valid for only one attempt.
        Journal unstored;
        JournaledDelivery delivery(target_, queue.only_missing ? unstored : journal_, to,
                                   queue.destination, *this);
        check_type(queue, delivery.transport());
        const auto& entry = delivery.entry();
        outcome_ = {.move = queue.move,
                    .type = queue.type,
                    .destination = queue.destination,
                    .earlier = delivery.transport().position(),
                    .doubtful_begin = entry.doubtful_begin,
                    .doubtful_end = entry.doubtful_end,
                    .chosen = !choice_.is_all()};
        const auto refused_earlier = entry.refused.size();
        refusal_.clear();
        if (entry.done) {
            delivery.transport().end();
        } else {
            move_messages(queue, source, delivery);
        }
        outcome_.messages = entry.confirmed - entry.refused.size();
        outcome_.earlier -= std::min<std::uint64_t>(outcome_.earlier, refused_earlier);
        // Refused messages are named below.
        if (!refusal_.empty() &&
            outcome_.audit.shortfall + refused_earlier == entry.refused.size()) {
            outcome_.audit = {outcome_.audit.counted};
        }
        finished_(outcome_);
        if (outcome_.audit.lost > 0) {
            // The next run must not take the queue for complete.
            journal_.forget(to, queue.destination);
            throw_if_lost(
                to, outcome_.audit,
                target_.plugin() != nullptr
                    ? "restore the queue again with --missing, before consumers take the rest"
                    : "restore the dropped messages from the same backup ID with --message");
        }
        throw_if_refused(to, entry);
        if (choice_.numbers.empty()) {
            source.require_complete(queue.move.from);
        }
        if (queue.destination == Destination::queue) {
            options_.completed(outcome_);
        }
    }

    // What happened is over for this queue: whether it concerns the others, too, is seen now.
    void give_up(const PlannedQueue& queue) {
        poll();
        if (queue.to_declare && confirmed_ == 0) {
            target_.withdraw_queue(queue.move.to);
        }
    }

private:
    // None: the messages go one by one.
    std::unique_ptr<StreamDelivery> begin_stream(const PlannedQueue& queue,
                                                 const QueueSource& source,
                                                 JournaledDelivery& delivery) {
        auto& entry = delivery.entry();
        auto* const to_plugin = dynamic_cast<Delivery*>(&delivery.transport());
        if (queue.type != QueueType::stream || to_plugin == nullptr ||
            source.kind() == QueueSource::Kind::routed) {
            return nullptr;
        }
        if (source.had_other_type(queue.move.from, [this] { poll(); })) {
            outcome_.stream = StreamDelivery::without_chunks("it was not a stream in all backups");
            return nullptr;
        }
        Broker& broker = *target_.plugin();
        if (entry.from_files &&
            StreamDelivery::is_possible(broker, *to_plugin, sources_.rabbitmq_version)) {
            return std::make_unique<StreamDelivery>(
                broker, queue.move.to, *to_plugin, sources_.files_of(queue.move.from),
                queue.move.from, entry, source.kind() == QueueSource::Kind::period);
        }
        outcome_.stream = StreamDelivery::without_chunks(
            entry.from_files ? "the target's RabbitMQ or plugin is too old for its chunks"
                             : "it was read from a booted broker");
        return nullptr;
    }

    void move_messages(const PlannedQueue& queue, QueueSource& source,
                       JournaledDelivery& delivery) {
        const auto& to = queue.move.to;
        delivery.entry().from_files = source.kind() != QueueSource::Kind::sandbox;
        std::unique_ptr<MessageSource> reader;
        const Poll reading = [&] {
            poll();
            if (reader) {
                listener_.advanced(queue, reader->work_done());
            }
        };
        if (deadlines_.keeps() && queue.settings.at_least_once && choice_.numbers.empty() &&
            source.kind() == QueueSource::Kind::files) {
            reader = std::make_unique<DeadLettersFirst>(source, queue.move.from, reading);
        } else {
            reader = source.open(queue.move.from, reading);
        }
        const auto live = queue.there ? queue.there->messages : 0;
        deadlines_.begin(
            to, source.kind() == QueueSource::Kind::routed ? QueueSettings() : queue.settings,
            live - std::min(live, outcome_.earlier));
        lacks_routing_keys_ = queue.needs_routing_keys;
        key_refusal_.clear();
        outcome_.chosen |= reader->number_in_queue().has_value();
        ChosenMessages chosen(*reader, choice_, reading);
        MessageSource* messages = &chosen;
        std::optional<MissingMessages> missing;
        if (options_.missing || queue.only_missing) {
            messages =
                &missing.emplace(chosen,
                                 read_live_messages(*target_.plugin(), queue.move, queue.type,
                                                    sources_.rabbitmq_version, choice_.match_by,
                                                    source.kind() == QueueSource::Kind::sandbox,
                                                    queue.settings.dead_letter_target.has_value()),
                                 reading);
        }
        const auto stream = begin_stream(queue, source, delivery);
        QueueAudit audit(target_, to, queue.type, queue.destination);
        audit.guard(queue.settings.limits, options_.allow_eviction);
        chosen_ = &chosen;
        refused_ = &delivery.entry().refused;
        const auto name = queue.destination == Destination::queue ? describe(queue.move.from)
                                                                  : describe_exchange(to);
        legacy_records_ =
            !stream ? LegacyRecords()
                    : LegacyRecords(sources_.rabbitmq_version, target_.identity().rabbitmq_version);
        delivery.run(*messages, name + " of the backup", audit, stream.get());
        chosen_ = nullptr;
        // The queue must outlive the TTL of its last message.
        if (queue.settings.expires) {
            target_.keep_queues({to});
        }
        std::ranges::move(deadlines_.warnings(), std::back_inserter(outcome_.warnings));
        if (stream) {
            auto result = stream->outcome();
            legacy_records_.add_warning_to(result.warnings);
            outcome_.stream = std::move(result);
        }
        outcome_.converted = delivery.transport().converted();
        outcome_.renamed = delivery.transport().renamed();
        outcome_.present = missing ? std::optional(missing->present()) : std::nullopt;
        outcome_.caveats = chosen.caveats();
        outcome_.audit = audit.finish();
        require_numbers(choice_, queue.move.from, chosen.number());
    }

    static void check_type(const PlannedQueue& queue, const QueueDelivery& delivery) {
        if (queue.destination == Destination::queue && !delivery.type().name().empty() &&
            delivery.type() != queue.type &&
            !(delivery.type() == QueueType::quorum && queue.may_be_quorum)) {
            throw Error(
                ErrorCode::failed,
                describe(queue.move.to) + " is a " + delivery.type().name() +
                    " queue, but in the backup it is a " + queue_type_name(queue.type) + " queue",
                "It was just created by another client, or with its vhost's default queue type. "
                "Restore under another name with --as, or delete it if it is empty and unused.");
        }
    }

    void adding(const Message& message) override {
        if (!std::exchange(is_sending_, true)) {
            options_.sending(queue_->move.to);
        }
        outcome_.dead_letters += message.state == MessageState::dead_letter ? 1U : 0U;
        legacy_records_.inspect(message);
        throttle(message.size());
        bytes_ += message.size();
    }

    void adapt(Message& message, QueueDelivery& delivery) override {
        if (lacks_routing_keys_ && message.routing_key != queue_->move.to.name) {
            keep_routing_key(message, delivery);
        }
        deadlines_.apply(message, delivery);
    }

    // Without their keys, messages that expire may be dropped, or block the queue.
    void keep_routing_key(const Message& message, QueueDelivery& delivery) {
        if (key_refusal_.empty()) {
            const auto refusal = delivery.keep_routing_keys();
            if (refusal.empty()) {
                lacks_routing_keys_ = false;
                return;
            }
            key_refusal_ =
                describe(queue_->move.to) +
                " dead-letters by routing key, but the exchange that keeps the keys was refused: " +
                refusal;
            outcome_.warnings.push_back(key_refusal_);
        }
        if (has_same_path_without_key(message)) {
            return;
        }
        if (queue_->settings.limits.message_ttl || queue_->settings.at_least_once ||
            ttl_of_message(message)) {
            throw Error(ErrorCode::failed, key_refusal_,
                        "Give the user all permissions for the queue and for ^hot-backup-restore-, "
                        "and run the command again.");
        }
        lacks_routing_keys_ = false;
    }

    bool has_same_path_without_key(const Message& message) {
        if (!paths_) {
            paths_.emplace(*definitions_);
        }
        const auto& queue = queue_->move.to;
        return paths_->are_alike({queue.vhost, queue_->settings.dead_letter_exchange},
                                 {message.routing_key, queue.name});
    }

    void added() override {
        keeper_.keep();
        listener_.progress(*queue_, ++messages_, bytes_);
        listener_.advanced(*queue_, chosen_->work_done());
    }

    void confirmed(std::uint64_t position) override { confirmed_ = position; }

    void blocked(const std::vector<std::string>& alarms) override { listener_.blocked(alarms); }

    void refused(const std::string& reason) override {
        refusal_ = reason;
        if (refused_->empty() || refused_->back() < chosen_->number()) {
            refused_->push_back(chosen_->number());
        }
    }

    void throw_if_refused(const QueueName& queue, const QueueJournal& entry) const {
        std::vector<std::string> numbers;
        for (const auto number : entry.refused) {
            numbers.push_back(std::to_string(number));
        }
        if (!numbers.empty()) {
            const auto list = joined(numbers, ",");
            throw Error(ErrorCode::failed,
                        describe(queue) + " got all but message " + list +
                            " of the backup, which the broker refused" +
                            (refusal_.empty() ? " in an earlier run" : ": " + refusal_),
                        "Raise the broker's max_message_size or frame_max, and restore the same "
                        "backup ID with --message " +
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

    void poll() override {
        sources_.keep_alive();
        target_.poll();
        keeper_.keep();
    }

    const TransferSources& sources_;
    TransferTarget& target_;
    Journal& journal_;
    QueueKeeper keeper_;
    Deadlines deadlines_;
    RateLimiter limiter_;
    const TransferOptions& options_;
    const MessageChoice& choice_;
    TransferListener& listener_;
    const std::function<void(const QueueOutcome&)>& finished_;
    std::shared_ptr<const DefinitionSet> definitions_;
    std::optional<DeadLetterPaths> paths_;  // built when they are first needed
    std::uint64_t messages_ = 0;
    std::uint64_t bytes_ = 0;

    // The current queue. The pointers are valid while its delivery runs.
    const PlannedQueue* queue_ = nullptr;
    const ChosenMessages* chosen_ = nullptr;
    std::vector<std::uint64_t>* refused_ = nullptr;
    QueueOutcome outcome_;
    LegacyRecords legacy_records_;
    std::uint64_t confirmed_ = 0;
    bool is_sending_ = false;
    bool lacks_routing_keys_ = false;
    std::string key_refusal_;  // why the routing keys cannot be kept
    std::string refusal_;      // why the target last refused a message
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

Failures transfer_messages(const TransferPlan& plan, const TransferSources& sources,
                           TransferTarget& target, Journal& journal, const TransferOptions& options,
                           TransferListener& listener,
                           const std::function<void(const QueueOutcome&)>& finished) {
    Failures failures;
    Transfer transfer(plan, sources, target, journal, options, listener, finished);
    // The source's connections are kept alive while the target is waited for.
    target.on_wait(sources.keep_alive);
    auto queues = plan.queues;
    if (options.keep_deadlines) {
        std::ranges::stable_sort(
            queues, {}, [](const PlannedQueue& queue) { return fill_rank(queue.settings.limits); });
    }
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
