#include "sidecar/repository/stored_snapshot.hpp"

#include "sidecar/base/interrupt.hpp"

namespace hot_backup {

StoredSnapshot::StoredSnapshot(const Repository& repository, const std::string& backup_id)
    : StoredSnapshot(repository, backup_id, repository.find_file(backup_id, snapshot_path)) {}

StoredSnapshot::StoredSnapshot(const Repository& repository, std::string backup_id, FileEntry entry)
    : repository_(repository), backup_id_(std::move(backup_id)), entry_(std::move(entry)) {}

void StoredSnapshot::rewind() {
    reader_.emplace(repository_, entry_, backup_id_);
}

std::optional<std::string_view> StoredSnapshot::next() {
    throw_if_interrupted();
    return reader_.value().next();
}

}  // namespace hot_backup
