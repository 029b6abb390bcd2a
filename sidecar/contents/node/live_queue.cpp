#include "sidecar/contents/node/live_queue.hpp"

#include "sidecar/base/file_limit.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/rabbitmq/queue/stream_queue.hpp"
#include "sidecar/rabbitmq/queue/transient_export.hpp"

#include <chrono>
#include <thread>

namespace hot_backup {
namespace {

constexpr int live_read_attempts = 6;
constexpr std::chrono::milliseconds first_live_read_delay{50};

std::unique_ptr<QueueContents> open_live_quorum_queue(const LiveQueue& queue, LiveDirectory& data) {
    // A write-ahead log on a disk of its own has to be pinned before the segments, too.
    data.list("quorum_wal");
    RaSystem system(data, queue.node);
    // The followers alone can commit an entry that the leader has not written yet.
    if (const auto log = system.open(queue.name.vhost, queue.name.name);
        !log || log->last().second < queue.applied_index) {
        throw Error(ErrorCode::failed,
                    "its log ends before entry " + std::to_string(queue.applied_index));
    }
    return open_quorum_queue(std::array{&system}, queue.name.vhost, queue.name.name);
}

std::unique_ptr<QueueContents> open_live_contents(const LiveQueue& queue, LiveDirectory& data) {
    if (queue.type == QueueType::classic) {
        data.add_file(transient_export_path(queue.name.vhost, queue.name.name),
                      queue.transient_export);
        return open_classic_queue(data, queue.name.vhost, queue.name.name, queue.max_priority,
                                  true);
    }
    if (queue.type == QueueType::quorum) {
        return open_live_quorum_queue(queue, data);
    }
    if (!data.has_directory("stream/" + queue.directory)) {
        throw Error(ErrorCode::failed, "its directory " + queue.directory + " is missing");
    }
    return open_stream(std::array<DataDirectory*, 1>{&data}, queue.directory);
}

void read_live_once(const LiveQueue& queue, const MessageView& view, ScanCache& scans,
                    const std::function<void(Message)>& consume) {
    const auto members = "quorum/" + queue.node + '/';
    LiveDirectory data(
        queue.roots,
        [&](std::string_view directory) {
            return directory.starts_with(members) &&
                   !(std::string(directory) + '/').starts_with(members + queue.directory + '/');
        },
        &scans);
    BackupQueue messages(
        open_live_contents(queue, data),
        queue.type == QueueType::stream ? std::optional(view.stream) : std::nullopt, view.version);
    while (auto message = messages.next()) {
        throw_if_interrupted();
        consume(std::move(*message));
    }
    scans.forget_deleted(data);
}

}  // namespace

void read_live_queue(const LiveQueue& queue, const MessageView& view, ScanCache& scans,
                     const std::function<void(Message)>& consume,
                     const std::function<void()>& restart) {
    raise_file_limit();
    for (int attempt = 1;; ++attempt) {
        try {
            read_live_once(queue, view, scans, consume);
            return;
        } catch (const Error& error) {
            throw_if_interrupted();
            if (attempt == live_read_attempts) {
                throw Error(ErrorCode::failed, error.what(),
                            "If the queue is busy, stop its consumers and try again. Otherwise "
                            "restore with --as and without --missing, and compare the queues.");
            }
        }
        std::this_thread::sleep_for(first_live_read_delay * (1 << (attempt - 1)));
        scans = {};
        restart();
    }
}

}  // namespace hot_backup
