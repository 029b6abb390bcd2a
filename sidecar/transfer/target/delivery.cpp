#include "sidecar/transfer/target/delivery.hpp"

#include "sidecar/base/random_uuid.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/transfer/target/live_definitions.hpp"
#include "sidecar/transfer/target/live_stream.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

namespace hot_backup {
namespace {

using erlang::Term;
using namespace std::chrono_literals;

// A request to the plugin is at most 1 MiB long (docs/internals/protocol.md): what the terms add to
// the messages has to fit, too.
constexpr std::size_t batch_limit = 768 * 1024;
// A longer body goes in parts.
constexpr std::size_t part_size = batch_limit / 2;
constexpr std::size_t messages_limit = 1000;
constexpr std::size_t overhead = 112;  // of a message in a request
constexpr std::size_t longest_in_parts = std::size_t{512} << 20U;
// The plugin answers in seconds whatever the queue does.
constexpr auto answer_time = 60s;
// How long a queue may confirm nothing.
constexpr auto stall = 5min;
// How often the target is asked whether it takes messages again.
constexpr auto alarm_poll = 500ms;

}  // namespace

Delivery::Delivery(Broker& target, std::string transfer, QueueName queue, std::uint64_t position,
                   DeliveryCallbacks callbacks)
    : target_(target),
      transfer_(std::move(transfer)),
      queue_(std::move(queue)),
      callbacks_(std::move(callbacks)) {
    auto asked = arguments();
    asked.emplace_back("position", erlang::integer(position));
    const auto result = target_.call("deliver_begin", make_map(std::move(asked)), answer_time);
    const MapFields fields("answer to deliver_begin", result);
    type_ = AnyQueueType::from_name(fields.text("type"));
    identity_ = fields.text("identity");
    deleted_ = fields.atom("deleted") == "true";
    first_ = next_ = confirmed_ = fields.count("position");
    remembered_ = fields.atom("known") == "true";
    uncertain_ = fields.count("uncertain");
    forms_ = fields.texts("forms");
    ahead_ = fields.count("ahead");
    size_limits_ = {fields.count("frame_max"), fields.count("max_message_size")};
    const auto max_length = fields.optional_count("max_length");
    const auto max_bytes = fields.optional_count("max_length_bytes");
    if (max_length || max_bytes) {
        capacity_ = Capacity{max_length.value_or(UINT64_MAX), max_bytes.value_or(UINT64_MAX)};
    }
    note_marks(result);
}

bool Delivery::accepts(std::string_view form) const {
    return std::ranges::contains(forms_, form);
}

void Delivery::note_marks(const erlang::Map& reply) const {
    const auto* found = reply.find("marks");
    const auto* marks = found ? found->as<erlang::Map>() : nullptr;
    if (marks == nullptr) {
        MapFields::throw_unexpected("answer to deliver", "marks");
    }
    for (const auto& [key, offset] : marks->pairs) {
        if (!key.as_unsigned() || !offset.as_unsigned()) {
            MapFields::throw_unexpected("answer to deliver", "marks");
        }
        if (callbacks_.marked) {
            callbacks_.marked(*key.as_unsigned(), *offset.as_unsigned());
        }
    }
}

std::vector<std::pair<std::string_view, Term>> Delivery::arguments() const {
    return {{"transfer", erlang::binary(transfer_)},
            {"vhost", erlang::binary(queue_.vhost)},
            {"queue", erlang::binary(queue_.name)}};
}

// Returns the third element of the message in a request, and leaves the fourth in its body. The
// AMQP 0-9-1 view travels with a stored form, in case the target refuses that.
Term Delivery::choose_form(Message& message) {
    if (!message.stored) {
        return erlang::Binary{message.properties};
    }
    auto& [encoding, bytes] = *message.stored;
    const auto found = find_body(*message.stored, message.body);
    const auto total = bytes.size() + message.properties.size() + (found ? 0 : message.body.size());
    if (total > longest_in_parts || !accepts(form_name(*message.stored))) {
        ++converted_;
        return erlang::Binary{message.properties};
    }
    auto layout = erlang::tuple(
        {erlang::Atom{encoding == StoredForm::Encoding::term ? "container" : "record"},
         erlang::integer(bytes.size()), erlang::integer(message.properties.size()),
         erlang::integer(found.value_or(total - message.body.size())),
         erlang::integer(message.body.size())});
    bytes += std::exchange(message.properties, {});
    if (!found) {
        bytes += message.body;
    }
    message.body = std::move(bytes);
    return layout;
}

// False: the queue may reject the message.
bool Delivery::reserve(const Message& message) {
    if (!capacity_) {
        return true;
    }
    if (!free_) {
        const auto used = look_at_queues(target_, {queue_}).at(0).value_or(Occupancy{});
        free_ = Capacity{capacity_->messages - std::min(capacity_->messages, used.messages),
                         capacity_->bytes - std::min(capacity_->bytes, used.bytes)};
    }
    const auto size =
        std::max(message.body.size(), message.stored ? message.stored->bytes.size() : 0);
    if (free_->messages == 0 || free_->bytes < size) {
        free_.reset();
        return false;
    }
    --free_->messages;
    free_->bytes -= size;
    return true;
}

Term Delivery::form_with_arrival(Message& message) {
    auto form = choose_form(message);
    if (!message.received) {
        return form;
    }
    // An initializer list would copy the properties.
    std::vector<Term> stamped{erlang::integer(*message.received)};
    stamped.push_back(std::move(form));
    return erlang::tuple(std::move(stamped));
}

void Delivery::skip() {
    append({}, erlang::atom("skipped"), overhead, 1);
}

void Delivery::add_overdue(Message message) {
    auto form = erlang::tuple({erlang::atom("overdue"), form_with_arrival(message)});
    append(std::move(message), std::move(form), overhead, 1);
}

void Delivery::add(Message message) {
    const bool fits = reserve(message);
    auto form = form_with_arrival(message);
    append(std::move(message), std::move(form), overhead, 1);
    if (!fits) {
        // A later, smaller message must not overtake a rejected one.
        await_confirms();
    }
}

void Delivery::add(OutgoingChunk chunk) {
    std::vector<Term> marks;
    for (const auto& [key, record] : chunk.marks) {
        marks.push_back(erlang::tuple({erlang::integer(key), erlang::integer(record)}));
    }
    auto form_size = overhead + 32 * marks.size();
    for (const auto& entry : chunk.trailer) {
        form_size += 32 + entry.name.size();
    }
    auto least = chunk.least_offset ? erlang::integer(*chunk.least_offset) : erlang::atom("none");
    auto form = erlang::tuple({erlang::atom("chunk"), erlang::integer(chunk.records),
                               erlang::integer(chunk.filters.size()), tracking_terms(chunk.trailer),
                               std::move(least), erlang::list(std::move(marks))});
    Message message;
    message.body = std::move(chunk.entries.insert(0, chunk.filters));
    append(std::move(message), std::move(form), form_size, chunk.records);
}

void Delivery::append(Message message, Term form, std::size_t form_size, std::uint64_t count) {
    const auto size = message.size() + form_size;
    // Parts go ahead of the first message of a batch.
    if (!batch_.empty() && (batch_bytes_ + size > batch_limit || message.body.size() > part_size)) {
        send_batch();
    }
    send_parts(message.body);
    batch_bytes_ += message.size() + form_size;
    batch_messages_ += count;
    // An initializer list would copy the body.
    std::vector<Term> parts;
    parts.reserve(4);
    parts.emplace_back(erlang::Binary{std::move(message.exchange)});
    parts.emplace_back(erlang::Binary{std::move(message.routing_key)});
    parts.push_back(std::move(form));
    parts.emplace_back(erlang::Binary{std::move(message.body)});
    batch_.push_back(erlang::tuple(std::move(parts)));
    if (batch_.size() == messages_limit || batch_bytes_ >= batch_limit) {
        send_batch();
    }
}

// What of a body does not fit into a request goes ahead of it.
void Delivery::send_parts(std::string& body) {
    std::string_view rest = body;
    while (rest.size() > part_size) {
        await_taken();
        const auto part = rest.substr(0, part_size);
        auto asked = arguments();
        asked.emplace_back("position", erlang::integer(next_));
        asked.emplace_back("body", erlang::binary(part));
        target_.call("deliver_part", make_map(std::move(asked)), answer_time);
        rest.remove_prefix(part.size());
    }
    body.erase(0, body.size() - rest.size());
}

void Delivery::send_batch() {
    await_taken();
    const auto end = next_ + std::exchange(batch_messages_, 0);
    callbacks_.sending(end);
    auto request = request_with(std::exchange(batch_, {}));
    batch_bytes_ = 0;
    target_.start_call("deliver", request, answer_time);
    offer_ = Offer{std::move(request), end};
    if (!overlaps_) {
        await_taken();
    }
}

// Nothing else is sent to the queue before this returns, which keeps its messages in order.
void Delivery::await_taken() {
    auto offer = std::exchange(offer_, std::nullopt);
    if (!offer) {
        return;
    }
    for (;;) {
        const auto progress = read_progress(target_.finish_call());
        if (progress.taken) {
            break;
        }
        wait_for_alarms(progress.alarms);
        throw_if_stalled();
        target_.start_call("deliver", offer->request, answer_time);
    }
    next_ = offer->end;
    if (std::exchange(blocked_, false)) {
        callbacks_.blocked({});
    }
}

erlang::Map Delivery::request_with(std::vector<Term> messages) const {
    auto asked = arguments();
    asked.emplace_back("position", erlang::integer(next_));
    asked.emplace_back("messages", erlang::list(std::move(messages)));
    return make_map(std::move(asked));
}

Delivery::Progress Delivery::read_progress(const erlang::Map& result) {
    const MapFields fields("answer to deliver", result);
    Progress progress;
    progress.taken = fields.count("taken") > 0;
    for (const auto& alarm : fields.list("alarms")) {
        if (const auto* name = alarm.as<erlang::Binary>()) {
            progress.alarms.push_back(name->bytes);
        }
    }
    const auto refused = fields.count("converted");
    converted_ += refused - std::exchange(refused_, refused);
    note_marks(result);
    note(fields.count("confirmed"));
    return progress;
}

void Delivery::note(std::uint64_t confirmed) {
    if (confirmed != confirmed_) {
        confirmed_ = confirmed;
        progressed_ = Clock::now();
        callbacks_.confirmed(confirmed);
    }
}

void Delivery::wait_for_alarms(const std::vector<std::string>& alarms) {
    if (alarms.empty()) {
        return;
    }
    if (!std::exchange(blocked_, true)) {
        callbacks_.blocked(alarms);
    }
    target_.wait(alarm_poll);
    // An alarm is no fault of the queue.
    progressed_ = Clock::now();
}

void Delivery::throw_if_stalled() const {
    if (Clock::now() - progressed_ > stall) {
        throw Error(
            ErrorCode::failed, describe(queue_) + " has confirmed no message for five minutes",
            "Check that the queue has a leader and that its node's disk works, then run the "
            "command again.");
    }
}

void Delivery::flush() {
    if (!batch_.empty()) {
        send_batch();
    }
    await_taken();
}

void Delivery::await_confirms() {
    flush();
    progressed_ = Clock::now();
    while (confirmed_ < next_) {
        read_progress(target_.call("deliver", request_with({}), answer_time));
        throw_if_stalled();
    }
}

void Delivery::end() {
    target_.call("deliver_end", make_map(arguments()), answer_time);
}

// The last answer has confirms for the journal, and the plugin drops a request if its session ends.
std::optional<DeliveryExtent> Delivery::settle() {
    try {
        if (std::exchange(offer_, std::nullopt)) {
            read_progress(target_.finish_call());
        }
    } catch (const Error&) {
        // The first error is the cause.
    }
    return std::nullopt;
}

std::optional<DeliveryStatus> read_delivery_status(Broker& target, const std::string& transfer,
                                                   const QueueName& queue) {
    const auto result = target.call("deliver_status",
                                    make_map({{"transfer", erlang::binary(transfer)},
                                              {"vhost", erlang::binary(queue.vhost)},
                                              {"queue", erlang::binary(queue.name)}}),
                                    answer_time);
    const MapFields fields("answer to deliver_status", result);
    if (fields.find("running") != nullptr) {
        return std::nullopt;
    }
    return DeliveryStatus{fields.text("identity"), fields.atom("deleted") == "true",
                          fields.optional_count("position"),
                          fields.optional_count("ahead").value_or(0)};
}

void deliver_once(Broker& target, const QueueName& queue, const AlarmListener& blocked,
                  const std::function<void(Delivery&)>& add_all) {
    const auto ignore = [](const auto&) {};
    Delivery delivery(target, random_uuid(), queue, 0,
                      {ignore, ignore, blocked ? blocked : AlarmListener(ignore)});
    try {
        add_all(delivery);
        delivery.await_confirms();
    } catch (const Error& error) {
        try {
            if (error.code() != ErrorCode::unreachable && error.code() != ErrorCode::interrupted) {
                delivery.end();
            }
        } catch (const Error&) {
            // The first error is the cause.
        }
        throw;
    }
    delivery.end();
}

}  // namespace hot_backup
