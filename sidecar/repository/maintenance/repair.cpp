#include "sidecar/repository/maintenance/repair.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/repaired_pack.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <vector>

namespace hot_backup {
namespace {

using Files = std::map<std::string, std::vector<Extent>>;

Files read_files(const Repository& repository, const std::string& id,
                 const std::set<std::string>& paths) {
    Files files;
    auto manifest = repository.read_manifest(id);
    while (auto file = manifest.next_file()) {
        if (paths.contains(file->path)) {
            files[file->path] = std::move(file->extents);
        }
    }
    return files;
}

std::set<std::string> damaged_paths(const Repository& repository, const std::string& damaged,
                                    const std::string& checked) {
    const auto node = repository.node_of(damaged);
    std::set<std::string> paths;
    for (const Json& finding : read_findings(repository, checked, CheckKind::verified)) {
        if (finding.value("what", "") == "file" && finding.value("node", node) == node) {
            paths.insert(finding.value("name", ""));
        }
    }
    return paths;
}

// Nothing when the bytes are not what was written.
std::optional<std::string> read_content(const Repository& repository, const Extent& extent) {
    try {
        return std::string(repository.open_pack(extent.pack.text()).read_content(extent));
    } catch (const Error& error) {
        if (!is_damage(error) && error.code() != ErrorCode::not_found) {
            throw;
        }
        return std::nullopt;
    }
}

// A damaged extent, and where in which file its content belongs.
struct DamagedExtent {
    Extent extent;
    std::string path;
    std::uint64_t position = 0;
};

// The bytes that were stored for it, if the file still has its content. A file that grew from
// backup to backup has other extents than one that was read at once.
std::optional<std::string> right_bytes(const Repository& repository,
                                       const DamagedExtent& damaged_extent, const Files& good) {
    const auto file = good.find(damaged_extent.path);
    if (file == good.end()) {
        return std::nullopt;
    }
    std::string content;
    std::uint64_t begin = 0;
    for (const Extent& extent : file->second) {
        const auto next = damaged_extent.position + content.size();
        if (content.size() < damaged_extent.extent.size && next < begin + extent.size) {
            const auto bytes = read_content(repository, extent);
            if (!bytes) {
                return std::nullopt;
            }
            content.append(*bytes, next - begin, damaged_extent.extent.size - content.size());
        }
        begin += extent.size;
    }
    if (checksum(content) != damaged_extent.extent.digest) {
        return std::nullopt;
    }
    const std::string_view stored = damaged_extent.extent.encoding ? compress(content) : content;
    return checksum(stored) == damaged_extent.extent.stored_digest()
               ? std::optional<std::string>(stored)
               : std::nullopt;
}

// Without its header, only its length tells that a pack was never cut down.
bool has_first_length(const Repository& repository, const PackReader& pack) {
    const auto owner = backup_of_pack(pack.name());
    if (!repository.has_manifest(owner)) {
        return false;
    }
    const auto made = repository.read_manifest(owner).summary().packs;
    return std::ranges::find(made, PackSize{pack.name(), pack.size()}) != made.end();
}

// Returns how many of the wounds, which are by offset, were healed.
std::uint64_t repair_pack(const Repository& repository, const Lock& lock, const std::string& name,
                          const std::map<std::uint64_t, DamagedExtent>& damaged_extents,
                          const Files& good, const std::function<void()>& poll) {
    if (!repository.file_system().status(repository.pack_path(name))) {
        return 0;
    }
    const PackReader pack = repository.open_pack(name);
    std::optional<RepairedPack> repaired_pack;
    const auto write = [&](std::uint64_t place, std::string_view bytes) {
        if (!repaired_pack) {
            lock.throw_unless_held();
            repaired_pack.emplace(repository, name, poll);
        }
        repaired_pack->write(place, bytes);
    };
    if (!pack.header_problem().empty()) {
        if (!has_first_length(repository, pack)) {
            return 0;
        }
        write(0, pack_header(name));
    }
    std::uint64_t repaired_extents = 0;
    for (const auto& [offset, damaged_extent] : damaged_extents) {
        poll();
        const auto place = pack.place_of(offset, damaged_extent.extent.stored_size());
        if (const auto bytes =
                place ? right_bytes(repository, damaged_extent, good) : std::nullopt) {
            write(*place, *bytes);
            ++repaired_extents;
        }
    }
    if (repaired_pack) {
        lock.throw_unless_held();
        repaired_pack->finish();
    }
    return repaired_extents;
}

bool was_found_damaged(const Repository& repository, const std::string& backup) {
    const auto verified = read_annotations(repository, backup).verified;
    return verified && verified->findings > 0;
}

// The ID of the node's own manifest in a backup; empty when it has none here.
std::string manifest_of_node(const Repository& repository, const std::string& backup,
                             std::string_view node) {
    if (!repository.has_cluster(backup)) {
        return repository.node_of(backup) == node ? backup : "";
    }
    try {
        for (const ClusterPart& part : repository.read_cluster(backup).parts) {
            if (part.node == node && repository.has_part(part)) {
                return part.backup;
            }
        }
    } catch (const Error&) {
        // Then that is the damage, and no other backup shares it.
    }
    return {};
}

bool may_share(const Repository& repository, const std::string& newer, const std::string& older) {
    try {
        const auto uses = repository.read_manifest(newer).uses();
        return !uses.empty() && backup_of_pack(uses.front().pack) <= older;
    } catch (const Error&) {
        return true;
    }
}

}  // namespace

std::optional<DamagedBackup> find_damaged(const Repository& repository,
                                          const std::vector<std::string>& once_damaged,
                                          const std::string& newest, std::string_view node) {
    // Earlier programs left no mark for `once_damaged`.
    for (const auto& checked : {newest, repository.cluster_of(newest).value_or(newest)}) {
        if (was_found_damaged(repository, checked)) {
            return DamagedBackup{newest, checked};
        }
    }
    for (const std::string& checked : std::views::reverse(once_damaged)) {
        const auto own = manifest_of_node(repository, checked, node);
        if (!own.empty() && was_found_damaged(repository, checked)) {
            return may_share(repository, newest, own) ? std::optional(DamagedBackup{own, checked})
                                                      : std::nullopt;
        }
    }
    return std::nullopt;
}

RepairResult repair(const Repository& repository, const Lock& lock, const DamagedBackup& damaged,
                    const std::string& fresh, const std::function<void()>& poll) {
    const auto paths = damaged_paths(repository, damaged.backup, damaged.checked);
    std::map<std::string, std::map<std::uint64_t, DamagedExtent>>
        damaged_extents;  // by pack and offset
    for (const auto& [path, extents] : read_files(repository, damaged.backup, paths)) {
        std::uint64_t position = 0;
        for (const Extent& extent : extents) {
            poll();
            if (!read_content(repository, extent)) {
                damaged_extents[extent.pack].emplace(extent.offset,
                                                     DamagedExtent{extent, path, position});
            }
            position += extent.size;
        }
    }
    const auto good = read_files(repository, fresh, paths);
    RepairResult repaired;
    for (const auto& [pack, of_pack] : damaged_extents) {
        const auto repaired_extents = repair_pack(repository, lock, pack, of_pack, good, poll);
        repaired.repaired_extents += repaired_extents;
        repaired.left += of_pack.size() - repaired_extents;
    }
    return repaired;
}

}  // namespace hot_backup
