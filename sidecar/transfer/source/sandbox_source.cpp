#include "sidecar/transfer/source/sandbox_source.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/rabbitmq/compressed_batches.hpp"
#include "sidecar/rabbitmq/queue/queue_members.hpp"
#include "sidecar/transfer/target/live_definitions.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace hot_backup {
namespace {

using Clock = std::chrono::steady_clock;
using namespace std::chrono_literals;

// How long the queues of a broker that was just booted may take to serve, and one to say what it
// has.
constexpr auto serving_time = 2min;
constexpr auto inventory_time = 10s;

// Looks at the queues of a source once.
class SourceInventory {
public:
    explicit SourceInventory(const SourceNodes& source) : source_(source) {
        for (const auto& node : source) {
            names_.push_back(node.broker.identity().node);
        }
        for (const auto& node : source) {
            node.broker.stream_inventory(inventory_time,
                                         [&](const ServedQueue& queue) { add(node, queue); });
        }
    }

    AllContents take() { return std::move(contents_); }

private:
    // The first node answers for all queues but streams, of which each knows its own replica only.
    void add(const SourceNode& node, const ServedQueue& queue) {
        if (!queue.can_run_on(names_)) {
            contents_[{queue.vhost, queue.name}].out_of_reach = queue.nodes;
        } else if (queue.type == QueueType::stream) {
            add_replica(node, queue);
        } else if (&node == &source_.front() && queue.running()) {
            const auto* home = queue.nodes.empty() ? nullptr : find(queue.nodes.front());
            contents_[{queue.vhost, queue.name}] = {
                .node = home != nullptr ? home : &node,
                .type = queue.type,
                .messages = queue.ready.value_or(0) + queue.unacknowledged.value_or(0),
                .dead_letters = queue.dead_letters};
        }
    }

    // The replica that is furthest has all that there is.
    void add_replica(const SourceNode& node, const ServedQueue& queue) {
        auto& contents = contents_[{queue.vhost, queue.name}];
        const auto& name = node.broker.identity().node;
        const bool is_member = std::ranges::contains(queue.nodes, name);
        contents.complete = contents.complete && (queue.running() || !is_member);
        if (queue.running() &&
            (contents.node == nullptr || queue.last_offset > contents.last_offset)) {
            contents.node = &node;
            contents.type = queue.type;
            contents.directory = queue.directory;
            contents.last_offset = queue.last_offset;
        }
    }

    const SourceNode* find(const std::string& name) const {
        const auto found = std::ranges::find_if(
            source_, [&](const SourceNode& node) { return node.broker.identity().node == name; });
        return found == source_.end() ? nullptr : &*found;
    }

    const SourceNodes& source_;
    std::vector<std::string> names_;  // of its nodes
    AllContents contents_;
};

}  // namespace

SourceNodes source_of(BootedBackup& booted, SandboxBrokers& brokers) {
    SourceNodes source;
    for (auto* broker : brokers.all()) {
        const auto number = source.size();
        source.push_back({*broker, booted.sandbox().amqp_port(number),
                          booted.restored()[number].data_directory / "stream",
                          booted.sandbox().login_prefix()});
    }
    return source;
}

void SandboxSource::await(const std::vector<QueueName>& queues) {
    const auto deadline = Clock::now() + serving_time;
    for (;;) {
        const bool last = Clock::now() >= deadline;
        contents_ = SourceInventory(nodes_).take();
        bool all_serve = true;
        for (const auto& queue : queues) {
            const auto& found = contents_[queue];
            all_serve &= !found.out_of_reach.empty() || (found.node != nullptr && found.complete);
        }
        if (all_serve || last) {
            return;
        }
        nodes_.at(0).broker.wait(500ms);
    }
}

