#include "sidecar/repository/pack_damage.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/annotations.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::vector<std::string> packs_used_by(const Repository& repository, const std::string& backup_id) {
    std::vector<std::string> packs;
    for (const std::string& id : repository.has_cluster(backup_id)
                                     ? repository.parts_here(backup_id)
                                     : std::vector{backup_id}) {
        try {
            for (PackUse& use : repository.read_manifest(id).uses()) {
                packs.push_back(std::move(use.pack));
            }
        } catch (const Error& error) {
            // If the manifest is the damage, no other backup shares it.
            if (!is_damage(error) && error.code() != ErrorCode::not_found) {
                throw;
            }
        }
    }
    return packs;
}

// Retention may delete a corrupt backup, so one bad read is not enough.
bool is_corrupt_in_storage(const Repository& repository, const Extent& extent) try {
    repository.open_pack(extent.pack.text(), PackReader::From::disk).check(extent);
    return false;
} catch (const Error& error) {
    return error.code() == ErrorCode::damaged;
}

}  // namespace

bool has_damage_record(const Repository& repository, std::string_view pack) {
    return repository.file_system()
        .status(annotation_path(repository, pack, corrupt_annotation))
        .has_value();
}

std::optional<std::vector<Piece>> read_damage_record(const Repository& repository,
                                                     std::string_view pack) {
    if (!has_damage_record(repository, pack)) {
        return std::nullopt;
    }
    std::vector<Piece> corrupt;
    try {
        const auto lines = read_annotation(repository, pack, corrupt_annotation);
        for (auto line = lines.begin() + 1; line != lines.end(); ++line) {
            corrupt.push_back({line->number("offset"),
                               static_cast<std::uint32_t>(line->number("size", max_stored_size)),
                               false, line->digest("xxh3_128")});
        }
    } catch (const std::runtime_error&) {
        corrupt.clear();
    }
    std::ranges::sort(corrupt, {}, &Piece::offset);
    return corrupt;
}

void write_damage_record(const Repository& repository, std::string_view pack,
                         const std::vector<Piece>& corrupt) {
    std::vector<OrderedJson> lines{OrderedJson{{"when", to_text(now())}}};
    for (const Piece& piece : corrupt) {
        lines.push_back(
            {{"offset", piece.offset}, {"size", piece.size}, {"xxh3_128", piece.digest.hex()}});
    }
    write_annotation(repository, AnnotationsLock(repository), pack, corrupt_annotation, lines);
}

void remove_damage_record(const Repository& repository, std::string_view pack) {
    if (has_damage_record(repository, pack)) {
        repository.file_system().remove(annotation_path(repository, pack, corrupt_annotation));
        repository.file_system().sync_directory(repository.annotations());
    }
}

void report_damage(const Repository& repository, const Extent& extent) {
    try {
        if (!has_damage_record(repository, extent.pack.text()) &&
            is_corrupt_in_storage(repository, extent)) {
            write_damage_record(repository, extent.pack.text(), {piece_of(extent)});
        }
    } catch (const Error&) {
        throw_if_interrupted();
    }
}

void adopt_old_findings(const Repository& repository, const std::vector<std::string>& backup_ids) {
    for (const std::string& id : backup_ids) {
        if (was_found_damaged(repository, id)) {
            for (const std::string& pack : packs_used_by(repository, id)) {
                if (!has_damage_record(repository, pack)) {
                    write_damage_record(repository, pack, {});
                }
            }
        }
    }
}

std::set<std::string> packs_behind_damage(const Repository& repository, const std::string& id,
                                          bool lists_are_corrupt) try {
    auto manifest = repository.read_manifest(id);
    std::set<std::string> packs;
    for (const auto& list : lists_are_corrupt ? manifest.lists() : std::vector<FileList>()) {
        packs.insert({list.extents.front().pack.text(), list.copy.front().pack.text()});
    }
    UsablePacks usable(repository);
    for (const PackUse& use : manifest.uses()) {
        if (!usable.is_usable(use.pack, 0) && !usable.is_archived(use.pack)) {
            packs.insert(use.pack);
        }
    }
    return packs;
} catch (const Error& error) {
    if (!is_damage(error) && error.code() != ErrorCode::not_found) {
        throw;
    }
    return {};
}

UsablePacks::Known& UsablePacks::look_up(const std::string& pack) {
    if (const auto found = packs_.find(pack); found != packs_.end()) {
        return found->second;
    }
    const auto status = repository_.file_system().status(repository_.pack_path(pack));
    const bool readable = status && !status->archived;
    return packs_[pack] = {readable ? status->size : 0, status && status->archived,
                           has_damage_record(repository_, pack), !readable};
}

bool UsablePacks::reaches(const std::string& pack, std::uint64_t end) {
    Known& known = look_up(pack);
    if (known.length < end && !std::exchange(known.opened, true)) {
        try {
            const PackReader reader = repository_.open_pack(pack);
            known.length = reader.is_complete() ? reader.size() : 0;
        } catch (const Error& error) {
            if (!is_damage(error) && error.code() != ErrorCode::not_found) {
                throw;
            }
        }
    }
    return known.length >= std::max(end, pack_header_size);
}

}  // namespace hot_backup
