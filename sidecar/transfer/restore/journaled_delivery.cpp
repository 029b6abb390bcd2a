#include "sidecar/transfer/restore/journaled_delivery.hpp"

#include "sidecar/base/big_endian.hpp"

#include <algorithm>

namespace hot_backup {

JournaledDelivery::JournaledDelivery(TransferTarget& target, Journal& journal, QueueName queue,
                                     Destination kind, DeliveryListener& listener)
    : target_(target),
      journal_(journal),
      queue_(std::move(queue)),
      kind_(kind),
      listener_(listener) {
    begin();
    if (transport_->deleted() || entry_.is_of_other_queue(transport_->identity())) {
        journal_.forget(queue_, kind_);
        transport_->end();
        begin();
    }
    if (!transport_->identity().empty()) {
        entry_.identity = transport_->identity();
    }
    record_doubt();
}

void JournaledDelivery::begin() {
    entry_ = journal_.find(queue_, kind_);
    // Each delayed message names its own exchange.
    const QueueName queue{queue_.vhost, kind_ == Destination::queue ? queue_.name : std::string()};
    transport_ = target_.begin_delivery(
        entry_.transfer, queue, entry_.delivered(),
        {.sending = [this](std::uint64_t end) { record_batch(end); },
         .confirmed = [this](std::uint64_t position) { confirm(position); },
         .blocked = [this](const auto& alarms) { listener_.blocked(alarms); },
         .marked = [this](std::uint64_t key,
                          std::uint64_t offset) { entry_.stream.marks[key] = offset; },
         .refused = [this](const std::string& reason) { listener_.refused(reason); }});
}

// Written at once: the target now tracks this delivery, so a later attempt would see no doubt.
void JournaledDelivery::record_doubt() {
    const auto from = transport_->position();
    const auto to = transport_->remembered() ? from + transport_->uncertain() : entry_.sent;
    if (from >= to) {
        return;
    }
    const bool first = entry_.doubtful_begin == entry_.doubtful_end;
    entry_.doubtful_begin = first ? from : std::min(entry_.doubtful_begin, from);
    entry_.doubtful_end = std::max(entry_.doubtful_end, to);
    journal_.write(queue_, entry_, kind_);
}

void JournaledDelivery::send(MessageSource& messages, const std::string& source_name,
                             QueueAudit& audit, StreamDelivery* stream) {
    try {
        skip_delivered(messages, source_name);
        while (auto message = messages.next()) {
            listener_.adding(*message);
            advance(*message);
            announcements_.add_message(message->size());
            const auto fate = listener_.adapt(*message, *transport_);
            if (fate == MessageFate::expired && current_.position > entry_.expired_end) {
                ++entry_.expired;
                entry_.expired_end = current_.position;
            }
            // The audit's first count includes the messages that the queue accepted out of order.
            if (const auto nth = current_.position - transport_->position();
                fate == MessageFate::enqueued && (nth == 1 || nth > 1 + transport_->ahead())) {
                audit.add(*message);
            }
            if (stream == nullptr) {
                deliver_by_fate(fate, std::move(*message), *transport_);
            } else if (stream->add(message->in_stream.value())) {
                chunk_start_ = previous_;
            }
            listener_.added();
        }
        if (stream != nullptr) {
            stream->finish(current_.position);
        }
        transport_->flush();
    } catch (const Error&) {
        record_failure();
        throw;
    }
}

void JournaledDelivery::finish() {
    try {
        transport_->await_confirms();
    } catch (const Error&) {
        record_failure();
        throw;
    }
    entry_.done = true;
    entry_.sent = entry_.confirmed = current_.position;
    entry_.sum = current_.sum;
    // The target forgets the delivery when it ends, so the journal must know first.
    journal_.write_unsynced(queue_, entry_, kind_);
    transport_->end();
}

// The checksum at the last delivered batch proves that the source still has the same messages.
void JournaledDelivery::skip_delivered(MessageSource& messages, const std::string& source_name) {
    constexpr std::uint64_t messages_between_polls = 1000;
    confirm(transport_->position());
    entry_.unconfirmed.clear();
    while (current_.position < transport_->position()) {
        const auto message = messages.next();
        if (message) {
            advance(*message);
        }
        if (!message || (current_.position == entry_.confirmed && current_.sum != entry_.sum)) {
            throw_source_changed(source_name);
        }
        if (current_.position % messages_between_polls == 0) {
            listener_.poll();
        }
    }
}

void JournaledDelivery::throw_source_changed(const std::string& source_name) const {
    throw Error(
        ErrorCode::failed,
        source_name +
            " has different messages than in the first attempt, so the delivery cannot resume",
        "To start over, run " + discard_command(journal_.path()) +
            ". The queue keeps what it has received: to avoid duplicates, restore with --missing, "
            "or import with --from.");
}

bool JournaledDelivery::can_verify_source() const {
    const auto position = transport_->position();
    return transport_->ahead() == 0 &&
           (position == entry_.confirmed ||
            std::ranges::contains(entry_.unconfirmed, position, &MessagePrefix::position));
}

void JournaledDelivery::advance(const Message& message) {
    checksum_.reset();
    for (const auto* part :
         {&message.exchange, &message.routing_key, &message.properties, &message.body}) {
        checksum_.update(*part);
    }
    const auto digest = checksum_.digest();
    previous_ = current_;
    current_.sum.add(
        {load_big_endian<8>(digest.bytes.data()), load_big_endian<8>(digest.bytes.data() + 8)});
    ++current_.position;
}

void JournaledDelivery::record_batch(std::uint64_t end) {
    entry_.unconfirmed.push_back(end == current_.position    ? current_
                                 : end == previous_.position ? previous_
                                                             : chunk_start_);
    // A resumed delivery may send messages again.
    entry_.sent = std::max(entry_.sent, end);
    const bool needs_sync = announcements_.add_batch(end);
    // Any line may be the last that survives a power failure, so each repeats the announcement.
    auto line = entry_;
    line.sent = std::max(line.sent, announcements_.end());
    journal_.write_unsynced(queue_, line, kind_);
    if (needs_sync) {
        journal_.sync();
    }
}

void JournaledDelivery::confirm(std::uint64_t position) {
    auto& batches = entry_.unconfirmed;
    for (; !batches.empty() && batches.front().position <= position; batches.pop_front()) {
        entry_.confirmed = batches.front().position;
        entry_.sum = batches.front().sum;
    }
    announcements_.confirm(position);
    listener_.confirmed(position);
}

// Records where this attempt ended, because the target may not remember it.
void JournaledDelivery::record_failure() {
    if (entry_.sent == 0) {
        return;
    }
    if (const auto extent = transport_->settle()) {
        entry_.settled = extent->confirmed;
        entry_.sent = extent->sent;
    }
    if (transport_->deleted()) {
        journal_.forget(queue_, kind_);
    } else {
        journal_.write(queue_, entry_, kind_);
    }
}

}  // namespace hot_backup
