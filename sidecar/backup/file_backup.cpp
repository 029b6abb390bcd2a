#include "sidecar/backup/file_backup.hpp"

#include "sidecar/backup/backup_lock.hpp"
#include "sidecar/backup/configuration_files.hpp"
#include "sidecar/backup/creation_log.hpp"
#include "sidecar/backup/log_slice.hpp"
#include "sidecar/backup/parent_backup.hpp"
#include "sidecar/backup/queue_statistics_file.hpp"
#include "sidecar/backup/repository_pin.hpp"
#include "sidecar/backup/stopped_identity.hpp"
#include "sidecar/backup/synthesized_metadata.hpp"
#include "sidecar/base/rate_limiter.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/contents/node/checked_node.hpp"
#include "sidecar/repository/ring_rollback.hpp"
#include "sidecar/storage/noatime_read.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <map>
#include <set>

namespace hot_backup {
namespace {

// Stores the files of the repaired view. No entry gets a FileState, so a later backup reads every
// file of the node again.
class ViewCopy {
public:
    ViewCopy(const NodeDirectory& directory, DataDirectory& view, BackupWriter& writer,
             std::uint64_t rate_limit, const ProgressListener& listener,
             std::vector<std::string>& warnings)
        : directory_(directory),
          view_(view),
          writer_(writer),
          limiter_(rate_limit),
          listener_(listener),
          warnings_(warnings) {}

    void run() {
        add_directory("");
        walk_noatime(directory_.path, [this](const std::string& path, const struct stat& status) {
            if (S_ISDIR(status.st_mode) && view_.has_directory(path) && is_utf8(path)) {
                add_directory(path);
            }
        });
        const auto files = view_.list("");
        for (const auto& file : files) {
            total_ += file.size;
        }
        for (const auto& file : files) {
            add_file(file);
        }
        if (const auto& flags = directory_.feature_flags;
            flags && flags->parent_path() != directory_.path) {
            auto stored = writer_.add_file("feature_flags", "data", origin_of(*flags, 0600));
            stored.append(read_noatime(*flags));
            stored.close();
        }
    }

private:
    // `mode` is for what a repair has created.
    Origin origin_of(const Path& path, std::uint32_t mode) const {
        struct stat status {};
        if (::lstat(path.c_str(), &status) != 0) {
            return {path.string(), mode, directory_.last_write};
        }
        return {path.string(), status.st_mode & 07777U,
                Timestamp{std::chrono::seconds(status.st_mtim.tv_sec)}};
    }

    void leave_out(const std::string& path, const std::string& reason) {
        warnings_.push_back(replace_invalid_utf8((directory_.path / path).string()) +
                            " is not in the backup: " + reason);
    }

    // Adds a directory and its parents.
    void add_directory(const Path& path) {
        if (!directories_.insert(path).second) {
            return;
        }
        add_directory(path.parent_path());
        const auto below = path.empty() ? std::string() : '/' + path.string();
        writer_.add_entry({"data" + below,
                           "directory",
                           0,
                           origin_of(directory_.path.string() + below, 0700),
                           {},
                           {}});
    }

    void add_file(const DataFile& file) {
        constexpr std::uint64_t step = std::uint64_t{1} << 20U;
        if (!is_utf8(file.path)) {
            leave_out(file.path, "its name is not UTF-8");
            return;
        }
        add_directory(Path(file.path).parent_path());
        auto stored = writer_.add_file("data/" + file.path, "data",
                                       origin_of(directory_.path / file.path, 0600));
        while (stored.size() < file.size) {
            throw_if_interrupted();
            const auto size = limiter_.take(std::min(step, file.size - stored.size()));
            stored.append(view_.read(file, stored.size(), size));
            done_ += size;
            listener_("copy", done_, total_);
        }
        stored.close();
    }

