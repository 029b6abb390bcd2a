#include "sidecar/contents/unchanged_backup.hpp"

#include "sidecar/repository/copy/append_copy.hpp"
#include "sidecar/undo/log/undo_table.hpp"

namespace hot_backup {
namespace {

// Nothing is restored from statistics and indexes.
bool is_descriptive(const FileEntry& file) {
    return file.path.starts_with("statistics/") || file.path.starts_with("wal_index/");
}

// A digest of the names and contents of its files.
Digest restored_content(const Repository& repository, const std::string& id) {
    Checksum content;
    for (const auto& part :
         repository.has_cluster(id) ? repository.named_parts_here(id) : std::vector{id}) {
        auto manifest = repository.read_manifest(part);
        const auto& summary = manifest.summary();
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
    return repository.has_backup(earlier) && is_routine_backup(repository, id) &&
           restored_content(repository, id) == restored_content(repository, earlier);
}

}  // namespace hot_backup
