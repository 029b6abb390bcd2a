#include "sidecar/sandbox/revived_node.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/restore/directory_copy.hpp"
#include "sidecar/sandbox/queue_startup.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>

#include <chrono>
#include <filesystem>
#include <map>
#include <ranges>
#include <utility>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

// Beyond the data: what the broker writes while it recovers.
constexpr std::uint64_t recovery_space = std::uint64_t{256} << 20U;

// How long the node's statistics may take to match the queues' own counts.
constexpr auto counting_time = 15s;

std::uint64_t space_to_revive(const NodeDirectory& directory) {
    return directory.bytes + directory.bytes / 20 + recovery_space;
}

bool counts_messages(const ServedQueue& queue) {
    return queue.running() && queue.type != QueueType::stream && queue.ready;
}

std::set<QueueName> queue_names(const erlang::Term& list) {
    std::set<QueueName> queues;
    for (const auto& queue : std::get<erlang::List>(list.value()).elements) {
        queues.insert({queue.element(0)->as<erlang::Binary>()->bytes,
                       queue.element(1)->as<erlang::Binary>()->bytes});
    }
    return queues;
}

// Writes the queues for rabbit_hot_backup_salvage, as its type found().
void write_found_queues(const Path& place, const std::vector<FoundQueue>& queues) {
    using namespace erlang;
    std::vector<Term> found;
    for (const auto& queue : queues) {
        auto members =
            queue.members | std::views::transform(binary) | std::ranges::to<std::vector>();
        found.push_back(
            map({{"vhost", binary(queue.name.vhost)},
                 {"name", binary(queue.name.name)},
                 {"type", atom(queue_type_name(queue.type))},
                 {"max_priority", queue.max_priority
                                      ? integer(static_cast<std::uint64_t>(*queue.max_priority))
                                      : atom("none")},
                 {"index_version", integer(queue.index_version_2 ? 2 : 1)},
                 {"server", binary(queue.server)},
                 {"members", list(std::move(members))},
                 {"stream", binary(queue.stream)}}));
    }
    std::string bytes;
    encode_message(list(std::move(found)), bytes);
    write_at(open_target(place, O_WRONLY | O_CREAT), bytes, 0, place);
}

// Whether the node has counted as many messages as the queues have.
bool are_counted(Broker& broker, const std::vector<RevivedQueue>& queues) {
    std::map<std::pair<std::string, std::string>, std::uint64_t> ready;
    broker.stream_statistics([&](const QueueStatistics& queue) {
        if (queue.ready) {
            ready[{queue.vhost, queue.name}] = *queue.ready;
        }
    });
    return std::ranges::all_of(queues, [&](const RevivedQueue& queue) {
        const auto counted = ready.find({queue.served.vhost, queue.served.name});
        return !counts_messages(queue.served) ||
               (counted != ready.end() && counted->second == *queue.served.ready);
    });
}

}  // namespace

RevivedNode::RevivedNode(const NodeDirectory& directory, CheckedNode& checked,
                         const std::string& rabbitmq_version, bool salvage,
                         const SandboxOptions& options, const BootCallbacks& callbacks)
    : scratch_(options.scratch_parent, space_to_revive(directory)),
      guard_(scratch_.path(), space_to_revive(directory), 1) {
    const auto place = directory_of(scratch_, 0);
    posix_file_system().make_directory(place);
    RestoreCallbacks copying;
    copying.interrupt = guard_.around(callbacks.interrupt);
    copying.progress = [&](std::uint64_t done, std::uint64_t total) {
        if (callbacks.progress) {
            callbacks.progress(directory.node, done, total);
        }
    };
    nodes_.push_back(
        copy_node_directory(directory, checked.files(), rabbitmq_version, place / "node", copying));
    write_found_queues(place / "found_queues", checked.findings().queues);
    if (callbacks.restored) {
        callbacks.restored(nodes_);
    }
    keep_log_of(
        [&] {
            boot(directory, salvage, options, callbacks.interrupt);
            brokers_.emplace(*sandbox_, callbacks.interrupt);
            look_at_queues(brokers_->first());
        },
        scratch_, guard_, nodes_);
}

void RevivedNode::boot(const NodeDirectory& directory, bool salvage, const SandboxOptions& options,
                       const std::function<void()>& interrupt) {
    const SandboxStart start{directory.last_write, 0, salvage ? Revival::salvage : Revival::whole};
    try {
        sandbox_.emplace(nodes_, start, scratch_, guard_, options, interrupt);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        throw Error(ErrorCode::damaged, "RabbitMQ failed to start on a copy of " +
                                            directory.path.string() + ": " + error.what());
    }
}

void RevivedNode::look_at_queues(Broker& broker) {
    // Written by rabbit_hot_backup_salvage:report/1: `{Undeclared, Alone}`, each `[{VHost, Name}]`.
    const auto report =
        erlang::decode_message(read_target(directory_of(scratch_, 0) / "revived_queues"));
    undeclared_ = queue_names(*report.element(0));
    const auto alone = queue_names(*report.element(1));
    // RabbitMQ takes the other members from quorum queues only after its boot, one by one.
    const auto marker = directory_of(scratch_, 0) / "shrinking_queues";
    const auto shrunk_by = Clock::now() + 1min + 1s * std::ssize(alone);
    while (std::filesystem::exists(marker) && Clock::now() < shrunk_by) {
        broker.wait(200ms);
    }
    ExpectedQueues expected;
    expected.nodes.push_back({nodes_.front().node, {}, {}, {}});
    auto served = wait_for_queues({&broker}, expected);
    for (auto& queue : served.front().queues) {
        const bool out_of_reach = !queue.running() && expected.is_out_of_reach(queue);
        const bool was_shrunk = alone.contains({queue.vhost, queue.name});
        queues_.push_back({std::move(queue), out_of_reach, was_shrunk});
    }
    const auto deadline = Clock::now() + counting_time;
    while (!are_counted(broker, queues_) && Clock::now() < deadline) {
        broker.wait(200ms);
    }
}

void RevivedNode::use(const std::function<void(Broker&)>& use) {
    keep_log_of([&] { use(brokers_->first()); }, scratch_, guard_, nodes_);
}

}  // namespace hot_backup
