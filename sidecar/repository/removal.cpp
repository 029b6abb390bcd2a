#include "sidecar/repository/removal.hpp"

#include "sidecar/repository/identifier.hpp"
#include "sidecar/repository/marks.hpp"
#include "sidecar/repository/needed_packs.hpp"
#include "sidecar/repository/thin_out.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Of a pack whose extents are at their offsets: not of one that was cut down, or may have been.
std::optional<std::uint64_t> whole_pack_size(const Repository& repository,
                                             const std::string& name) {
    try {
        const PackReader pack = repository.open_pack(name);
        if (!pack.is_cut_down() && pack.header_problem().empty()) {
            return pack.size();
        }
    } catch (const Error&) {
        // `verify` says what is wrong with it.
    }
    return std::nullopt;
}

}  // namespace

Removal::Removal(const Repository& repository, const Lock& lock)
    : repository_(repository), lock_(lock) {}

std::vector<std::string> Removal::manifests_of(const std::string& backup_id) {
    if (repository_.has_manifest(backup_id)) {
        if (const auto whole = repository_.cluster_of(backup_id);
            whole && repository_.has_cluster(*whole)) {
            throw Error(
                ErrorCode::failed,
                backup_id + " is a part of cluster backup " + *whole + ", and goes only with it",
                "Delete the whole: `rabbitmq-hot-backup delete " + *whole + "`.");
        }
        return {backup_id};
    }
    if (!parts_) {
        parts_ = repository_.parts_by_cluster();
    }
    const auto& parts = (*parts_)[backup_id];
    if (parts.empty() && !repository_.has_cluster(backup_id)) {
        throw repository_.no_such_backup(backup_id);
    }
    return parts;
}

bool Removal::withdraw(std::string_view backup_id) {
    auto& file_system = repository_.file_system();
    const auto manifests = manifests_of(std::string(backup_id));
    // From the look at the mark until the manifest is gone, nobody protects the backup.
    const MarksLock marks_lock(repository_);
    if (is_protected(repository_, backup_id)) {
        return false;
    }
    std::ranges::for_each(manifests, [this](const std::string& id) { note_uses(id); });
    lock_.throw_unless_held();
    if (repository_.has_cluster(backup_id)) {
        // First, and for good: what is left without its parts must not look like a backup.
        file_system.remove(repository_.cluster_path(backup_id));
        file_system.sync_directory(repository_.cluster_manifests());
    }
    for (const std::string& id : manifests) {
        file_system.remove(repository_.manifest_path(id));
    }
    return true;
}

void Removal::note_uses(const std::string& manifest_id) {
    try {
        for (const PackUse& use : repository_.read_manifest(manifest_id).uses()) {
            auto& most = used_[use.pack];
            most = std::max(most, use.bytes);
        }
    } catch (const Error&) {
        // What it had to itself goes with its packs.
    }
}

std::optional<std::uint64_t> Removal::punch_holes() const {
    auto& file_system = repository_.file_system();
    NeededPacks needed(repository_, repository_.list_manifests());
    // With several histories, as many bytes may be other ones.
    const bool one_history = repository_.version() <= usual_repository_version;
    std::vector<std::string> packs;
    for (const auto& [pack, used] : used_) {
        if (!repository_.has_manifest(backup_of_pack(pack)) &&
            file_system.status(repository_.pack_path(pack)) &&
            (!one_history || needed.bytes_of(pack) < used)) {
            packs.push_back(pack);
        }
    }
    std::uint64_t bytes = 0;
    for (const auto& [pack, ranges] : needed.ranges_of(packs)) {
        const auto size = whole_pack_size(repository_, pack);
        if (!size) {
            continue;
        }
        lock_.throw_unless_held();
        if (!file_system.give_back(repository_.pack_path(pack),
                                   gaps_between(ranges, pack_header_size, *size))) {
            return std::nullopt;
        }
        bytes += used_.at(pack) - std::min(used_.at(pack), total_size(ranges));
    }
    return bytes;
}

Repository::Swept Removal::finish() {
    auto swept = repository_.sweep(lock_);
    const auto punched = repository_.file_system().has_holes() ? punch_holes() : std::nullopt;
    swept.bytes += punched ? *punched : thin_out(repository_, lock_);
    return swept;
}

}  // namespace hot_backup
