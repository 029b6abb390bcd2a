#include "sidecar/repository/maintenance/pack_editor.hpp"

#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/pack_rewrite.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// Adjacent pieces are read and written together, up to this size.
constexpr std::uint64_t longest_batch = std::uint64_t{1} << 20;

std::vector<Piece> pieces_of(const NamedExtents& named) {
    return named.extents | std::views::transform(piece_of) | std::ranges::to<std::vector>();
}

// Whether the pack takes more than 1.3 times what it would if it were trimmed.
bool is_worth_repacking(const Repository& repository, const FileStatus& status,
                        std::uint64_t needed, std::size_t ranges) {
    // In object storage the requests cost more than keeping so few bytes for a year.
    const std::uint64_t least_gain = is_in_store(repository.directory()) ? 32U << 10 : 0U;
    return needed > 0 && status.taken() > needed + least_gain &&
           status.taken() > (pack_header_size + PackTable::text_size(ranges) + needed) * 13 / 10;
}

std::uint64_t least_gain_for_age(const Repository& repository, const FileStatus& status,
                                 const TrimLimits& limits) {
    const bool is_recent = now().time_since_epoch() - status.changed < std::chrono::days(1);
    return is_recent && is_in_store(repository.directory()) ? limits.least_gain_if_recent : 0;
}

bool overlaps(const std::vector<ByteRange>& ranges, const Piece& piece) {
    const auto range = std::ranges::partition_point(
        ranges, [&](const ByteRange& one) { return one.offset + one.size <= piece.offset; });
    return range != ranges.end() && range->offset < piece.end();
}

// The ranges that several of the sorted pieces claim. They exist if a lost pack was replaced by
// that of another backup with the same ID.
std::vector<ByteRange> contested_ranges(const std::vector<Piece>& pieces) {
    std::vector<ByteRange> contested;
    std::uint64_t claimed_to = 0;
    for (const Piece& piece : pieces) {
        if (piece.offset < claimed_to) {
            contested.push_back({piece.offset, std::min(claimed_to, piece.end()) - piece.offset});
        }
        claimed_to = std::max(claimed_to, piece.end());
    }
    return joined(std::move(contested));
}

// Whether writing a piece that the pack lacks would destroy other data. Zeros count as a hole.
bool overwrites_data(PackReader& pack, const Piece& piece, const PieceSource& source) {
    const auto has_data = [](std::string_view bytes) {
        return bytes.find_first_not_of('\0') != std::string_view::npos;
    };
    if (const auto bytes = read_if_stored(pack, piece)) {
        return has_data(*bytes);
    }
    // The pack may store a part of the range: the remains of this piece, or another extent.
    std::string_view wanted;
    for (const Piece& block : stored_blocks_in(pack, {piece.offset, piece.size})) {
        if (const auto bytes = read_if_stored(pack, block); bytes && has_data(*bytes)) {
            wanted = wanted.empty() ? source.read({&piece, 1}) : wanted;
            if (!std::ranges::equal(
                    *bytes, wanted.substr(block.offset - piece.offset, block.size),
                    [](char stored, char fresh) { return stored == '\0' || stored == fresh; })) {
                return true;
            }
        }
    }
    return false;
}

}  // namespace

std::optional<std::uint64_t> original_length(const Repository& repository,
                                             const std::string& pack) {
    const auto owner = backup_of_pack(pack);
    try {
        if (repository.has_manifest(owner)) {
            const auto made = repository.read_manifest(owner).summary().packs;
            if (const auto found = std::ranges::find(made, pack, &PackSize::name);
                found != made.end()) {
                return found->bytes;
            }
        }
    } catch (const Error& error) {
        if (!is_damage(error)) {
            throw;
        }
    }
    return std::nullopt;
}

std::optional<FileStatus> confirmed_status(const Repository& repository, const std::string& pack) {
    const Path path = repository.pack_path(pack);
    const auto status = repository.file_system().status(path);
    if (!status && repository.file_system().probe(path)) {
        throw omitted_from_listing(path);
    }
    return status;
}

std::vector<std::string> relist_manifests(const Repository& repository,
                                          std::span<const std::string> known) {
    refresh_listing(repository.file_system(), repository.manifests());
    auto all = repository.list_manifests();
    for (const std::string& id : known) {
        if (!std::ranges::binary_search(all, id)) {
            throw omitted_from_listing(repository.manifest_path(id));
        }
    }
    return all;
}

LivePacks& PackEditor::live() {
    if (!live_) {
        live_.emplace(repository_, repository_.list_manifests());
    }
    return *live_;
}

