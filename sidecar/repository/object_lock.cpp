#include "sidecar/repository/object_lock.hpp"

#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/object/object_file_system.hpp"

#include <set>

namespace hot_backup {
namespace {

// Null unless new backups are to be put under object lock.
ObjectFileSystem* storage_with_object_lock(const Repository& repository) {
    auto* objects = object_storage_of(repository.file_system());
    return objects != nullptr && objects->object_lock().count() > 0 ? objects : nullptr;
}

// Rounds up to midnight, so a pack's lock is renewed once a day, however many backups need it.
std::chrono::sys_seconds end_of_lock(const ObjectFileSystem& file_system) {
    return std::chrono::ceil<std::chrono::days>(now()) + file_system.object_lock();
}

std::set<Path> files_needed_by(const Repository& repository, ManifestReader& manifest) {
    std::set<Path> files{repository.directory() / "repository.json"};
    if (repository.master_keys()) {
        for (const auto& name : repository.file_system().list(repository.keys())) {
            files.insert(repository.keys() / name);
        }
    }
    for (const PackSize& pack : manifest.summary().packs) {
        files.insert(repository.pack_path(pack.name));
    }
    for (const PackUse& use : manifest.uses()) {
        files.insert(repository.pack_path(use.pack));
    }
    return files;
}

std::set<Path> retained_with(const Repository& repository, ObjectFileSystem& objects,
                             const std::string& manifest_id, std::chrono::sys_seconds until) {
    if (manifest_id.empty() ||
        objects.retained_until(repository.manifest_path(manifest_id)) < until) {
        return {};
    }
    try {
        auto manifest = repository.read_manifest(manifest_id);
        return files_needed_by(repository, manifest);
    } catch (const Error& error) {
        if (!is_damage(error)) {
            throw;
        }
        return {};
    }
}

void retain_all(ObjectFileSystem& file_system, std::span<const Path> files,
                std::chrono::sys_seconds until, const std::function<void()>& poll) {
    constexpr std::size_t between_looks = 200;
    while (!files.empty()) {
        const auto count = std::min(files.size(), between_looks);
        for_each_index(count, file_system.reads_at_once(),
                       [&](std::size_t index) { file_system.retain(files[index], until); });
        files = files.subspan(count);
        poll();
    }
}

Path locked_manifest_path(const Repository& repository, std::string_view backup_id) {
    return repository.has_cluster(backup_id) ? repository.cluster_path(backup_id)
                                             : repository.manifest_path(backup_id);
}

}  // namespace

bool applies_object_lock(const Repository& repository) {
    return storage_with_object_lock(repository) != nullptr;
}

void retain_backup(const Repository& repository, NewFile& file, ManifestReader& manifest,
                   const std::string& parent, const std::function<void()>& poll) {
    auto* objects = storage_with_object_lock(repository);
    if (objects == nullptr) {
        return;
    }
    const auto until = end_of_lock(*objects);
    std::vector<Path> files;
    std::ranges::set_difference(files_needed_by(repository, manifest),
                                retained_with(repository, *objects, parent, until),
                                std::back_inserter(files));
    retain_all(*objects, files, until, poll);
    file.retain(until);
}

void retain_cluster(const Repository& repository, NewFile& file) {
    if (const auto* objects = storage_with_object_lock(repository)) {
        file.retain(end_of_lock(*objects));
    }
}

std::optional<Timestamp> locked_until(const Repository& repository, std::string_view backup_id) {
    auto* objects = object_storage_of(repository.file_system());
    if (objects == nullptr) {
        return std::nullopt;
    }
    const Timestamp until = objects->retained_until(locked_manifest_path(repository, backup_id));
    return until > now() ? std::optional(until) : std::nullopt;
}

bool LockedBackups::contains(const std::string& backup_id) {
    if (const std::lock_guard lock(mutex_); known_.contains(backup_id)) {
        return known_.at(backup_id);
    }
    auto* objects = object_storage_of(repository_.file_system());
    const bool is_locked = objects != nullptr && objects->is_retained_cached(
                                                     locked_manifest_path(repository_, backup_id));
    const std::lock_guard lock(mutex_);
    return known_[backup_id] = is_locked;
}

}  // namespace hot_backup
