#include "tests/safety/source_node.hpp"

#include "sidecar/backup/parent_backup.hpp"
#include "sidecar/backup/parent_repair.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "tests/definitions/snapshot_builder.hpp"
#include "tests/repository/sample.hpp"

namespace safety_test {

using namespace hot_backup;

namespace {

FileEntry store_file(BackupWriter& writer, const std::string& path, std::string_view content,
                     const FileEntry* before) {
    const std::size_t extent_size = content.size() > 10'000 ? 40'000 : 200;
    FileEntry entry{path, path.substr(0, path.find('/')), content.size(), {}, {}, {}};
    for (std::size_t at = 0; at < content.size(); at += extent_size) {
        const auto bytes = content.substr(at, extent_size);
        const std::size_t index = entry.extents.size();
        const bool same = before != nullptr && index < before->extents.size() &&
                          before->extents[index].digest == checksum(bytes);
        entry.extents.push_back(same ? before->extents[index] : writer.store(bytes));
    }
    return entry;
}

}  // namespace

SourceNode::SourceNode(std::string node_name) : name(std::move(node_name)) {
    using namespace snapshot_builder;
    files["metadata/snapshot"] = chunk({in_table("rabbit_vhost", vhost("/"))});
}

std::string SourceNode::back_up(const Repository& repository, Timestamp time, bool full,
                                const std::function<void(const std::string&)>& on_id) const {
    const Lock lock(repository.file_system(), repository.directory(), "create");
    BackupWriter writer(repository, lock, time, {.pack_size = pack_size});
    on_id(writer.id());
    const ParentBackup parent(repository, writer.collected(), name, time, full);
    const auto before = parent.backup();
    writer.build_upon(before);
    for (const auto& [path, content] : files) {
        writer.add_entry(store_file(writer, path, content, before ? before->find(path) : nullptr));
    }
    Summary summary = repository_test::sample_summary();
    summary.node = name;
    summary.identity.id = identity;
    summary.counts.queues = files.size() - 1;
    summary.instant = time;
    writer.publish(summary, time);
    std::vector<std::string> warnings;
    repair_parents({repository, lock, [] {}, warnings}, parent, writer);
    return writer.id();
}

bool restores(const Repository& repository, const std::string& id, const Files& files) {
    try {
        return repository_test::read_backup(repository, id) == files;
    } catch (const Error&) {
        return false;
    }
}

std::vector<std::string> copy_backups(const Repository& source, const Repository& target,
                                      const std::vector<std::string>& ids) {
    const Lock lock(target.file_system(), target.directory(), "copy");
    BackupCopy copy(source, target, lock);
    copy.repair();
    std::vector<std::string> not_copied;
    for (const std::string& id : ids) {
        try {
            if (has_copy(source, target, id)) {
                copy.repair_missing(id);
            } else {
                copy.add(id);
            }
        } catch (const NotCopied&) {
            not_copied.push_back(id);
        }
    }
    copy.finish();
    return not_copied;
}

void delete_one(const Repository& repository, const std::string& id) {
    delete_backup(repository, Lock(repository.file_system(), repository.directory(), "delete"), id);
}

}  // namespace safety_test
