#include "sidecar/contents/unchanged_backup.hpp"

#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/repository/copy/append_copy.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/undo/log/undo_table.hpp"

#include <deque>

namespace hot_backup {
namespace {

// Nothing is restored from statistics and indexes.
bool is_descriptive(const FileEntry& file) {
    return file.path.starts_with("statistics/") || file.path.starts_with("wal_index/");
}

std::vector<std::string> parts_here(const Repository& repository, const std::string& id) {
    return repository.has_cluster(id) ? repository.named_parts_here(id) : std::vector{id};
}

// What a backup restores.
struct Content {
    Digest files;  // the names of all, and the contents of those that are no metadata snapshot
    std::deque<StoredSnapshot> snapshots;
};

Content content_of(const Repository& repository, const std::string& id) {
    Checksum files;
    std::deque<StoredSnapshot> snapshots;
    for (const auto& part : parts_here(repository, id)) {
        auto manifest = repository.read_manifest(part);
        const auto& summary = manifest.summary();
        files.update(summary.node + '\0' + summary.identity.id + '\0' + summary.identity.timeline +
                     '\0');
        while (const auto file = manifest.next_file()) {
            if (is_descriptive(*file) || file->path == undo_table_path) {
                continue;
            }
            files.update(file->path + '\0' + file->target + '\0');
            if (file->path == snapshot_path) {
                snapshots.emplace_back(repository, part, *file);
                continue;
            }
            for (const Extent& extent : file->extents) {
                files.update(extent.digest.hex());
            }
        }
    }
    return {files.digest(), std::move(snapshots)};
}

// The bytes do not tell, because the header of Mnesia's snapshot has the time.
std::vector<Digest> records_of(Content& content) {
    std::vector<Digest> digests;
    for (auto& source : content.snapshots) {
        Snapshot snapshot(source, SnapshotIndex::scan(source));
        digests.push_back(snapshot.digest_of_definitions());
        digests.push_back(snapshot.digest_of(Category::other));
    }
    return digests;
}

}  // namespace

bool is_unchanged_since(const Repository& repository, const std::string& earlier,
                        const std::string& id) {
    if (!repository.has_backup(earlier) || !is_routine_backup(repository, id)) {
        return false;
    }
    auto before = content_of(repository, earlier);
    auto now = content_of(repository, id);
    return now.files == before.files && records_of(now) == records_of(before);
}

}  // namespace hot_backup
