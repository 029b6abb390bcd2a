#include "tests/bench/replayed_backups.hpp"

#include "sidecar/capture/file_copy.hpp"
#include "sidecar/rabbitmq/queue/wal_scan.hpp"
#include "sidecar/rabbitmq/wal_record.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/file_reader.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "tests/rabbitmq/memory_directory.hpp"

namespace bench {
namespace replaying {

using namespace hot_backup;
namespace fs = std::filesystem;

class ReplayedNode {
public:
    explicit ReplayedNode(const Replay& replay)
        : replay_(replay), source_(Repository::open(posix_file_system(), replay.source)) {
        const auto ids = source_.list();
        auto manifest = source_.read_manifest(ids.at(0));
        summary_ = manifest.summary();
        summary_.stamp = {};  // the node would take stamps that it never issued for a clone's
        while (auto file = manifest.next_file()) {
            if (file->path.starts_with("data/quorum/") && file->path.ends_with(".wal")) {
                log_ = files_.size();
            }
            if (file->path != statistics_path && file->kind != wal_index_kind) {
                file->state.reset();
                files_.push_back(std::move(*file));
            }
        }
        FileReader log(source_, source_.find_file(ids.at(1), files_.at(log_).path));
        while (const auto piece = log.next()) {
            whole_log_ += *piece;
        }
        read_statistics(source_, ids.at(0), [&](const QueueStatistics& queue) {
            if (queue.name == replay.queue) {
                counts_ = queue;
            } else {
                (counts_.name.empty() ? lines_before_ : lines_after_) += to_line(queue);
            }
        });
    }

    void store_all(BackupWriter& writer) {
        ExtentReader reader(source_, {});
        for (auto& file : files_) {
            for (auto& extent : file.extents) {
                extent = writer.store(reader.read(file.path, extent));
            }
        }
    }

    Summary publish_next(BackupWriter& writer, Timestamp time) {
        extend_log(writer);
        extend_index(writer);
        for (const auto& file : files_) {
            writer.add_entry(file);
        }
        counts_.ready = counts_.held_persistent.value() + replay_.messages_per_backup;
        counts_.expected = counts_.held_persistent = counts_.ready;
        auto statistics = writer.add_file(std::string(statistics_path), "statistics");
        statistics.append(lines_before_ + to_line(counts_) + lines_after_);
        statistics.close();
        summary_.messages.value().ready += replay_.messages_per_backup;
        summary_.instant = summary_.messages->counted = time;
        return writer.publish(summary_, time);
    }

private:
    void extend_log(BackupWriter& writer) {
        const auto read = [&](std::uint64_t offset, std::uint64_t size) {
            return std::string_view(whole_log_).substr(offset, size);
        };
        auto& log = files_[log_];
        auto begin = log.size;
        for (std::size_t messages = 0; messages < replay_.messages_per_backup;) {
            const auto record = read_wal_record(read, log.size).value();
            messages += record.end - record.entry_offset >= replay_.body_size ? 1U : 0U;
            log.size = record.end;
        }
        const auto kept = begin_of_short_ones(log.extents, 0, max_extent_size, log.size - begin);
        for (; log.extents.size() > kept; log.extents.pop_back()) {
            begin -= log.extents.back().size;
        }
        log.extents.push_back(writer.store(read(begin, log.size - begin)));
    }

    void extend_index(BackupWriter& writer) {
        const auto& log = files_[log_];
        index_ = WalScan::build_index(directory_, {"log", log.size}, index_,
                                      [](std::uint64_t) { return true; });
        auto file = writer.add_file(wal_index_path(log.path.substr(log.path.find('/') + 1)),
                                    std::string(wal_index_kind));
        file.append(index_);
        file.close();
    }

    const Replay& replay_;
    const Repository source_;
    Summary summary_;
    std::vector<FileEntry> files_;
    std::size_t log_ = SIZE_MAX;
    harness::MemoryDirectory directory_;
    std::string& whole_log_ = directory_.files["log"];
    std::string index_;
    QueueStatistics counts_;
    std::string lines_before_;
    std::string lines_after_;
};

// A backup without changes is only a manifest. Returns its ID.
std::string repeat_backup(const Repository& repository, const std::string& original,
                          Timestamp time) {
    auto manifest = repository.read_manifest(original);
    auto summary = manifest.summary();
    summary.started = summary.finished = summary.instant = time;
    summary.packs.clear();
    auto id = next_backup_id(time, {});
    const auto file = repository.file_system().new_file(repository.manifest_path(id));
    write_manifest(file->content(), id, summary, manifest.lists(),
                   read_uses(repository.file_system(), manifest.path(), original));
    file->commit([] {});
    return id;
}

// A writer lists its whole repository. So it works in one that has only the parent backup, and its
// files are linked into the destination.
void write_all(const Replay& replay, const fs::path& destination, const fs::path& scratch) {
    ReplayedNode node(replay);
    const auto all = Repository::open_or_create(posix_file_system(), destination);
    const auto staging = Repository::open_or_create(posix_file_system(), scratch);
    const Lock lock(posix_file_system(), staging.directory(), "create");
    const auto interval = replay.interval;
    Timestamp time = now() - interval * static_cast<int>(replay.backups);
    std::string parent;
    for (std::size_t number = 0; number < replay.backups; ++number, time += interval) {
        const Check verified{time, 0, 1, 1, "1.0.0", ""};
        if (number % replay.changes_every != 0) {
            record_check(all, repeat_backup(all, parent, time), CheckKind::verified, verified);
            continue;
        }
        BackupWriter writer(staging, lock, time, {.compression = Compression::zstd});
        if (parent.empty()) {
            node.store_all(writer);
        } else {
            writer.build_upon(std::make_shared<ParentFiles>(staging.read_manifest(parent)));
        }
        for (const auto& pack : node.publish_next(writer, time).packs) {
            fs::create_hard_link(staging.pack_path(pack.name), all.pack_path(pack.name));
        }
        fs::create_hard_link(staging.manifest_path(writer.id()), all.manifest_path(writer.id()));
        fs::remove(staging.manifest_path(parent));
        parent = writer.id();
        record_check(all, parent, CheckKind::verified, verified);
    }
}

}  // namespace replaying

void replay_backups(const Replay& replay, const std::filesystem::path& destination) {
    const auto scratch = destination.string() + ".staging";
    replaying::write_all(replay, destination, scratch);
    std::filesystem::remove_all(scratch);
}

}  // namespace bench
