#include "tests/ordinary/services.hpp"

#include "tests/harness/live_queues.hpp"
#include "tests/harness/wait.hpp"

namespace ordinary {
namespace {

constexpr std::size_t calls_per_caller = 20;

harness::Delivery await_delivery(harness::AmqpClient& client, const std::string& what) {
    return *harness::wait_for(what, [&] { return client.next_delivery(std::chrono::seconds(1)); });
}

}  // namespace

void Services::connect(const harness::Broker& node) {
    const std::lock_guard lock(mutex_);
    node_ = &node;
    stream_writer_.emplace(node.amqp_port());
    stream_writer_->declare_queue("events",
                                  {.arguments = {{"x-queue-type", {std::string("stream")}}}});
    harness::await_stream_replica(node, "/", "events");
    server_.emplace(node.amqp_port());
    server_->disable_confirms();
    server_->declare_queue("rpc");
    server_->consume("rpc", 0, {.acknowledge = false});
}

void Services::disconnect() {
    const std::lock_guard lock(mutex_);
    stream_writer_.reset();
    server_.reset();
    caller_.reset();
    subscriber_.reset();
}

void Services::tick() {
    const std::lock_guard lock(mutex_);
    if (server_) {
        call();
        stream_writer_->publish("", "events", events_.publish(false, 100));
    }
}

Fingerprints Services::unread_events() {
    const std::lock_guard lock(mutex_);
    return events_.outstanding_messages();
}

std::string Services::audit() {
    const std::lock_guard lock(mutex_);
    harness::AmqpClient reader(node_->amqp_port());
    const auto offset = static_cast<std::int64_t>(stream_offset_);
    reader.consume("events", 1000, {.arguments = {{"x-stream-offset", {offset}}}});
    for (; events_.outstanding() > 0; ++stream_offset_) {
        const auto event = await_delivery(reader, "a message of the stream");
        events_.process(event.body);
        reader.acknowledge(event.tag);
    }
    return calls_.audit() + events_.audit() + revived_queues();
}

// The queue of the previous subscriber may still be ending.
std::string Services::revived_queues() const {
    const auto names = node_->eval(R"(
        [Name || {resource, _, _, <<"subscriber.", Number/binary>>} = Name <- rabbit_amqqueue:list_names(),
                 binary_to_integer(Number) + 1 < )" +
                                   std::to_string(callers_) + "].");
    return names.as<erlang::List>()->elements.empty()
               ? ""
               : "revived: " + erlang::to_string(names) + '\n';
}

// The broker deletes the reply queue of the previous caller.
void Services::replace_caller() {
    reply_queue_ = "reply." + std::to_string(++callers_);
    caller_.emplace(node_->amqp_port());
    caller_->disable_confirms();
    caller_->declare_queue(reply_queue_, {.durable = false, .exclusive = true});
    caller_->consume(reply_queue_, 0, {.acknowledge = false});

    const auto number = std::to_string(callers_);
    subscriber_.emplace(node_->amqp_port());
    subscriber_->declare_queue("result." + number, {.arguments = {{"x-expires", {10'000}}}});
    subscriber_->declare_queue("subscriber." + number, {.auto_delete = true});
    subscriber_->publish("", "result." + number, "unread");
    subscriber_->publish("", "subscriber." + number, "unacknowledged");
    subscriber_->consume("subscriber." + number, 1);
}

void Services::call() {
    if (!caller_ || calls_.published() % calls_per_caller == 0) {
        replace_caller();
    }
    caller_->send("", "rpc", calls_.publish(true, 100),
                  {.persistent = false, .reply_to = reply_queue_});
    const auto request = await_delivery(*server_, "a request");
    server_->send("", reply_queue_, request.body, {.persistent = false});
    calls_.process(await_delivery(*caller_, "a reply").body);
}

}  // namespace ordinary
