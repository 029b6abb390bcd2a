#include "sidecar/contents/unchanged_backup.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/maintenance/undo_window.hpp"
#include "sidecar/undo/log/undo_table.hpp"

namespace hot_backup {
namespace {

// Nothing is restored from statistics and indexes.
bool is_descriptive(const FileEntry& file) {
    return file.path.starts_with("statistics/") || file.path.starts_with("wal_index/");
}

// A digest of the names and contents of its files. Nothing if it has a message log.
std::optional<Digest> restored_content(const Repository& repository, const std::string& id) {
    Checksum content;
    for (const auto& part :
         repository.has_cluster(id) ? repository.named_parts_here(id) : std::vector{id}) {
        auto manifest = repository.read_manifest(part);
        const auto& summary = manifest.summary();
        if (summary.message_log) {
            return std::nullopt;
        }
        content.update(summary.node + '\0' + summary.identity.id + '\0' +
                       summary.identity.timeline + '\0');
        while (const auto file = manifest.next_file()) {
            if (is_descriptive(*file) || file->path == undo_table_path) {
                continue;
            }
            content.update(file->path + '\0' + file->target + '\0');
            for (const Extent& extent : file->extents) {
                content.update(extent.digest.hex());
            }
        }
    }
    return content.digest();
}

}  // namespace

bool is_unchanged_since(const Repository& repository, const std::string& earlier,
                        const std::string& id) {
    const auto annotations = read_annotations(repository, id);
    if (!repository.has_backup(earlier) || annotations.protection || !annotations.tags.empty()) {
        return false;
    }
    const BackupSummary summary = repository.has_cluster(id)
                                      ? repository.read_cluster(id).summary
                                      : BackupSummary(repository.read_manifest(id).summary());
    if (undo_content_of(summary) == UndoContent::needed) {
        return false;
    }
    const auto content = restored_content(repository, id);
    return content && content == restored_content(repository, earlier);
}

}  // namespace hot_backup
