#include "sidecar/repository/thin_out.hpp"

#include "sidecar/repository/identifier.hpp"
#include "sidecar/repository/names.hpp"
#include "sidecar/repository/needed_extents.hpp"
#include "sidecar/repository/needed_packs.hpp"
#include "sidecar/repository/thin_pack.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t copied_at_once = std::uint64_t{1} << 20;

using RangesByPack = std::map<std::string, std::vector<ByteRange>>;

// The packs that are worth it, and what is needed of them.
RangesByPack find_thin(const Repository& repository) {
    NeededPacks needed(repository);
    if (!needed.all_readable()) {
        return {};  // what cannot be read may need anything
    }
    RangesByPack packs;
    std::set<std::string> users;
    for (const auto& name :
         list_by_suffix(repository.file_system(), repository.packs(), pack_suffix)) {
        if (!is_pack_name(name) || repository.has_backup(backup_of_pack(name))) {
            continue;  // a backup needs most of what it made itself
        }
        std::uint64_t bytes = 0;
        const auto found = needed.users_of(name);
        for (const auto& [id, used] : found) {
            bytes += used;
        }
        const auto status = repository.file_system().status(repository.pack_path(name));
        if (status && bytes > 0 && bytes < status->size / 2) {
            packs.try_emplace(name);
            for (const auto& [id, used] : found) {
                users.insert(id);
            }
        }
    }
    for (const auto& id : users) {
        auto manifest = repository.read_manifest(id);
        read_extents(manifest, [&](const Extent& extent) {
            if (const auto pack = packs.find(extent.pack.text()); pack != packs.end()) {
                pack->second.push_back({extent.offset, extent.stored_size()});
            }
        });
    }
    return packs;
}

void write_anew(const Repository& repository, const Lock& lock, const std::string& name,
                const std::vector<ByteRange>& ranges) {
    PackReader whole = repository.open_pack(name);
    ThinPack thin(repository, name, ranges, whole.size());
    for (const ByteRange& range : ranges) {
        for (std::uint64_t done = 0; done < range.size;) {
            const auto bytes = whole.read_unchecked(range.offset + done,
                                                    std::min(range.size - done, copied_at_once));
            thin.append(bytes);
            done += bytes.size();
        }
    }
    lock.throw_unless_held();
    thin.finish();
}

}  // namespace

std::uint64_t thin_out(const Repository& repository, const Lock& lock) {
    auto& file_system = repository.file_system();
    const auto size_of = [&](const std::string& name) {
        const auto status = file_system.status(repository.pack_path(name));
        return status ? status->size : 0;
    };
    std::uint64_t bytes = 0;
    for (auto& [name, ranges] : find_thin(repository)) {
        const auto before = size_of(name);
        try {
            write_anew(repository, lock, name, joined(std::move(ranges)));
        } catch (const Error& error) {
            const auto* of_system = dynamic_cast<const SystemError*>(&error);
            if (!is_damage(error) && (of_system == nullptr || !of_system->no_space())) {
                throw;
            }
            // It stays as it is. `verify` tells of damage, and a later deletion may have room.
            file_system.remove(repository.pack_path(name) += temporary_suffix);
            continue;
        }
        bytes += before - std::min(before, size_of(name));
    }
    return bytes;
}

}  // namespace hot_backup
