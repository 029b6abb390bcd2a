#include "sidecar/repository/stored_snapshot.hpp"

#include "sidecar/base/interrupt.hpp"

namespace hot_backup {

StoredSnapshot::StoredSnapshot(const Repository& repository, const std::string& backup_id)
    : StoredSnapshot(repository, backup_id, {}) {}

StoredSnapshot::StoredSnapshot(const Repository& repository, const std::string& backup_id,
                               const FileTable& files)
    : repository_(repository),
      backup_id_(backup_id),
      entry_(files.find(snapshot_path) != nullptr
                 ? *files.find(snapshot_path)
                 : repository.find_file(backup_id, snapshot_path)) {}

void StoredSnapshot::rewind() {
    reader_.emplace(repository_, entry_, backup_id_);
}

std::optional<std::string_view> StoredSnapshot::next() {
    throw_if_interrupted();
    return reader_.value().next();
}

}  // namespace hot_backup
