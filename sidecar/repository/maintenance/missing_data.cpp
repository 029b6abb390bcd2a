#include "sidecar/repository/maintenance/missing_data.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <mutex>

namespace hot_backup {
namespace {

// The newest manifests, and evenly spaced older ones.
std::vector<std::string> sample_of_manifests(const std::vector<std::string>& ids) {
    constexpr std::size_t half = 500;
    const auto step = ids.size() / half + 1;
    std::vector<std::string> sample;
    for (std::size_t index = 0; index < ids.size(); ++index) {
        if (ids.size() <= 2 * half || index + half >= ids.size() || index % step == 0) {
            sample.push_back(ids[index]);
        }
    }
    return sample;
}

// `ids` were listed before this call, and a manifest is published after its packs.
std::vector<std::string> manifests_without_packs(const Repository& repository,
                                                 const std::vector<std::string>& ids) {
    auto& file_system = repository.file_system();
    auto packs = list_by_suffix(file_system, repository.packs(), pack_suffix);
    std::ranges::sort(packs);
    const auto is_listed = [&](const PackUse& use) {
        return std::ranges::binary_search(packs, use.pack);
    };
    std::vector<std::string> found;
    std::mutex mutex;
    for_each_index(ids.size(), file_system.reads_at_once(), [&](std::size_t index) {
        const auto& id = ids[index];
        try {
            if (!std::ranges::all_of(read_uses(file_system, repository.manifest_path(id), id),
                                     is_listed)) {
                const std::lock_guard lock(mutex);
                found.push_back(id);
            }
        } catch (const Error&) {
            throw_if_interrupted();  // otherwise it was deleted, or is reported as unreadable
        }
    });
    return found;
}

void inspect_manifest(const Repository& repository, const std::string& id, InspectionDepth depth,
                      BackupInspection& result) {
    auto manifest = repository.read_manifest(id);
    UsablePacks packs(repository);
    for (const auto& use : manifest.uses()) {
        if (!is_in_store(repository.directory())) {
            repository.open_pack(use.pack);
        } else if (packs.is_archived(use.pack)) {
            result.is_archived = true;
        }
    }
    if (depth == InspectionDepth::routine || result.is_archived) {
        return;
    }
    while (const auto file = manifest.next_file()) {
        for (const auto& extent : file->extents) {
            if (!packs.reaches(extent.pack.text(), extent.offset + extent.stored_size())) {
                throw Error(ErrorCode::damaged, "pack " + extent.pack.text() + " is truncated");
            }
        }
    }
}

void inspect_parts(const Repository& repository, const std::vector<ClusterPart>& parts,
                   InspectionDepth depth, BackupInspection& result) {
    for (const auto& part : parts) {
        if (repository.has_part(part)) {
            inspect_manifest(repository, part.backup, depth, result);
        } else if (part.repository == repository.id()) {
            throw Error(ErrorCode::damaged, "the part of " + part.node + " is missing or corrupt");
        }
    }
}

}  // namespace

std::set<std::string> backups_with_missing_packs(const Repository& repository,
                                                 const std::string& only) {
    std::vector<std::string> ids{only};
    if (only.empty()) {
        ids = repository.list_manifests();
    } else if (repository.has_cluster(only)) {
        ids = repository.named_parts_here(only);
    }
    if (manifests_without_packs(repository, sample_of_manifests(ids)).empty()) {
        return {};
    }
    // A listing is not atomic. A deletion removes the manifest first, so those are listed last.
    refresh_listing(repository.file_system(), repository.packs());
    const auto suspects = manifests_without_packs(repository, ids);
    refresh_listing(repository.file_system(), repository.manifests());
    std::set<std::string> backups;
    for (const auto& id : suspects) {
        if (repository.has_manifest(id)) {
            backups.insert(only.empty() ? repository.cluster_of(id).value_or(id) : only);
        }
    }
    return backups;
}

BackupInspection inspect_backup(const Repository& repository, const std::string& id,
                                InspectionDepth depth) {
    BackupInspection result;
    try {
        if (repository.has_cluster(id)) {
            inspect_parts(repository, repository.read_cluster(id).parts, depth, result);
        } else {
            inspect_manifest(repository, id, depth, result);
        }
    } catch (const Error& error) {
        throw_if_interrupted();
        auto& file_system = repository.file_system();
        // Retention may have replaced it just now.
        if (file_system.probe(repository.manifest_path(id)) ||
            file_system.probe(repository.cluster_path(id))) {
            result.problem = error.what();
        }
    }
    return result;
}

}  // namespace hot_backup
