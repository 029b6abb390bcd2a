#include "sidecar/backup/parent_repair.hpp"

#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A node's backup that names a damaged pack, and its new one.
struct Generations {
    std::string parent;
    std::string fresh;
};

void repair_from(const RepairContext& context, const std::string& pack,
                 const std::vector<Generations>& nodes) try {
    std::vector<ExtentSupply> supplies;
    for (const auto& [parent, fresh] : nodes) {
        try {
            supplies.push_back(supply_from_backup(context.repository, pack, parent, fresh));
        } catch (const Error& error) {
            // Without its file lists, the damage can only be recorded.
            if (!is_damage(error)) {
                throw;
            }
        }
    }
    const auto supply = [&](const Extent& extent) {
        std::optional<std::string> bytes;
        for (const auto& one : supplies) {
            bytes = bytes ? std::move(bytes) : one(extent);
        }
        return bytes;
    };
    const auto [repaired, left] =
        repair_pack(context.repository, context.lock, pack, supply, context.poll);
    if (repaired + left > 0) {
        context.warnings.push_back(
            "pack " + pack + " of earlier backups was missing or corrupt (extents repaired: " +
            std::to_string(repaired) + ", still corrupt: " + std::to_string(left) +
            "). This backup does not use it. Check the others with `rabbitmq-hot-backup verify "
            "--all`");
    }
} catch (const std::exception& error) {
    context.warnings.push_back(
        "pack " + pack +
        " of earlier backups is corrupt and could not be repaired: " + error.what());
}

// The parts hold the lock together, so only the first one in a repository changes shared packs.
void repair_shared_packs(const RepairContext& context, const BackupWriter& published) try {
    const auto& repository = context.repository;
    const auto& damaged = published.damaged_packs();
    if (std::ranges::none_of(damaged, is_shared_pack)) {
        return;
    }
    refresh_listing(repository.file_system(), repository.directory());
    auto parts = repository.read_cluster(context.lock.group()).parts;
    std::erase_if(parts, [&](const ClusterPart& part) { return !repository.has_part(part); });
    if (parts.empty() || parts.front().backup != published.id()) {
        return;
    }
    std::map<std::string, std::vector<Generations>> users;
    for (const auto& part : parts) {
        if (const auto parent =
                newest_of_node(repository, published.collected().manifests, part.node)) {
            for (const auto& use : repository.read_manifest(*parent).uses()) {
                if (is_shared_pack(use.pack) && std::ranges::contains(damaged, use.pack)) {
                    users[use.pack].push_back({*parent, part.backup});
                }
            }
        }
    }
    for (const auto& [pack, nodes] : users) {
        repair_from(context, pack, nodes);
    }
} catch (const Error& error) {
    context.warnings.push_back(std::string("cannot repair shared packs: ") + error.what());
}

}  // namespace

void repair_parents(const RepairContext& context, const ParentBackup& parent,
                    const BackupWriter& published) {
    const bool is_part = !context.lock.group().empty();
    for (const std::string& pack : parent.damaged_packs()) {
        if (!is_part || !is_shared_pack(pack)) {
            repair_from(context, pack, {{parent.id(), published.id()}});
        }
    }
    if (is_part) {
        repair_shared_packs(context, published);
    }
}

}  // namespace hot_backup
