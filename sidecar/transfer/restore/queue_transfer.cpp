#include "sidecar/transfer/restore/queue_transfer.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/transfer/messages/message_route.hpp"
#include "sidecar/transfer/restore/delayed_messages.hpp"
#include "sidecar/transfer/restore/receipts.hpp"
#include "sidecar/transfer/restore/wanted_messages.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void check_type(const PlannedQueue& queue, const QueueDelivery& delivery) {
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

bool skips_messages(const PlannedQueue& queue) {
    return queue.skipped && !queue.skipped->numbers.empty();
}

// Whether nothing but the delivery is expected to change the queue.
bool is_undisturbed(const PlannedQueue& queue) {
    const auto has_limit = [](const DropLimits& limits) {
        return limits.max_length || limits.max_length_bytes || limits.message_ttl;
    };
    const auto& settings = queue.settings;
    const bool is_unused = queue.to_declare || (queue.there && queue.there->messages == 0 &&
                                                queue.there->consumers == 0);
    return is_unused && queue.type != QueueType::stream && !settings.expires &&
           !has_limit(settings.limits) && !has_limit(settings.rejecting_limits);
}

}  // namespace

QueueTransfer::QueueTransfer(TransferContext& shared, const PlannedQueue& queue)
    : shared_(shared),
      queue_(queue),
      source_(shared.sources.of(queue.move.from)),
      choice_(shared.options.messages),
      audit_(shared.target, queue.move.to, queue.type, queue.destination) {
    // Otherwise a long time may pass between two messages, during which earlier queues would wait.
    const bool sends_steadily = source_.kind() == QueueSource::Kind::files && choice_.is_all() &&
                                !only_missing() && !skips_messages(queue) &&
                                shared.options.rate_limit == 0;
    // Only the plugin remembers the confirms of an interrupted delivery.
    overlaps_ = shared.target.plugin() != nullptr && sends_steadily && is_undisturbed(queue);
}

void QueueTransfer::send() {
    const auto& [from, to] = queue_.move;
    if (const auto count = source_.count(from)) {
        require_numbers(choice_, from, *count);
    }
    if (only_missing()) {
        lock_live_queue(*shared_.target.plugin(), to);
    }
    delivery_.emplace(shared_.target, queue_.only_missing ? unstored_ : shared_.journal, to,
                      queue_.destination, static_cast<DeliveryListener&>(*this));
    check_type(queue_, delivery_->transport());
    const auto& entry = delivery_->entry();
    outcome_ = {.move = queue_.move,
                .type = queue_.type,
                .destination = queue_.destination,
                .earlier = delivery_->transport().position(),
                .doubtful_begin = entry.doubtful_begin,
                .doubtful_end = entry.doubtful_end,
                .chosen = !choice_.is_all()};
    refused_earlier_ = entry.refused.size();
    outcome_.identity = delivery_->transport().identity();
    const bool was_begun = entry.sent > 0 || (queue_.skipped && queue_.skipped->has_restored);
    if (was_begun) {
        outcome_.arrivals = ArrivalRange::unknown();
    }
    if (entry.done) {
        delivery_->transport().end();
    } else {
        move_messages();
    }
}

void QueueTransfer::await_confirms() {
    if (!delivery_->entry().done) {
        delivery_->finish();
    }
}

void QueueTransfer::complete(const std::function<void(const QueueOutcome&)>& finished) {
    await_confirms();
    const auto& [from, to] = queue_.move;
    const auto& entry = delivery_->entry();
    outcome_.converted = delivery_->transport().converted();
    outcome_.renamed = delivery_->transport().renamed();
    outcome_.audit = audit_.finish();
    outcome_.expired = entry.expired;
    outcome_.messages = entry.confirmed - entry.refused.size() - entry.expired;
    outcome_.earlier -= std::min<std::uint64_t>(outcome_.earlier, refused_earlier_);
    outcome_.earlier = std::min(outcome_.earlier, outcome_.messages);
    // Refused messages are named below.
    if (!refusal_.empty() && outcome_.audit.shortfall + refused_earlier_ == entry.refused.size()) {
        outcome_.audit = {outcome_.audit.counted};
    }
    finished(outcome_);
    if (outcome_.audit.lost > 0) {
        // The next run must not take the queue for complete.
        shared_.journal.forget(to, queue_.destination);
        throw_if_lost(to, outcome_.audit,
                      shared_.target.plugin() != nullptr
                          ? "restore the queue again with --missing, before consumers take the rest"
                          : "restore the dropped messages from the same backup ID with --message");
    }
    throw_if_refused(to, entry);
    if (choice_.numbers.empty()) {
        source_.require_complete(from);
    }
    shared_.options.completed(outcome_);
}

