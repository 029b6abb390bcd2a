#include "sidecar/sandbox/revived_node.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/restore/directory_copy.hpp"
#include "sidecar/sandbox/queue_startup.hpp"
#include "sidecar/storage/target_file.hpp"

#include <chrono>
#include <map>
#include <utility>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

// Beyond the data: what the broker writes while it recovers.
constexpr std::uint64_t recovery_space = std::uint64_t{256} << 20U;

// How long the node's own counts may take to say what its queues say.
constexpr auto counting_time = 15s;

std::uint64_t space_to_revive(const NodeDirectory& directory) {
    return directory.bytes + directory.bytes / 20 + recovery_space;
}

bool counts_messages(const ServedQueue& queue) {
    return queue.running() && queue.type != "stream" && queue.ready;
}

std::set<QueueKey> queue_keys(const erlang::Term& list) {
    std::set<QueueKey> queues;
    for (const auto& queue : std::get<erlang::List>(list.value()).elements) {
        queues.emplace(queue.element(0)->as<erlang::Binary>()->bytes,
                       queue.element(1)->as<erlang::Binary>()->bytes);
    }
    return queues;
}

// The file of the node that its log names last, by its path within the data directory: it is the
// one that RabbitMQ could not go on with.
std::optional<Path> blamed_file(const Path& logs, const RestoredNode& node) {
    const std::string within = node.data_directory.string() + "/";
    std::optional<Path> found;
    for (const std::string& name : {node.node + ".log", std::string("rabbitmq-server.output")}) {
        if (!is_there(logs / name)) {
            continue;
        }
        const std::string text = read_target(logs / name);
        for (auto at = text.find(within); at != std::string::npos; at = text.find(within, at)) {
            at += within.size();
            const Path file = text.substr(at, text.find_first_of("\"',;: \n", at) - at);
            std::error_code error;
            if (std::filesystem::is_regular_file(node.data_directory / file, error)) {
                found = file;
            }
        }
    }
    return found;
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

RevivedNode::RevivedNode(const NodeDirectory& directory, const std::string& rabbitmq_version,
                         bool salvage, const SandboxOptions& options,
                         const BootCallbacks& callbacks)
    : scratch_(options.scratch_parent, space_to_revive(directory)),
      guard_(scratch_.path(), space_to_revive(directory), 1, options.running_nodes) {
    const auto place = directory_of(scratch_, 0);
    posix_file_system().make_directory(place);
    RestoreCallbacks copying;
    copying.interrupt = guard_.around(callbacks.interrupt);
    copying.progress = [&](std::uint64_t done, std::uint64_t total) {
        if (callbacks.progress) {
            callbacks.progress(directory.node, done, total);
        }
    };
    nodes_.push_back(copy_node_directory(directory, rabbitmq_version, place / "node", copying));
    if (callbacks.restored) {
        callbacks.restored(nodes_);
    }
    keep_log_of(
        [&] {
            boot(directory, salvage, options, callbacks.interrupt);
            brokers_.emplace(*sandbox_, callbacks.interrupt);
            look_at_queues(brokers_->first(), salvage);
        },
        scratch_, guard_, nodes_);
}

void RevivedNode::boot(const NodeDirectory& directory, bool salvage, const SandboxOptions& options,
                       const std::function<void()>& interrupt) {
    const SandboxStart start{directory.last_write, 0, salvage ? Revival::salvage : Revival::whole};
    try {
        sandbox_.emplace(nodes_, start, scratch_, guard_, options, interrupt);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted || salvage) {
            throw;
        }
        const auto blamed = blamed_file(directory_of(scratch_, 0) / "log", nodes_.front());
        throw Error(ErrorCode::damaged,
                    "RabbitMQ does not start on " +
                        (blamed ? (directory.path / *blamed).string() + ", which is damaged"
                                : "a copy of " + directory.path.string() + ": " + error.what()),
                    salvage_hint);
    }
}

void RevivedNode::look_at_queues(Broker& broker, bool salvage) {
    // Written by rabbit_hot_backup_salvage:report/2: `{ClassicAndStreams, Quorum, Alone}`, each
    // `[{VHost, Name}]`, the first two of queues that are not in the metadata.
    const auto report =
        erlang::decode_message(read_target(directory_of(scratch_, 0) / "queues_found"));
    const auto others = queue_keys(*report.element(0));
    const auto quorum = queue_keys(*report.element(1));
    const auto alone = queue_keys(*report.element(2));
    ExpectedQueues expected;
    expected.nodes.push_back({nodes_.front().node, {}, {}, {}});
    auto served = wait_for_queues({&broker}, expected);
    // RabbitMQ takes the other members from quorum queues only after its boot, one by one.
    const auto has_others = [&](const ServedQueue& queue) {
        return alone.contains({queue.vhost, queue.name}) && queue.nodes.size() > 1;
    };
    const auto shrunk_by = Clock::now() + 1min + 1s * std::ssize(alone);
    while (std::ranges::any_of(served.front().queues, has_others) && Clock::now() < shrunk_by) {
        broker.wait(200ms);
        served = wait_for_queues({&broker}, expected);
    }
    for (auto& queue : served.front().queues) {
        const bool out_of_reach = !queue.running() && expected.is_out_of_reach(queue);
        const QueueKey key{queue.vhost, queue.name};
        queues_.push_back({std::move(queue), out_of_reach,
                           others.contains(key) || quorum.contains(key), alone.contains(key)});
    }
    if (!salvage) {
        // Metadata without any queue is none.
        (queues_.empty() ? lost_ : unknown_) = others;
        lost_.insert(quorum.begin(), quorum.end());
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
