// Needed extents: the ranges of packs that a backup needs for its files and its file lists.
#pragma once

#include "sidecar/repository/format/manifest.hpp"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

// Reads the manifest to its end. Errors as of ManifestReader::next_file().
void read_extents(ManifestReader& manifest, const std::function<void(const Extent&)>& take);

// Stored bytes of a pack. An Extent would take twice the memory.
struct Piece {
    std::uint64_t offset = 0;
    std::uint32_t size = 0;
    bool done = false;  // for who works through them
    Digest digest;

    std::uint64_t end() const noexcept { return offset + size; }
    bool operator==(const Piece&) const = default;
};

Piece piece_of(const Extent& extent);
// Whether `pieces`, in order of their offsets, has one of the same place and digest.
bool contains(const std::vector<Piece>& pieces, const Piece& piece);

// In order of their offsets, each once.
using PiecesByPack = std::map<std::string, std::vector<Piece>>;

// Adds what the manifest names to what others did.
void add_pieces(ManifestReader& manifest, PiecesByPack& packs);

}  // namespace hot_backup