    const NodeDirectory& directory_;
    DataDirectory& view_;
    BackupWriter& writer_;
    RateLimiter limiter_;
    const ProgressListener& listener_;
    std::vector<std::string>& warnings_;
    std::set<Path> directories_;
    std::uint64_t done_ = 0;
    std::uint64_t total_ = 0;
};

QueueStatistics statistics_of(const QueueName& queue, const std::optional<QueueCounts>& counts) {
    QueueStatistics statistics;
    statistics.vhost = queue.vhost;
    statistics.name = queue.name;
    if (counts) {
        statistics.unacknowledged = counts->unacknowledged.value_or(0);
        statistics.ready = counts->messages - *statistics.unacknowledged;
        statistics.first_offset = counts->first_offset;
        statistics.last_offset = counts->last_offset;
    }
    return statistics;
}

// Writes the metadata and the statistics. Where a deleted queue has left files under the name of
// another, the one with more messages gets the name.
void write_found_queues(BackupWriter& writer, CheckedNode& checked, Summary& summary,
                        std::vector<std::string>& warnings) {
    struct CountedQueue {
        const FoundQueue* found = nullptr;
        std::optional<QueueCounts> counts;
        std::uint64_t messages() const { return counts ? counts->messages : 0; }
    };
    std::map<QueueName, CountedQueue> by_name;
    for (const auto& found : checked.findings().queues) {
        CountedQueue queue{&found, checked.counts(found)};
        auto& kept = by_name[found.name];
        if (kept.found == nullptr || queue.messages() > kept.messages()) {
            std::swap(kept, queue);
        }
        if (queue.messages() > 0) {
            warnings.push_back(describe(found.name) + " also has the files of a " +
                               queue_type_name(queue.found->type) + " queue, whose messages (" +
                               std::to_string(queue.messages()) + ") cannot be restored");
        }
    }
    std::vector<FoundQueue> queues;
    QueueStatisticsFile statistics;
    for (const auto& [name, queue] : by_name) {
        queues.push_back(*queue.found);
        statistics.add(statistics_of(name, queue.counts));
    }
    write_synthesized_metadata(writer, queues, summary);
    statistics.write(writer, summary);
}

Summary summary_without_boot(const NodeDirectory& directory, DataDirectory& view,
                             const std::string& rabbitmq_version, const OriginalNode& original) {
    Summary summary;
    summary.program = program_version;
    summary.instant = original.instant;
    summary.node = directory.node;
    summary.cluster = directory.node;
    summary.identity.id = find_identity(directory, view);
    summary.rabbitmq_version = rabbitmq_version;
    summary.erlang_version = "unknown";
    summary.plugin_version = "unknown";
    summary.data_dir = original.data_dir;
    summary.metadata.store = directory.khepri ? "khepri" : "mnesia";
    add_stopped_timeline(summary);
    return summary;
}

}  // namespace

BackupResult back_up_files(const NodeDirectory& directory, CheckedNode& checked,
                           const std::string& rabbitmq_version, const std::string& why_not_bootable,
                           FileSystem& file_system, const BackupRequest& request,
                           const ProgressListener& listener) {
    const auto& original = request.original.value();
    const ProgressListener progress = listener ? listener : [](auto&&...) {};
    const auto repository = open_unpinned_repository(file_system, request);
    const HeldListing listing(file_system);
    CreationLog log;
    const auto lock =
        take_backup_lock(repository, request, /*is_manual=*/true, log, [&](auto pause) {
            progress("waiting for the repository", 0, 0);
            sleep_interruptibly(pause);
        });
    throw_if_ring_is_outdated(repository);
    const auto started = now();
    BackupWriter writer(repository, *lock, started,
                        {.compression = request.compression.value_or(Compression::zstd)});
    const ParentBackup parent(repository, writer.collected(), directory.node, started,
                              request.full);
    writer.build_upon(parent.backup());

    auto warnings = original.warnings;
    auto summary = summary_without_boot(directory, checked.files(), rabbitmq_version, original);
    summary.not_bootable = replace_invalid_utf8(why_not_bootable);
    write_configuration(writer, original.configuration, NamedFiles::none, warnings);
    log.configuration(original.configuration.size());
    write_found_queues(writer, checked, summary, warnings);
    ViewCopy(directory, checked.files(), writer, request.rate_limit.value_or(0), progress, warnings)
        .run();
    write_stopped_slice(writer, summary, warnings);
    throw_if_in_use(directory);

    progress("publishing", 0, 0);
    for (const auto& warning : warnings) {
        log.warning(warning);
    }
    log.publishing();
    summary.log = log.take();
    auto published = writer.publish(std::move(summary));
    if (const auto warning = writer.cleanup_warning()) {
        warnings.push_back(*warning);
    }
    return {writer.id(), std::move(published), std::move(warnings)};
}

}  // namespace hot_backup
