#include "sidecar/backup/log_slice.hpp"

#include "sidecar/backup/sealed_spool.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/contents/node/live_directory.hpp"
#include "sidecar/contents/node/stopped_directory.hpp"
#include "sidecar/message_log/tap_slicer.hpp"
#include "sidecar/message_log/wal_slicer.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// The directory of the quorum queues may have any name.
DataFile newest_quorum_wal(const std::vector<FileEntry>& image) {
    DataFile newest;
    for (const auto& file : image) {
        if (file.path.ends_with(".wal") && !('/' + file.path).contains("/coordination")) {
            const auto name = file.path.substr(file.path.rfind('/') + 1);
            newest = name > newest.path ? DataFile{name, file.size} : newest;
        }
    }
    if (newest.path.empty()) {
        throw Error(ErrorCode::failed, "the node has no write-ahead log for quorum queues");
    }
    return newest;
}

void summarize_slice(const SliceBuilder& slice, const std::string& node, SliceSummary& summary,
                     std::vector<std::string>& warnings) {
    summary.queues =
        static_cast<std::uint64_t>(std::ranges::count(slice.table.logs, true, &SlicedLog::is_open));
    summary.has_restores = !slice.table.restorers.empty();
    for (auto gap : slice.faults) {
        gap.node = node;
        gap.vhost = replace_invalid_utf8(gap.vhost);
        gap.queue = replace_invalid_utf8(gap.queue);
        std::erase(gap.other_members, node);
        summary.add_gap(std::move(gap));
    }
    if (const auto gap = std::ranges::find_if(
            summary.gaps, [](const auto& one) { return one.other_members.empty(); });
        gap != summary.gaps.end()) {
        warnings.push_back("the message log has a gap from " + to_text(gap->from) + " to " +
                           to_text(gap->to) + ": " + gap->cause +
                           ". See `rabbitmq-hot-backup show`");
    }
    if (std::ranges::any_of(slice.table.logs, [](const SlicedLog& log) {
            return log.queue.vhost == unknown_vhost && log.last_message != Timestamp();
        })) {
        warnings.push_back(
            "a quorum queue was deleted before the message log could record its name. `search` "
            "finds its messages in vhost " +
            std::string(unknown_vhost));
    }
}

// Returns what the node may discard; nothing if the spool is unreadable.
std::optional<SpoolRelease> write_log_slice(
    BackupWriter& writer, SharedExtents* shared, std::vector<FileEntry>& logs, Summary& summary,
    std::vector<std::string>& warnings,
    const std::function<SealedSpool(SliceSummary&, std::unique_ptr<DataDirectory>&)>& open,
    const std::function<void(std::uint64_t)>& on_read) {
    SpoolRelease release;
    constexpr std::uint64_t poll_bytes = std::uint64_t{256} << 10;
    SliceSummary described;
    std::map<std::size_t, std::vector<Extent>> extents;
    bool is_reading = true;  // other errors end the backup
    SliceBuilder slice(
        [&](std::size_t log, std::string_view bytes) {
            is_reading = false;
            extents[log].push_back(shared != nullptr && slice.table.logs[log].is_quorum
                                       ? shared->store({&bytes, 1}, false).front()
                                       : writer.store(bytes));
            is_reading = true;
        },
        shared != nullptr);
    try {
        std::unique_ptr<DataDirectory> files;
        auto spool = open(described, files);
        spool.instant = summary.instant;
        spool.on_read = [&, unreported = std::uint64_t{0}](std::uint64_t bytes) mutable {
            unreported += bytes;
            if (unreported >= poll_bytes) {
                is_reading = false;
                on_read(std::exchange(unreported, 0));
                is_reading = true;
            }
        };
        release.cursor = {spool.instant, spool.pattern};
        slice_taps(*files, spool, slice, release);
        slice_wals(*files, spool, slice, release);
    } catch (const Error& error) {
        if (!is_reading || error.code() == ErrorCode::interrupted) {
            throw;
        }
        warnings.push_back(std::string("this backup does not include the message log: ") +
                           error.what());
        return std::nullopt;
    }
    slice.flush();
    for (auto& [log, stored] : extents) {
        FileEntry entry{
            slice_log_path(log), std::string(message_log_kind), 0, {}, std::move(stored), {}};
        for (const auto& extent : entry.extents) {
            entry.size += extent.size;
        }
        described.bytes += entry.size;
        logs.push_back(std::move(entry));
    }
    auto table = writer.add_file(std::string(slice_table_path), std::string(message_log_kind));
    table.append(encode_slice_table(slice.table));
    table.close();
    summarize_slice(slice, summary.node, described, warnings);
    summary.message_log = std::move(described);
    return release;
}

}  // namespace

void LogSlice::write(BackupWriter& writer, SharedExtents* shared, std::vector<FileEntry>& image,
                     Summary& summary, const std::function<void(std::uint64_t)>& on_read) {
    const auto open = [&](SliceSummary& described, std::unique_ptr<DataDirectory>& files) {
        auto spool = seal_spool(broker_, described);
        spool.wal_at_instant = newest_quorum_wal(image);
        files = std::make_unique<LiveDirectory>(LiveDirectory::Roots{{"data", ""}});
        return spool;
    };
    release_ = write_log_slice(writer, shared, image, summary, warnings_, open, on_read);
}

void write_stopped_slice(BackupWriter& writer, Summary& summary,
                         std::vector<std::string>& warnings) {
    if (const auto directory = find_spool(summary.data_dir)) {
        const auto open = [&](SliceSummary& described, std::unique_ptr<DataDirectory>& files) {
            files = std::make_unique<StoppedDirectory>(*directory);
            auto spool = list_stopped_spool(*files, summary.data_dir, described);
            spool.sealed = summary.instant;
            return spool;
        };
        std::vector<FileEntry> logs;
        write_log_slice(writer, nullptr, logs, summary, warnings, open,
                        [](std::uint64_t) { throw_if_interrupted(); });
        for (auto& log : logs) {
            writer.add_entry(std::move(log));
        }
    }
}

void LogSlice::release() try {
    if (release_) {
        broker_.call("message_log_release",
                     make_map({{"files", binaries(release_->files)},
                               {"deleted_members", binaries(release_->deleted_members)},
                               {"cursor", erlang::binary(encode_cursor(release_->cursor))}}),
                     std::chrono::seconds(30));
    }
} catch (const Error& error) {
    warnings_.push_back(
        std::string(
            "cannot release the spool of the message log, so the next backup stores it again: ") +
        error.what());
}

}  // namespace hot_backup