LivePacks& PackEditor::confirmed_live() {
    auto all = relist_manifests(repository_, live().manifests());
    return all == live().manifests() ? live() : live_.emplace(repository_, std::move(all));
}

bool PackEditor::can_change_in_place(const FileStatus& status) const {
    return supports_sparse_files(repository_) && status.links <= 1;
}

std::vector<std::uint64_t> PackEditor::remove_if_unused(std::span<const std::string> packs) {
    FileSystem& file_system = repository_.file_system();
    std::vector<std::string_view> unused;
    std::vector<Path> paths;
    std::vector<std::uint64_t> sizes;
    for (const std::string& pack : packs) {
        if (live().ask(pack) == LivePacks::Answer::no) {
            unused.push_back(pack);
            paths.push_back(repository_.pack_path(pack));
            if (const auto status = file_system.status(paths.back())) {
                sizes.push_back(status->taken());
            }
        }
    }
    // Without the lock, one may be the pack of a new holder's unfinished backup.
    lock_.throw_unless_held();
    file_system.remove_together(paths);
    for (const auto pack : unused) {
        remove_damage_record(repository_, pack);
    }
    return sizes;
}

// Those with the most unused bytes first.
std::vector<std::string> PackEditor::packs_to_shrink(
    const std::map<std::string, std::uint64_t>& released, const TrimLimits& limits) {
    std::multimap<std::uint64_t, std::string, std::greater<>> by_gain;
    for (const auto& pack : released | std::views::keys) {
        const auto status = live().has_owner(pack)
                                ? std::nullopt
                                : repository_.file_system().status(repository_.pack_path(pack));
        if (!status || status->archived) {
            continue;
        }
        // A backup that needs as many bytes may need other ones, so only the extents tell whether
        // there is a hole to punch.
        if (can_change_in_place(*status)) {
            by_gain.emplace(status->taken(), pack);
            continue;
        }
        const auto needed = live().bytes_of(pack, status->size * 10 / 13);
        if (is_worth_repacking(repository_, *status, needed, 1) &&
            status->taken() - needed >= least_gain_for_age(repository_, *status, limits)) {
            by_gain.emplace(status->taken() - needed, pack);
        }
    }
    return by_gain | std::views::values | std::ranges::to<std::vector>();
}

std::uint64_t PackEditor::free_unused(const std::map<std::string, std::uint64_t>& released,
                                      const TrimLimits& limits, Housekeeping& housekeeping) {
    const auto deadline = std::chrono::steady_clock::now() + limits.time;
    const auto packs = packs_to_shrink(released, limits);
    const auto extents = live().extents_of(packs);
    std::uint64_t bytes = 0;
    for (const std::string& pack : packs) {
        if (const auto& named = extents.at(pack); named.complete) {
            housekeeping.attempt([&] { bytes += shrink(pack, named, released.at(pack)); });
        }
        if (std::chrono::steady_clock::now() >= deadline) {
            break;
        }
    }
    return bytes;
}

std::uint64_t PackEditor::shrink(const std::string& pack, const NamedExtents& named,
                                 std::uint64_t released) {
    FileSystem& file_system = repository_.file_system();
    const Path path = repository_.pack_path(pack);
    PackReader old = repository_.open_pack(pack);
    const auto before = file_system.status(path);
    if (!before || !old.header_problem().empty()) {
        return 0;  // it may have been cut down, so nobody knows where its bytes are
    }
    const auto kept = pieces_of(named);
    const auto ranges = ranges_of(kept);
    if (can_change_in_place(*before) && !old.is_cut_down()) {
        lock_.throw_unless_held();
        if (file_system.punch_holes(path, gaps_between(ranges, pack_header_size, old.size()))) {
            return released - std::min(released, total_size(ranges));
        }
    }
    if (!is_worth_repacking(repository_, *before, total_size(ranges), ranges.size())) {
        return 0;
    }
    rewrite_pack(repository_, lock_,
                 {.name = pack, .length = old.size(), .compact = true, .old = &old, .kept = kept});
    return before->taken() -
           std::min(before->taken(), file_system.status(path).value_or(*before).taken());
}

