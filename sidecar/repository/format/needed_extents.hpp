// Needed extents: the ranges of packs that a backup needs for its files and its file lists.
#pragma once

#include "sidecar/repository/format/manifest.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

// Reads the manifest to its end. Throws like ManifestReader::next_file().
void read_extents(ManifestReader& manifest, const std::function<void(const Extent&)>& take);

// Stored bytes of a pack. An Extent would take twice the memory.
struct Piece {
    std::uint64_t offset = 0;
    std::uint32_t size = 0;
    bool done = false;  // progress flag for the caller's use
    Digest digest;

    std::uint64_t end() const noexcept { return offset + size; }
    bool operator==(const Piece&) const = default;
};

Piece piece_of(const Extent& extent);
// Whether `pieces`, sorted by offset, contains one with the same location and digest.
bool contains(const std::vector<Piece>& pieces, const Piece& piece);

// The pieces of each pack, sorted by offset, without duplicates.
using PiecesByPack = std::map<std::string, std::vector<Piece>>;

// Merges the pieces that the manifest references into `packs`.
void add_pieces(ManifestReader& manifest, PiecesByPack& packs);

// Restores their order. Of duplicates, one that is done stays.
void sort_pieces(PiecesByPack& packs);

}  // namespace hot_backup
