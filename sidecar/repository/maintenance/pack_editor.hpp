// Pack editor: the only code that changes or removes a published pack. It enforces two rules:
//
//  - Nothing overwrites bytes that a manifest names, except with the bytes that it names.
//  - Nothing is freed before all manifests were asked.
//
// A pack is changed in place only on a disk, and only if it has no other hard link. Otherwise a new
// file replaces it atomically.
#pragma once

#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/maintenance/housekeeping.hpp"
#include "sidecar/repository/maintenance/live_packs.hpp"
#include "sidecar/repository/maintenance/trim_limits.hpp"

#include <functional>
#include <span>

namespace hot_backup {

// The pack cannot be written without the loss of bytes that a backup may need: it belongs to
// another backup with the same ID, or is in cold storage.
class PackConflict : public Error {
public:
    using Error::Error;
};

// The pack has the data of another repository, which has used the same ID.
class ForeignPack : public PackConflict {
public:
    using PackConflict::PackConflict;
};

struct PieceSource {
    // The bytes of adjacent pieces, checked against their digests; valid until the next call.
    std::function<std::string_view(std::span<const Piece>)> read;
    // Receives the size of the completed pieces, or 0. May throw to cancel.
    std::function<void(std::uint64_t bytes)> advance;
};

// The length that the manifest of the pack's own backup states, if that can be read.
std::optional<std::uint64_t> original_length(const Repository& repository, const std::string& pack);

// Nothing only if the storage confirms that the pack is missing; otherwise it throws
// omitted_from_listing().
std::optional<FileStatus> confirmed_status(const Repository& repository, const std::string& pack);

// A listing that omits a manifest makes its data look unused, so the manifests are listed again
// before anything is freed or rewritten. Returns the new listing, which may have additional IDs.
// Throws omitted_from_listing() if it lacks one of `known`, because later reads rely on it.
std::vector<std::string> relist_manifests(const Repository& repository,
                                          std::span<const std::string> known);

class PackEditor {
public:
    // Both outlive it. No manifest is published or deleted while it is in use. Without `manifests`,
    // it lists them when it needs them.
    PackEditor(const Repository& repository, const Lock& lock)
        : repository_(repository), lock_(lock) {}
    PackEditor(const Repository& repository, const Lock& lock, std::vector<std::string> manifests)
        : repository_(repository),
          lock_(lock),
          live_(std::in_place, repository, std::move(manifests)) {}

    LivePacks& live();

    // Removes those packs that no manifest can name, and their damage records, after one check of
    // the lock. Returns the space that each took, if it was there.
    std::vector<std::uint64_t> remove_if_unused(std::span<const std::string> packs);

    // Frees unreferenced ranges in packs whose own backup is deleted: by punching holes, or by
    // repacking where that saves enough. `released`: the most bytes that a deleted backup needed of
    // each pack. Returns the bytes freed.
    std::uint64_t free_unused(const std::map<std::string, std::uint64_t>& released,
                              const TrimLimits& limits, Housekeeping& housekeeping);

    // Writes the sorted `pieces` into the pack, which is `length` bytes long. Skips pieces already
    // present and keeps all other referenced data. The content is durable on return; a new pack's
    // name is durable once packs() is synced. PackConflict: nothing was written. Error damaged: the
    // pack has unrecorded corruption and is left unchanged.
    void fill(const std::string& pack, std::uint64_t length, std::vector<Piece> pieces,
              const PieceSource& source);

private:
    // As live(), after relist_manifests().
    LivePacks& confirmed_live();
    bool can_change_in_place(const FileStatus& status) const;
    std::vector<std::string> packs_to_shrink(const std::map<std::string, std::uint64_t>& released,
                                             const TrimLimits& limits);
    std::uint64_t shrink(const std::string& pack, const NamedExtents& named,
                         std::uint64_t released);
    void refuse_conflicts(const std::string& pack, std::uint64_t length,
                          const std::vector<Piece>& pieces, const NamedExtents& named,
                          PackReader* old, const PieceSource& source) const;
    void write_in_place(const std::string& pack, std::uint64_t length, bool has_header,
                        const std::vector<Piece>& pieces, const PieceSource& source) const;

    const Repository& repository_;
    const Lock& lock_;
    std::optional<LivePacks> live_;
};

}  // namespace hot_backup
