#include "sidecar/repository/format/needed_extents.hpp"

#include <algorithm>

namespace hot_backup {

void read_extents(ManifestReader& manifest, const std::function<void(const Extent&)>& take) {
    for (const FileList& list : manifest.lists()) {
        std::ranges::for_each(list.extents, take);
        std::ranges::for_each(list.copy, take);
    }
    while (const auto file = manifest.next_file()) {
        std::ranges::for_each(file->extents, take);
    }
}

Piece piece_of(const Extent& extent) {
    return {extent.offset, static_cast<std::uint32_t>(extent.stored_size()), false,
            extent.stored_digest()};
}

bool contains(const std::vector<Piece>& pieces, const Piece& piece) {
    return std::ranges::any_of(std::ranges::equal_range(pieces, piece.offset, {}, &Piece::offset),
                               [&](const Piece& other) {
                                   return other.size == piece.size && other.digest == piece.digest;
                               });
}

void add_pieces(ManifestReader& manifest, PiecesByPack& packs) {
    read_extents(manifest,
                 [&](const Extent& extent) { packs[extent.pack].push_back(piece_of(extent)); });
    for (auto& [name, pieces] : packs) {
        std::sort(pieces.begin(), pieces.end(), [](const Piece& a, const Piece& b) {
            return a.offset != b.offset ? a.offset < b.offset : a.size < b.size;
        });
        pieces.erase(std::unique(pieces.begin(), pieces.end()), pieces.end());
    }
}

}  // namespace hot_backup
