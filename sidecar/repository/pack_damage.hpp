// Pack damage record: which extents of a pack are known to be corrupt. docs/internals/format.md,
// "ID.NNNN.corrupt".
//
// Damage belongs to a pack, not to a backup: the record stays until the pack is repaired or no
// longer needed, whichever backups are deleted or verified. `create`, `copy`, `verify --new` and
// `prune` all consult it.
#pragma once

#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/repository.hpp"

#include <map>
#include <set>

namespace hot_backup {

bool has_damage_record(const Repository& repository, std::string_view pack);
// The corrupt extents, by offset. Nothing: there is no record. Empty: the pack is damaged or
// suspect, but no extent is known to be, or the record cannot be read.
std::optional<std::vector<Piece>> read_damage_record(const Repository& repository,
                                                     std::string_view pack);
// Both are durable when they return. Throws like protect().
void write_damage_record(const Repository& repository, std::string_view pack,
                         const std::vector<Piece>& corrupt);
void remove_damage_record(const Repository& repository, std::string_view pack);

// For a reader that has met a corrupt extent. Keeps an existing record, and ignores failures: the
// repository may be read-only.
void report_damage(const Repository& repository, const Extent& extent);

// Older versions recorded damage per backup only. Gives each pack of such a backup a record, so
// that nothing builds on it before it is checked. `backup_ids`: AnnotationIndex::once_damaged().
void adopt_old_findings(const Repository& repository, const std::vector<std::string>& backup_ids);

// A manifest's missing or recorded packs, found without its file lists, and the packs of those
// lists if they are corrupt. Empty if the manifest itself is corrupt or missing.
std::set<std::string> packs_behind_damage(const Repository& repository, const std::string& id,
                                          bool lists_are_corrupt);

// Determines which packs are reliable, without reading their contents. Checks each pack once.
class UsablePacks {
public:
    explicit UsablePacks(const Repository& repository) : repository_(repository) {}

    // Whether the pack exists, is not in cold storage, and reaches up to offset `end`.
    bool reaches(const std::string& pack, std::uint64_t end);
    // The same, and it has no damage record.
    bool is_usable(const std::string& pack, std::uint64_t end) {
        return reaches(pack, end) && !look_up(pack).recorded;
    }
    bool is_archived(const std::string& pack) { return look_up(pack).archived; }

private:
    struct Known {
        std::uint64_t length = 0;
        bool archived = false;
        bool recorded = false;
        bool opened = false;  // `length` accounts for a trimmed pack
    };
    Known& look_up(const std::string& pack);

    const Repository& repository_;
    std::map<std::string, Known> packs_;
};

}  // namespace hot_backup