void QueueTransfer::give_up() {
    poll();
    if (queue_.to_declare && confirmed_ == 0) {
        shared_.target.withdraw_queue(queue_.move.to);
    }
}

// None: the messages go one by one.
std::unique_ptr<StreamDelivery> QueueTransfer::begin_stream() {
    auto& entry = delivery_->entry();
    auto* const to_plugin = dynamic_cast<Delivery*>(&delivery_->transport());
    if (queue_.type != QueueType::stream || to_plugin == nullptr ||
        source_.kind() == QueueSource::Kind::routed || skips_messages(queue_)) {
        return nullptr;
    }
    if (source_.had_other_type(queue_.move.from, [this] { poll(); })) {
        outcome_.stream = StreamDelivery::without_chunks("it was not a stream in all backups");
        return nullptr;
    }
    Broker& broker = *shared_.target.plugin();
    if (entry.from_files &&
        StreamDelivery::is_possible(broker, *to_plugin, shared_.sources.rabbitmq_version)) {
        return std::make_unique<StreamDelivery>(
            broker, queue_.move.to, *to_plugin, shared_.sources.files_of(queue_.move.from),
            queue_.move.from, entry, source_.kind() == QueueSource::Kind::period);
    }
    outcome_.stream = StreamDelivery::without_chunks(
        entry.from_files ? "the target's RabbitMQ is too old for its chunks"
                         : "it was read from a booted broker");
    return nullptr;
}

// Nobody consumes a copy under another name.
QueueConsumers QueueTransfer::consumers() const {
    if (queue_.there && queue_.there->consumers > 0) {
        return QueueConsumers::attached;
    }
    const auto& move = queue_.move;
    const bool had_consumers = queue_.settings.limits.message_ttl &&
                               move.from.name == move.to.name &&
                               shared_.options.had_consumers(move.from);
    return had_consumers ? QueueConsumers::earlier : QueueConsumers::none;
}

void QueueTransfer::move_messages() {
    const auto& to = queue_.move.to;
    delivery_->entry().from_files = source_.kind() != QueueSource::Kind::sandbox;
    const Poll reading = [&] {
        poll();
        if (chosen_ != nullptr) {
            shared_.listener.advanced(queue_, chosen_->work_done());
        }
    };
    const auto there = queue_.there.value_or(Occupancy{});
    const bool has_deadlines =
        source_.kind() != QueueSource::Kind::routed && queue_.destination == Destination::queue;
    shared_.deadlines.begin(to, has_deadlines ? queue_.settings : QueueSettings(),
                            there.messages - std::min(there.messages, outcome_.earlier),
                            has_deadlines ? consumers() : QueueConsumers::none);
    has_deadlines_ = has_deadlines && queue_.type != QueueType::stream;
    lacks_routing_keys_ = queue_.needs_routing_keys || queue_.keeps_routing_keys;
    WantedMessages wanted(source_, queue_,
                          {shared_.target, choice_, shared_.sources.rabbitmq_version,
                           shared_.deadlines.keeps(), shared_.options.missing},
                          reading);
    const auto& chosen = wanted.chosen();
    outcome_.chosen |= wanted.is_renumbered() || skips_messages(queue_);
    const auto stream = begin_stream();
    audit_.guard(queue_.settings.limits, shared_.options.allow_eviction);
    chosen_ = &chosen;
    const auto name = queue_.destination == Destination::queue ? describe(queue_.move.from)
                                                               : describe_exchange(to);
    legacy_records_ = !stream ? LegacyRecords()
                              : LegacyRecords(shared_.sources.rabbitmq_version,
                                              shared_.target.identity().rabbitmq_version);
    if (overlaps_) {
        delivery_->announce_ahead(source_.count(queue_.move.from).value_or(0));
        delivery_->transport().overlap_batches();
    }
    delivery_->send(wanted, name + " of the backup", audit_, stream.get());
    if (!overlaps_) {
        await_confirms();
    }
    chosen_ = nullptr;
    // The queue must outlive the TTL of its last message.
    if (queue_.settings.expires) {
        shared_.target.keep_queues({to});
    }
    outcome_.warnings.append_range(shared_.deadlines.warnings());
    if (stream) {
        auto result = stream->outcome();
        legacy_records_.add_warning_to(result.warnings);
        outcome_.stream = std::move(result);
    }
    outcome_.present = wanted.present();
    outcome_.caveats = chosen.caveats();
    require_numbers(choice_, queue_.move.from, chosen.number());
}

