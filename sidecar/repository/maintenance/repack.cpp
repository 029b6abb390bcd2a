#include "sidecar/repository/maintenance/repack.hpp"

#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/compact_pack.hpp"
#include "sidecar/repository/maintenance/live_packs.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t copied_at_once = std::uint64_t{1} << 20;

// The packs that are worth it, and what is needed of them.
RangesByPack find_thin(const Repository& repository) {
    const auto is_worth_it = [&](const std::string& name, std::uint64_t bytes, std::size_t ranges) {
        const auto status = repository.file_system().status(repository.pack_path(name));
        const auto cut_down = pack_header_size + PackTable::text_size(ranges) + bytes;
        return status && bytes > 0 && status->size > cut_down * 13 / 10;
    };
    const auto manifests = repository.list_manifests();
    LivePacks needed(repository, manifests);
    auto names = list_by_suffix(repository.file_system(), repository.packs(), pack_suffix);
    std::erase_if(names, [&](const std::string& name) {
        // A backup needs most of what it made itself.
        return !is_pack_name(name) ||
               std::binary_search(manifests.begin(), manifests.end(), backup_of_pack(name)) ||
               !is_worth_it(name, needed.bytes_of(name), 1);
    });
    auto packs = needed.ranges_of(names);
    std::erase_if(packs, [&](const auto& pack) {
        return !is_worth_it(pack.first, total_size(pack.second), pack.second.size());
    });
    return packs;
}

void write_anew(const Repository& repository, const Lock& lock, const std::string& name,
                const std::vector<ByteRange>& ranges) {
    PackReader whole = repository.open_pack(name);
    if (!whole.header_problem().empty()) {
        return;  // nobody knows whether it was cut down before, and so where its bytes are
    }
    CompactPack thin(repository, name, ranges, whole.size());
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

std::uint64_t repack(const Repository& repository, const Lock& lock) {
    auto& file_system = repository.file_system();
    const auto size_of = [&](const std::string& name) {
        const auto status = file_system.status(repository.pack_path(name));
        return status ? status->size : 0;
    };
    std::uint64_t bytes = 0;
    for (const auto& [name, ranges] : find_thin(repository)) {
        const auto before = size_of(name);
        try {
            write_anew(repository, lock, name, ranges);
        } catch (const Error& error) {
            const auto* of_system = dynamic_cast<const SystemError*>(&error);
            if (!is_damage(error) && (of_system == nullptr || !of_system->no_space())) {
                throw;
            }
            // It stays as it is. `verify` tells of damage, and a later deletion may have room.
            continue;
        }
        bytes += before - std::min(before, size_of(name));
    }
    return bytes;
}

}  // namespace hot_backup
