#include "sidecar/repository/maintenance/repair.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/maintenance/extent_collector.hpp"
#include "sidecar/repository/maintenance/pack_editor.hpp"
#include "sidecar/repository/pack_damage.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <vector>

namespace hot_backup {
namespace {

struct PackCondition {
    std::vector<Extent> corrupt;
    bool exists = false;
    bool well_formed = false;  // its header and its length are right
    std::uint64_t length = 0;  // as it was written, or as far as it is needed
};

bool is_readable(PackReader& pack, const Extent& extent) {
    try {
        pack.check(extent);
        return true;
    } catch (const Error& error) {
        if (!is_damage(error)) {
            throw;
        }
        return false;
    }
}

PackCondition examine_pack(const Repository& repository, const std::string& pack,
                           const NamedExtents& named, const Poll& poll) {
    const auto status = confirmed_status(repository, pack);
    std::optional<PackReader> reader;
    if (status && !status->archived) {
        reader.emplace(repository.open_pack(pack, PackReader::From::disk));
    }
    const bool has_header = reader && reader->header_problem().empty();
    // An unreadable backup may need data after the last known extent.
    const bool keeps_size =
        has_header || (reader && !named.complete && reader->size() > pack_header_size);
    PackCondition condition{
        {}, status.has_value(), false, keeps_size ? reader->size() : pack_header_size};
    for (const Extent& extent : named.extents) {
        poll();
        condition.length = std::max(condition.length, extent.offset + extent.stored_size());
        if (!reader || !is_readable(*reader, extent)) {
            condition.corrupt.push_back(extent);
        }
    }
    condition.length = original_length(repository, pack).value_or(condition.length);
    condition.well_formed =
        has_header && reader->size() == condition.length && reader->is_complete();
    return condition;
}

void record_condition(const Repository& repository, const std::string& pack,
                      const NamedExtents& named, const PackCondition& condition) {
    if (!condition.corrupt.empty() || (condition.exists && !condition.well_formed)) {
        auto corrupt =
            condition.corrupt | std::views::transform(piece_of) | std::ranges::to<std::vector>();
        write_damage_record(repository, pack, corrupt);
    } else if (named.complete) {
        remove_damage_record(repository, pack);
    }
}

bool is_archived(const Repository& repository, const std::string& pack) {
    return repository.file_system()
        .status(repository.pack_path(pack))
        .value_or(FileStatus())
        .archived;
}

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

// Reads the extent's content. Returns nothing if it is corrupt.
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

// Re-encodes `content` as the extent's stored bytes. Returns nothing if either digest differs.
std::optional<std::string> stored_form(const Extent& extent, const std::string& content) {
    if (checksum(content) != extent.digest) {
        return std::nullopt;
    }
    const std::string_view stored = extent.encoding ? compress(content) : content;
    return checksum(stored) == extent.stored_digest() ? std::optional<std::string>(stored)
                                                      : std::nullopt;
}

// A corrupt extent, with the file and offset that its content belongs to.
struct DamagedExtent {
    Extent extent;
    std::string path;
    std::uint64_t position = 0;
};

// Rebuilds the extent's stored bytes from the file in `good`, if that still has the content. Extent
// boundaries differ between a file that grew across backups and one that was read at once.
std::optional<std::string> right_bytes(const Repository& repository, const DamagedExtent& damaged,
                                       const Files& good) {
    const auto file = good.find(damaged.path);
    if (file == good.end()) {
        return std::nullopt;
    }
    std::string content;
    std::uint64_t begin = 0;
    for (const Extent& extent : file->second) {
        const auto next = damaged.position + content.size();
        if (content.size() < damaged.extent.size && next < begin + extent.size) {
            const auto bytes = read_content(repository, extent);
            if (!bytes) {
                return std::nullopt;
            }
            content.append(*bytes, next - begin, damaged.extent.size - content.size());
        }
        begin += extent.size;
    }
    return stored_form(damaged.extent, content);
}

// Each file list is stored twice. Returns the other extent of each pair, by the offset of the one
// in the pack.
std::map<std::uint64_t, Extent> twins_in(const std::string& pack,
                                         const std::vector<FileList>& lists) {
    std::map<std::uint64_t, Extent> twins;
    for (const FileList& list : lists) {
        for (std::size_t n = 0; n < std::min(list.extents.size(), list.copy.size()); ++n) {
            if (list.extents[n].pack == pack) {
                twins.emplace(list.extents[n].offset, list.copy[n]);
            } else if (list.copy[n].pack == pack) {
                twins.emplace(list.copy[n].offset, list.extents[n]);
            }
        }
    }
    return twins;
}

}  // namespace

void check_pack(const Repository& repository, const std::string& pack, const Poll& poll) {
    if (!is_archived(repository, pack)) {
        const auto named =
            LivePacks(repository, repository.list_manifests()).extents_of({pack}).at(pack);
        record_condition(repository, pack, named, examine_pack(repository, pack, named, poll));
    }
}

std::set<std::string> backups_with_recorded_damage(const Repository& repository) {
    PiecesByPack corrupt;
    for (const std::string& pack : AnnotationIndex(repository).damaged_packs()) {
        corrupt[pack] = read_damage_record(repository, pack).value_or(std::vector<Piece>());
    }
    std::erase_if(corrupt, [](const auto& pack) { return pack.second.empty(); });
    std::set<std::string> users;
    std::vector<std::string> packs;
    if (!corrupt.empty()) {
        LivePacks live(repository, repository.list_manifests());
        for (const auto& pack : corrupt) {
            packs.push_back(pack.first);
            std::ranges::copy(live.users_of(pack.first), std::inserter(users, users.end()));
        }
    }
    std::set<std::string> damaged;
    ExtentCollector extents(repository, packs);
    for (const std::string& id : users) {
        bool is_hit = false;
        try {
            is_hit = extents.names_any(id, [&](const Extent& extent) {
                const auto pack = corrupt.find(extent.pack.text());
                return pack != corrupt.end() && contains(pack->second, piece_of(extent));
            });
        } catch (const Error& error) {
            if (!is_damage(error) && error.code() != ErrorCode::not_found) {
                throw;
            }
            is_hit = true;
        }
        if (is_hit) {
            damaged.insert(repository.cluster_of(id).value_or(id));
        }
    }
    return damaged;
}

RepairResult repair_pack(const Repository& repository, const Lock& lock, const std::string& pack,
                         const ExtentSupply& supply, const Poll& poll) {
    PackEditor editor(repository, lock);
    const auto named = editor.live().extents_of({pack}).at(pack);
    const auto before = examine_pack(repository, pack, named, poll);
    if (!is_archived(repository, pack)) {
        // First: a repair that is interrupted must not hide the damage.
        record_condition(repository, pack, named, before);
    }
    std::vector<Piece> pieces;
    std::map<std::uint64_t, const Extent*> extents;
    for (const Extent& extent : before.corrupt) {
        poll();
        // Extents overlap only if two backups have packs of the same name: neither wins.
        const auto overlaps_it = [&](const Extent& other) {
            return other.offset < extent.offset + extent.stored_size() &&
                   extent.offset < other.offset + other.stored_size();
        };
        if (supply(extent) && std::ranges::count_if(named.extents, overlaps_it) == 1) {
            pieces.push_back(piece_of(extent));
            extents[extent.offset] = &extent;
        }
    }
    if (pieces.empty() && (before.well_formed || !before.corrupt.empty() || !before.exists)) {
        return {0, before.corrupt.size()};
    }
    std::string bytes;
    const auto read = [&](std::span<const Piece> batch) {
        bytes.clear();
        for (const Piece& piece : batch) {
            const auto supplied = supply(*extents.at(piece.offset));
            if (!supplied) {
                throw Error(ErrorCode::failed,
                            "the data needed to repair pack " + pack + " can no longer be read",
                            "Try again.");
            }
            bytes += *supplied;
        }
        return std::string_view(bytes);
    };
    editor.fill(pack, before.length, pieces, {read, [&](std::uint64_t) { poll(); }});
    repository.file_system().sync_directory(repository.packs());
    const auto after = examine_pack(repository, pack, named, poll);
    record_condition(repository, pack, named, after);
    return {before.corrupt.size() - std::min(before.corrupt.size(), after.corrupt.size()),
            after.corrupt.size()};
}

ExtentSupply supply_from_backup(const Repository& repository, const std::string& pack,
                                const std::string& parent, const std::string& fresh) {
    auto manifest = repository.read_manifest(parent);
    auto twins = twins_in(pack, manifest.lists());
    std::map<std::uint64_t, DamagedExtent> places;
    std::set<std::string> paths;
    while (const auto file = manifest.next_file()) {
        std::uint64_t position = 0;
        for (const Extent& extent : file->extents) {
            if (extent.pack == pack) {
                places.emplace(extent.offset, DamagedExtent{extent, file->path, position});
                paths.insert(file->path);
            }
            position += extent.size;
        }
    }
    return [&repository, lists = std::move(twins), files = std::move(places),
            good = read_files(repository, fresh, paths)](
               const Extent& extent) -> std::optional<std::string> {
        if (const auto twin = lists.find(extent.offset); twin != lists.end()) {
            const auto content = read_content(repository, twin->second);
            return content ? stored_form(extent, *content) : std::nullopt;
        }
        const auto place = files.find(extent.offset);
        return place != files.end() && place->second.extent == extent
                   ? right_bytes(repository, place->second, good)
                   : std::nullopt;
    };
}

}  // namespace hot_backup