void PackEditor::refuse_conflicts(const std::string& pack, std::uint64_t length,
                                  const std::vector<Piece>& pieces, const NamedExtents& named,
                                  PackReader* old, const PieceSource& source) const {
    const std::string path = repository_.pack_path(pack).string();
    const auto kept = pieces_of(named);
    const auto taken = ranges_of(kept);
    const auto contested = contested_ranges(kept);
    const auto conflict = [&] {
        return ForeignPack(
            ErrorCode::failed,
            path + " belongs to another backup with the ID " + std::string(backup_of_pack(pack)),
            "Copy each repository to its own directory.");
    };
    const auto possible_conflict = [&](std::uint64_t offset) {
        return PackConflict(ErrorCode::failed,
                            path + " has different data at offset " + std::to_string(offset) +
                                ", which an unreadable backup may need",
                            "Run `verify --all` in that repository, and delete the backup whose "
                            "manifest is corrupt.");
    };
    const auto original = original_length(repository_, pack);
    if (original.value_or(length) != length || (!kept.empty() && kept.back().end() > length)) {
        throw conflict();
    }
    const bool has_unknown_extents = !named.complete && old != nullptr;
    // Only the owner's manifest can then prove that the end of the pack is unused.
    if (has_unknown_extents && !original && old->size() > length) {
        throw possible_conflict(length);
    }
    for (const Piece& piece : pieces) {
        if (contains(kept, piece) && !overlaps(contested, piece)) {
            continue;
        }
        if (overlaps(taken, piece)) {
            throw conflict();
        }
        if (has_unknown_extents && overwrites_data(*old, piece, source)) {
            throw possible_conflict(piece.offset);
        }
    }
}

void PackEditor::fill(const std::string& pack, std::uint64_t length, std::vector<Piece> pieces,
                      const PieceSource& source) {
    const auto status = confirmed_status(repository_, pack).value_or(FileStatus());
    std::optional<PackReader> old;
    NamedExtents named;
    std::vector<Piece>
        present;  // an interrupted copy may have left some that no manifest names yet
    bool is_current = false;
    if (status.size > 0) {
        if (!status.archived) {
            old.emplace(repository_.open_pack(pack));
        }
        std::erase_if(pieces, [&](const Piece& piece) {
            const bool is_there = old && read_if_intact(*old, piece);
            source.advance(is_there ? piece.size : 0);
            if (is_there) {
                present.push_back(piece);
            }
            return is_there;
        });
        is_current = pieces.empty() && old && old->header_problem().empty() &&
                     old->size() == length && old->is_complete();
        named = std::move((is_current ? live() : confirmed_live()).extents_of({pack}).at(pack));
        refuse_conflicts(pack, length, pieces, named, old ? &*old : nullptr, source);
    }
    lock_.throw_unless_held();
    const bool has_header = old && old->header_problem().empty();
    // Without its header, only the length tells that a pack was never cut down.
    const bool layout_known = !old || has_header || status.size == length;
    if (can_change_in_place(status) && layout_known &&
        (!old || (!old->is_cut_down() && old->size() <= length))) {
        write_in_place(pack, length, has_header, pieces, source);
        return;
    }
    if (is_current) {
        return;
    }
    auto kept = pieces_of(named);
    std::erase_if(kept, [&](const Piece& piece) { return contains(pieces, piece); });
    if (status.archived && (!kept.empty() || !named.complete)) {
        throw PackConflict(
            ErrorCode::failed,
            repository_.pack_path(pack).string() + " is in cold storage, and other backups need it",
            "Move the object back to a readable storage class, and remove the lifecycle rule that "
            "archived it.");
    }
    kept.append_range(present);
    auto lost = layout_known ? read_damage_record(repository_, pack) : std::nullopt;
    rewrite_pack(repository_, lock_,
                 {.name = pack,
                  .length = length,
                  .compact = !supports_sparse_files(repository_),
                  .old = old ? &*old : nullptr,
                  .kept = std::move(kept),
                  .lost = std::move(lost).value_or(std::vector<Piece>()),
                  .keep_unnamed = !named.complete,
                  .added = std::move(pieces),
                  .source = &source});
}

void PackEditor::write_in_place(const std::string& pack, std::uint64_t length, bool has_header,
                                const std::vector<Piece>& pieces, const PieceSource& source) const {
    FileSystem& file_system = repository_.file_system();
    const auto file = file_system.open(repository_.pack_path(pack), OpenMode::write);
    file_system.inherit_owner(repository_.pack_path(pack));
    SparseWriter writer(*file);
    if (!has_header) {
        writer.write(0, pack_header(pack));
    }
    for (auto piece = pieces.begin(); piece != pieces.end();) {
        auto end = piece + 1;
        while (end != pieces.end() && end->offset == (end - 1)->end() &&
               end->end() - piece->offset <= longest_batch) {
            ++end;
        }
        const auto bytes = source.read({piece, end});
        writer.write(piece->offset, bytes);
        source.advance(bytes.size());
        piece = end;
    }
    writer.extend_to(length);
    file->sync();
}

}  // namespace hot_backup