std::optional<Error> find_obstacle(const Contents& contents) {
    if (!contents.out_of_reach.empty()) {
        return too_few_members(contents.out_of_reach);
    }
    if (contents.node == nullptr) {
        return Error{ErrorCode::failed, "it does not start in the sandbox broker",
                     "If it was already down at the time of the backup, use an earlier backup."};
    }
    if (contents.type != QueueType::stream) {
        return {};
    }
    const auto found = find_compressed_batches(contents.node->streams / contents.directory);
    if (!found) {
        return {};
    }
    return Error{ErrorCode::failed,
                 std::to_string(found->messages) + " of its messages, from offset " +
                     std::to_string(found->first_offset) + " on, are in compressed batches",
                 "RabbitMQ delivers these only over the stream protocol. Omit --boot."};
}

void SandboxSource::require_complete(const QueueName& queue) {
    if (const auto dead_letters = contents_.at(queue).dead_letters; dead_letters > 0) {
        throw Error(ErrorCode::failed,
                    describe(queue) + " of the backup also has dead letters (" +
                        std::to_string(dead_letters) +
                        ") that wait for their target, and a booted broker cannot deliver them",
                    "If you used --boot, omit it. Otherwise restore the node with --target-dir.");
    }
}

AmqpAddress admit(const SourceNodes& source, const std::string& vhost) {
    const AmqpAddress address{0, source.front().login_prefix + random_uuid(), random_uuid()};
    const auto user = erlang::binary(address.user);
    std::vector<erlang::Term> declarations{
        erlang::tuple({erlang::atom("user"), user,
                       erlang::map({{"password", erlang::binary(address.password)},
                                    {"tags", erlang::binary("administrator")}})})};
    const auto all = erlang::binary(".*");
    declarations.push_back(
        erlang::tuple({erlang::atom("permission"), erlang::binary(vhost), user, all, all, all}));
    // A node checks logins against its own replica of the metadata, which may lag. A change returns
    // when the node that made it has applied it and all earlier ones, so each further node repeats
    // the permission.
    for (const auto& node : source) {
        for (const auto& refused : declare(node.broker, declarations)) {
            throw Error(ErrorCode::failed, "cannot log in to the sandbox broker: " + refused.reason,
                        "See its log.");
        }
        declarations.erase(declarations.begin(), declarations.end() - 1);
    }
    return address;
}

void SandboxSource::await_readable(const QueueName& queue) {
    await({queue});
    if (const auto obstacle = find_obstacle(contents_.at(queue))) {
        throw Error(ErrorCode::failed,
                    describe(queue) + " of the backup cannot be read: " + obstacle->what(),
                    obstacle->hint());
    }
}

void SandboxSource::keep_alive() const {
    for (const auto& node : nodes_) {
        node.broker.keep_alive();
    }
}

std::unique_ptr<MessageSource> SandboxSource::open(const QueueName& queue, const Poll& poll) {
    const auto* node = contents_.at(queue).node;
    if (node == nullptr) {
        throw Error(ErrorCode::failed,
                    describe(queue) + " of the backup stopped in the sandbox broker",
                    "Run the same command again.");
    }
    return open_on(*node, queue, poll);
}

std::unique_ptr<MessageSource> SandboxSource::open_on(const SourceNode& node,
                                                      const QueueName& queue, const Poll& poll) {
    if (!logins_.contains(queue.vhost)) {
        logins_.emplace(queue.vhost, admit(nodes_, queue.vhost));
    }
    auto address = logins_.at(queue.vhost);
    address.port = node.amqp_port;
    const auto& contents = contents_.at(queue);
    return std::make_unique<QueueConsumer>(address, queue, contents.type, contents.messages, poll);
}

void with_sandbox_source(BootedBackup& booted, const Poll& poll,
                         const std::function<void(SandboxSource&)>& use) {
    booted.keep_log_of([&] {
        SandboxBrokers brokers(booted.sandbox(), poll);
        SandboxSource source(source_of(booted, brokers));
        use(source);
    });
}

}  // namespace hot_backup
