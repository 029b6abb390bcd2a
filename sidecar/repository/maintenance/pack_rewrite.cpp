#include "sidecar/repository/maintenance/pack_rewrite.hpp"

#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/storage/object/object_file_system.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

struct Segment {
    enum class From { source, old_checked, old_unchecked };
    Piece piece;
    From from;
};

std::vector<ByteRange> ranges_of(const std::vector<Segment>& segments) {
    auto pieces =
        segments | std::views::transform(&Segment::piece) | std::ranges::to<std::vector>();
    return hot_backup::ranges_of(pieces);
}

std::vector<Segment> segments_of(const PackRewrite& rewrite) {
    std::vector<Segment> segments;
    for (const Piece& piece : rewrite.added) {
        segments.push_back({piece, Segment::From::source});
    }
    std::vector<Piece> corrupt;
    for (const Piece& piece : rewrite.kept) {
        if (contains(rewrite.lost, piece)) {
            corrupt.push_back(piece);
        } else {
            segments.push_back({piece, Segment::From::old_checked});
        }
    }
    // A corrupt piece may be written as zeros, so it yields to an intact one that overlaps it.
    const auto intact = ranges_of(segments);
    for (const Piece& piece : corrupt) {
        for (const ByteRange& gap : gaps_between(intact, piece.offset, piece.end())) {
            const Piece part{gap.offset, static_cast<std::uint32_t>(gap.size), false, {}};
            segments.push_back({part, Segment::From::old_unchecked});
        }
    }
    if (rewrite.keep_unnamed) {
        for (const ByteRange& gap :
             gaps_between(ranges_of(segments), pack_header_size, rewrite.length)) {
            for (const Piece& block : stored_blocks_in(*rewrite.old, gap)) {
                segments.push_back({block, Segment::From::old_unchecked});
            }
        }
    }
    std::ranges::sort(segments, {}, [](const Segment& segment) { return segment.piece.offset; });
    return segments;
}

// `zeros` backs the result where the old pack has nothing.
std::string_view read_segment(const PackRewrite& rewrite, const Segment& segment, const Path& path,
                              std::string& zeros) {
    const Piece& piece = segment.piece;
    if (segment.from == Segment::From::source) {
        return rewrite.source->read({&piece, 1});
    }
    if (segment.from == Segment::From::old_unchecked) {
        const auto bytes = read_if_stored(*rewrite.old, piece);
        return bytes ? *bytes : std::string_view(zeros.assign(piece.size, '\0'));
    }
    if (const auto bytes = read_if_intact(*rewrite.old, piece)) {
        return *bytes;
    }
    throw Error(ErrorCode::damaged,
                path.string() + " is corrupt at offset " + std::to_string(piece.offset) +
                    " and was left unchanged",
                "Run `verify --all` in that repository.");
}

std::string compact_header(const std::string& name, std::vector<ByteRange> ranges,
                           std::uint64_t length) {
    if (ranges == std::vector{ByteRange{pack_header_size, length - pack_header_size}}) {
        return pack_header(name);
    }
    if (ranges.empty()) {
        ranges.push_back({pack_header_size, 0});  // a table needs one range
    }
    const auto count = ranges.size();
    return pack_header(name, count) + PackTable(std::move(ranges), length).text();
}

}  // namespace

bool supports_sparse_files(const Repository& repository) {
    return object_storage_of(repository.file_system()) == nullptr;
}

void rewrite_pack(const Repository& repository, const Lock& lock, const PackRewrite& rewrite) {
    const Path path = repository.pack_path(rewrite.name);
    const auto segments = segments_of(rewrite);
    const auto file = repository.file_system().new_file(path);
    file->append(rewrite.compact ? compact_header(rewrite.name, ranges_of(segments), rewrite.length)
                                 : pack_header(rewrite.name));
    SparseWriter sparse(file->content());
    std::string zeros;
    std::uint64_t written_to = 0;
    for (const Segment& segment : segments) {
        const Piece& piece = segment.piece;
        const auto offset = std::clamp(written_to, piece.offset, piece.end());
        const auto bytes =
            read_segment(rewrite, segment, path, zeros).substr(offset - piece.offset);
        if (rewrite.compact) {
            file->append(bytes);
        } else if (bytes.find_first_not_of('\0') != std::string_view::npos) {
            sparse.write(offset, bytes);
        }
        written_to = std::max(written_to, piece.end());
        if (rewrite.source != nullptr) {
            rewrite.source->advance(segment.from == Segment::From::source ? piece.size : 0);
        }
    }
    if (!rewrite.compact) {
        sparse.extend_to(rewrite.length);
    }
    file->commit([&] { lock.throw_unless_held(); });
}

std::vector<ByteRange> ranges_of(const std::vector<Piece>& pieces) {
    std::vector<ByteRange> ranges;
    for (const Piece& piece : pieces) {
        ranges.push_back({piece.offset, piece.size});
    }
    return joined(std::move(ranges));
}

std::vector<Piece> stored_blocks_in(const PackReader& pack, const ByteRange& range) {
    std::vector<Piece> blocks;
    for (const ByteRange& stored :
         pack.table() ? pack.table()->ranges() : gaps_between({}, pack_header_size, pack.size())) {
        const auto end = std::min(stored.offset + stored.size, range.offset + range.size);
        for (auto at = std::max(stored.offset, range.offset); at < end; at = blocks.back().end()) {
            const auto size = std::min(end - at, block_content - at % block_content);
            blocks.push_back({at, static_cast<std::uint32_t>(size), false, {}});
        }
    }
    return blocks;
}

std::optional<std::string_view> read_if_stored(PackReader& pack, const Piece& piece) {
    try {
        return pack.read_unchecked(piece.offset, piece.size);
    } catch (const Error& error) {
        if (!is_damage(error)) {
            throw;
        }
        return std::nullopt;
    }
}

std::optional<std::string_view> read_if_intact(PackReader& pack, const Piece& piece) {
    const auto bytes = read_if_stored(pack, piece);
    return bytes && checksum(*bytes) == piece.digest ? bytes : std::nullopt;
}

void SparseWriter::write(std::uint64_t offset, std::string_view bytes) {
    // Enough to keep the disk busy, and little for the last sync.
    constexpr std::uint64_t portion = std::uint64_t{32} << 20;
    file_.write_at(offset, bytes);
    gathered_ += bytes.size();
    if (gathered_ >= portion) {
        file_.write_behind(4 * portion);
        gathered_ = 0;
    }
}

void SparseWriter::extend_to(std::uint64_t length) {
    if (file_.status().size < length) {
        write(length - 1, std::string_view("\0", 1));
    }
}

}  // namespace hot_backup
