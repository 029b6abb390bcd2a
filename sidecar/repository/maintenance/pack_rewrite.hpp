// Pack rewrite: how PackEditor replaces a pack by a new file, and append_copy() adds one.
#pragma once

#include "sidecar/repository/format/byte_ranges.hpp"
#include "sidecar/repository/maintenance/pack_editor.hpp"

namespace hot_backup {

struct PackRewrite {
    std::string name;
    std::uint64_t length = 0;  // the pack's original length
    bool compact = false;      // trimmed, with a table; otherwise sparse
    PackReader* old = nullptr;
    std::vector<Piece> kept = {};  // carried over from `old`, each checked against its digest
    std::vector<Piece> lost = {};  // the known corrupt pieces of `kept`: copied unchecked
    bool keep_unnamed = false;     // also copy the rest of `old`, unchecked
    std::vector<Piece> added = {};
    const PieceSource* source = nullptr;  // supplies `added`
};

// Error damaged: a piece to keep is corrupt and not among `lost`. The pack is unchanged then: one
// wrong read must not become permanent.
void rewrite_pack(const Repository& repository, const Lock& lock, const PackRewrite& rewrite);

// The byte ranges of the pieces, merged by joined().
std::vector<ByteRange> ranges_of(const std::vector<Piece>& pieces);
// The parts of `range` that the pack stores, without digests. They are split at the blocks of
// encryption, so that a corrupt block affects no other one.
std::vector<Piece> stored_blocks_in(const PackReader& pack, const ByteRange& range);
// The bytes at the piece's place, unchecked; nothing where the pack has none. Valid until the next
// read.
std::optional<std::string_view> read_if_stored(PackReader& pack, const Piece& piece);
// The same, if they match the digest.
std::optional<std::string_view> read_if_intact(PackReader& pack, const Piece& piece);

// Writes at offsets, and keeps the amount of dirty pages small.
class SparseWriter {
public:
    explicit SparseWriter(OpenFile& file) : file_(file) {}
    void write(std::uint64_t offset, std::string_view bytes);
    void extend_to(std::uint64_t length);

private:
    OpenFile& file_;
    std::uint64_t gathered_ = 0;
};

// If not, a pack that lacks some of its ranges has to be compact.
bool supports_sparse_files(const Repository& repository);

}  // namespace hot_backup
