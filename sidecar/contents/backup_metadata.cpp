#include "sidecar/contents/backup_metadata.hpp"

namespace hot_backup {

BackupMetadata::BackupMetadata(const Repository& repository, const std::string& backup_id,
                               const FileTable& files, std::shared_ptr<Parsed>* carried)
    : stored_(repository, backup_id,
              files.find(snapshot_path) != nullptr
                  ? *files.find(snapshot_path)
                  : repository.find_file(backup_id, snapshot_path)) {
    const auto earlier = carried != nullptr ? *carried : nullptr;
    const auto& extents = stored_.entry().extents;
    if (earlier && earlier->extents == extents) {
        parsed_ = earlier;
        return;
    }
    parsed_ = std::make_shared<Parsed>(Parsed{extents, SnapshotIndex::scan(stored_)});
    if (carried != nullptr) {
        // Mnesia's snapshot starts with the time, so it differs even if no record does.
        if (const auto digest = queues_digest(); earlier && earlier->queues_digest == digest) {
            parsed_->definitions = earlier->definitions;
        }
        *carried = parsed_;
    }
}

const BackupMetadata::Definitions& BackupMetadata::definitions() {
    if (!parsed_->definitions) {
        auto all = std::make_shared<Definitions>();
        snapshot().for_each(Category::queues, [&](const erlang::Term& record) {
            const auto found = queue_of(record);
            all->insert_or_assign(
                QueueName{std::string(found.resource.vhost), std::string(found.resource.name)},
                Definition{found.type, placement_of(record),
                           integer_argument(found, "x-max-priority"), found.is_lasting(),
                           end_of(found)});
        });
        parsed_->definitions = std::move(all);
    }
    return *parsed_->definitions;
}

Digest BackupMetadata::queues_digest() {
    auto& digest = parsed_->queues_digest;
    return digest ? *digest : digest.emplace(snapshot().digest_of(Category::queues));
}

}  // namespace hot_backup
