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
    sort_pieces(packs);
}

void sort_pieces(PiecesByPack& packs) {
    const auto identity = [](const Piece& piece) {
        return std::tuple(piece.offset, piece.size, piece.digest.bytes);
    };
    for (auto& [name, pieces] : packs) {
        std::ranges::sort(pieces, {}, [&](const Piece& piece) {
            return std::pair(identity(piece), !piece.done);
        });
        pieces.erase(std::ranges::unique(pieces, {}, identity).begin(), pieces.end());
    }
}

}  // namespace hot_backup