void QueueTransfer::adding(const Message& message) {
    // It may expire before the queue is counted, and into one of the earlier queues.
    if (overlaps_ && ttl_of_message(message)) {
        overlaps_ = false;
        shared_.earlier.complete_all();
    }
    outcome_.dead_letters += message.state == MessageState::dead_letter ? 1U : 0U;
    legacy_records_.inspect(message);
    throttle(message.size());
    shared_.bytes += message.size();
}

MessageFate QueueTransfer::adapt(Message& message, QueueDelivery& delivery) {
    if (lacks_routing_keys_ && message.routing_key != queue_.move.to.name) {
        keep_routing_key(message, delivery);
    }
    const auto fate =
        has_deadlines_ ? shared_.deadlines.apply(message, delivery) : MessageFate::enqueued;
    if (fate != MessageFate::expired) {
        outcome_.arrivals.add(message);
        if (!std::exchange(is_sending_, true)) {
            const bool is_exchange = queue_.destination == Destination::exchange;
            shared_.options.sending(is_exchange ? receipt_name_of_exchange(queue_.move.to)
                                                : queue_.move.to);
        }
    }
    return fate;
}

// Without their keys, messages that expire may be dropped, or block the queue.
void QueueTransfer::keep_routing_key(const Message& message, QueueDelivery& delivery) {
    if (key_refusal_.empty()) {
        const auto refusal = delivery.keep_routing_keys();
        if (refusal.empty()) {
            lacks_routing_keys_ = false;
            return;
        }
        if (queue_.keeps_routing_keys) {
            throw Error(ErrorCode::failed,
                        describe(queue_.move.to) +
                            " is not restored, because the exchange that keeps the routing keys "
                            "was refused: " +
                            refusal,
                        "Give the user all permissions for the queue and for ^hot-backup-restore-, "
                        "and run the command again. With --default-exchange, each key becomes the "
                        "queue's name.");
        }
        key_refusal_ =
            describe(queue_.move.to) +
            " dead-letters by routing key, but the exchange that keeps the keys was refused: " +
            refusal;
        outcome_.warnings.push_back(key_refusal_);
    }
    if (has_same_path_without_key(message)) {
        return;
    }
    if (queue_.settings.limits.message_ttl || queue_.settings.at_least_once ||
        ttl_of_message(message)) {
        throw Error(ErrorCode::failed, key_refusal_,
                    "Give the user all permissions for the queue and for ^hot-backup-restore-, "
                    "and run the command again.");
    }
    lacks_routing_keys_ = false;
}

bool QueueTransfer::has_same_path_without_key(const Message& message) {
    if (!shared_.paths) {
        shared_.paths.emplace(*shared_.plan.definitions);
    }
    const auto& queue = queue_.move.to;
    return shared_.paths->are_alike({queue.vhost, queue_.settings.dead_letter_exchange},
                                    {message.routing_key, queue.name});
}

void QueueTransfer::added() {
    shared_.keeper.keep();
    shared_.listener.advanced(queue_, chosen_->work_done());
    shared_.listener.progress(queue_, ++shared_.messages, shared_.bytes);
    shared_.earlier.complete_overdue(shared_.bytes);
}

void QueueTransfer::confirmed(std::uint64_t position) {
    confirmed_ = position;
}

void QueueTransfer::blocked(const std::vector<std::string>& alarms) {
    // An alarm may end with a restart, after which the target remembers no confirms.
    shared_.earlier.complete_all();
    shared_.listener.blocked(alarms);
}

void QueueTransfer::refused(const std::string& reason) {
    refusal_ = reason;
    auto& numbers = delivery_->entry().refused;
    if (numbers.empty() || numbers.back() < chosen_->number()) {
        numbers.push_back(chosen_->number());
    }
}

void QueueTransfer::throw_if_refused(const QueueName& queue, const QueueJournal& entry) const {
    std::vector<std::string> numbers;
    numbers.reserve(entry.refused.size());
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

void QueueTransfer::throttle(std::size_t bytes) {
    for (std::size_t left = bytes; left > 0; left -= shared_.limiter.take(left)) {
        if (left < bytes) {
            poll();
        }
    }
}

void QueueTransfer::poll() {
    shared_.sources.keep_alive();
    shared_.target.poll();
    shared_.keeper.keep();
}

}  // namespace hot_backup
