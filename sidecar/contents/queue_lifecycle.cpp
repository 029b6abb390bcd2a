#include "sidecar/contents/queue_lifecycle.hpp"

#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/rabbitmq/stream_files.hpp"

#include <algorithm>
#include <stdexcept>

namespace hot_backup {
namespace {

// A deletion in progress is a short entry near the end of a log.
template <class Consume>
void for_each_recent_short_entry(const RaLog& log, const Consume& consume) {
    constexpr std::uint64_t recent = 4096;
    constexpr std::uint64_t longest = 1024;
    const auto last = log.last().second;
    for (auto index = last; last - index < recent && log.has(index); --index) {
        if (log.locate(index).size <= longest) {
            consume(erlang::TermView::of_message(log.read(index)));
        }
    }
}

bool has_deletion_entry(const RaLog& log) {
    bool found = false;
    for_each_recent_short_entry(
        log, [&](erlang::TermView entry) { found = found || fifo::is_deletion(entry); });
    return found;
}

std::optional<RaLog> log_of_registered(RaSystem& system, const RaNames& names,
                                       std::string_view server) {
    const auto row =
        std::ranges::find_if(names.rows, [&](const auto& one) { return one.second == server; });
    return row == names.rows.end() ? std::nullopt : std::optional(system.open_server(row->first));
}

class UnfinishedQueue final : public QueueContents {
public:
    QueueCounts counts() const override { return {.unacknowledged = 0, .unfinished = true}; }
    StoredMessage read(std::uint64_t /*position*/) override {
        throw std::out_of_range("the queue is empty");
    }
    MessageLocation locate(std::uint64_t /*position*/) override { return {}; }
};

}  // namespace

// Ra registers a server's name before it creates the directory, and unregisters it at the deletion.
// The server votes and logs only after it has written its config.
Lifecycle MemberLifecycles::of_quorum_queue(const QueueName& queue, const Placement& placement) {
    auto log = quorum_queues_.open(queue.vhost, queue.name);
    const bool has_config = log.has_value();
    if (!has_config) {
        log = log_of_registered(quorum_queues_, names(), placement.server);
    }
    if (!log) {
        return names().usable ? Lifecycle::absent : Lifecycle::lost;
    }
    if (has_deletion_entry(*log)) {
        return Lifecycle::deleting;
    }
    if (log->last().second > 0) {
        return has_config ? Lifecycle::present : Lifecycle::lost;
    }
    if (ra_write_ahead_logs(data_, quorum_queues_.directory()).empty()) {
        return Lifecycle::lost;
    }
    const auto progress = progress_of(*log);
    return progress.applied > 0 || (!has_config && progress.term > 0) ? Lifecycle::lost
                                                                      : Lifecycle::absent;
}

// A stream's record names a leader only after that has created its first segment.
Lifecycle MemberLifecycles::of_stream(const Placement& placement) {
    if (deleted_streams().contains(placement.directory)) {
        return Lifecycle::deleting;
    }
    const auto files = data_.list("stream/" + placement.directory);
    if (placement.leader.empty() && std::ranges::all_of(files, [](const DataFile& file) {
            return file.size <= stream_file_header;
        })) {
        return Lifecycle::absent;
    }
    return files.empty() ? Lifecycle::lost : Lifecycle::present;
}

const RaNames& MemberLifecycles::names() {
    if (!names_) {
        names_ = read_ra_names(data_, quorum_queues_.directory());
    }
    return *names_;
}

RaProgress MemberLifecycles::progress_of(const RaLog& log) {
    if (!meta_) {
        meta_ = read_ra_meta(data_, quorum_queues_.directory());
    }
    const auto row = meta_->rows.find(log.directory().substr(log.directory().rfind('/') + 1));
    return row == meta_->rows.end() ? RaProgress() : row->second;
}

// The stream coordinator logs `{delete_stream, Directory, _}` before it removes any replica. The
// name of a directory is never reused.
const std::set<std::string>& MemberLifecycles::deleted_streams() {
    if (deleted_streams_) {
        return *deleted_streams_;
    }
    constexpr std::size_t string_header = 3;
    std::set<std::string> deleted;
    RaSystem system(data_, node_, "coordination");
    if (const auto log = log_of_registered(system, read_ra_names(data_, system.directory()),
                                           "rabbit_stream_coordinator")) {
        for_each_recent_short_entry(*log, [&](erlang::TermView entry) {
            if (entry.is_record("$usr") && entry[2].is_record("delete_stream") &&
                entry[2][1].bytes().starts_with('k')) {
                deleted.emplace(entry[2][1].bytes().substr(string_header));
            }
        });
    }
    return deleted_streams_.emplace(std::move(deleted));
}

std::unique_ptr<QueueContents> unfinished_queue() {
    return std::make_unique<UnfinishedQueue>();
}

}  // namespace hot_backup
