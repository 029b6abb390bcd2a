#include "sidecar/repository/copy/copy_packs.hpp"

#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/compact_pack.hpp"

#include <algorithm>
#include <span>

namespace hot_backup {
namespace {

constexpr std::uint64_t longest_batch = std::uint64_t{1} << 20;
// How much is gathered in the page cache before the disk gets it, and how much may wait there:
// enough to keep the disk busy, and little for the last sync.
constexpr std::uint64_t copy_portion = std::uint64_t{32} << 20;
constexpr std::uint64_t copy_window = 4 * copy_portion;

class SourcePack {
public:
    SourcePack(const Repository& repository, const std::string& name)
        : path_(repository.pack_path(name)), reader_(open(repository, name)) {
        if (!reader_.header_problem().empty()) {
            throw DamagedPack(path_, 0, reader_.header_problem());
        }
    }

    std::uint64_t size() const noexcept { return reader_.size(); }

    // Of pieces without a gap between them; valid until the next call.
    std::string_view read(std::span<const Piece> pieces) {
        const auto begin = pieces.front().offset;
        const auto bytes = read(begin, pieces.back().end() - begin);
        for (const Piece& piece : pieces) {
            if (checksum(bytes.substr(piece.offset - begin, piece.size)) != piece.digest) {
                throw DamagedPack(path_, piece.offset, "the extent does not match its digest");
            }
        }
        return bytes;
    }

private:
    PackReader open(const Repository& repository, const std::string& name) const {
        try {
            return repository.open_pack(name);
        } catch (const Error& error) {
            if (error.code() == ErrorCode::not_found) {
                throw DamagedPack(path_, 0, "it is missing");
            }
            if (is_damage(error)) {
                throw DamagedPack(path_, 0, error.what());
            }
            throw;
        }
    }

    std::string_view read(std::uint64_t offset, std::uint64_t size) {
        try {
            return reader_.read_unchecked(offset, size);
        } catch (const Error& error) {
            if (is_damage(error)) {
                throw DamagedPack(path_, offset, error.what());
            }
            throw;
        }
    }

    Path path_;
    PackReader reader_;
};

class TargetPack {
public:
    TargetPack(const Repository& repository, const std::string& name, std::uint64_t size)
        : file_system_(repository.file_system()), path_(repository.pack_path(name)), size_(size) {
        const auto status = file_system_.status(path_);
        was_there_ = status && status->size > 0;
        if (!was_there_) {
            file_ = file_system_.open_or_create(path_);
            file_system_.inherit_owner(path_);
            write(0, pack_header(name));
            return;
        }
        PackReader known = repository.open_pack(name);
        if (known.is_cut_down()) {
            spread(known, name);
            return;
        }
        file_ = file_system_.open_or_create(path_);
        if (!known.header_problem().empty()) {
            write(0, pack_header(name));
        }
    }

    bool has(const Piece& piece) {
        if (!was_there_) {
            return false;
        }
        buffer_.resize(piece.size);
        return file().read_at(piece.offset, buffer_) == piece.size &&
               checksum(buffer_) == piece.digest;
    }

    void write(std::uint64_t offset, std::string_view bytes) {
        file().write_at(offset, bytes);
        gathered_ += bytes.size();
        if (gathered_ >= copy_portion) {
            file().write_behind(copy_window);
            gathered_ = 0;
        }
    }

    void finish() {
        if (file().status().size < size_) {
            write(size_ - 1, std::string_view("\0", 1));
        }
        replacement_ ? replacement_->commit() : file_->sync();
    }

private:
    OpenFile& file() { return replacement_ ? replacement_->content() : *file_; }

    // What an archive left of a pack has no room for more: all of it goes to where it was.
    void spread(PackReader& known, const std::string& name) {
        replacement_ = file_system_.new_file(path_);
        write(0, pack_header(name));
        for (const ByteRange& range : known.table()->ranges()) {
            for (std::uint64_t done = 0; done < range.size;) {
                const auto bytes = known.read_unchecked(range.offset + done,
                                                        std::min(range.size - done, longest_batch));
                write(range.offset + done, bytes);
                done += bytes.size();
            }
        }
    }

    FileSystem& file_system_;
    Path path_;
    std::uint64_t size_;
    std::uint64_t gathered_ = 0;
    bool was_there_ = false;
    std::unique_ptr<OpenFile> file_;
    std::unique_ptr<NewFile> replacement_;  // instead of file_
    std::string buffer_;
};

// What the pack there has already; nothing when there is none.
std::optional<PackReader> open_known(const Repository& target, const std::string& name) {
    if (!target.file_system().status(target.pack_path(name))) {
        return std::nullopt;
    }
    PackReader known = target.open_pack(name);
    if (!known.header_problem().empty()) {
        throw Error(ErrorCode::failed,
                    target.pack_path(name).string() + " is damaged: " + known.header_problem(),
                    "Run `verify --all` in that repository, and delete what is damaged there.");
    }
    return known;
}

// Writes the pack anew: what it has there, and what is copied.
void copy_compact_pack(const Repository& source, const Repository& target, const std::string& name,
                       const std::vector<Piece>& pieces,
                       const std::function<void(std::uint64_t bytes)>& advance) {
    SourcePack from(source, name);
    auto known = open_known(target, name);
    std::vector<ByteRange> ranges;
    if (known && known->table()) {
        ranges = known->table()->ranges();
    } else if (known) {
        ranges = {{pack_header_size, known->size() - pack_header_size}};
    }
    for (const Piece& piece : pieces) {
        ranges.push_back({piece.offset, piece.size});
    }
    ranges = joined(std::move(ranges));
    CompactPack to(target, name, ranges, from.size());
    auto piece = pieces.begin();
    for (const ByteRange& range : ranges) {
        const auto range_end = range.offset + range.size;
        for (auto at = range.offset; at < range_end;) {
            while (piece != pieces.end() && (piece->done || piece->end() <= at)) {
                ++piece;
            }
            std::string_view bytes;
            if (piece != pieces.end() && piece->offset <= at) {
                bytes = from.read({piece, piece + 1}).substr(at - piece->offset);
                advance(piece->size);
            } else {
                const auto end =
                    piece == pieces.end() ? range_end : std::min(range_end, piece->offset);
                bytes = known.value().read_unchecked(at, std::min(end - at, longest_batch));
            }
            to.append(bytes);
            at += bytes.size();
        }
    }
    to.finish();
}

}  // namespace

DamagedPack::DamagedPack(const Path& path, std::uint64_t offset, const std::string& reason)
    : Error(ErrorCode::damaged, path.string() + " is damaged" +
                                    (offset == 0 ? "" : " at offset " + std::to_string(offset)) +
                                    ": " + reason),
      offset_(offset) {}

void copy_pack(const Repository& source, const Repository& target, const std::string& name,
               const std::vector<Piece>& pieces,
               const std::function<void(std::uint64_t bytes)>& advance) {
    if (!target.file_system().has_holes()) {
        copy_compact_pack(source, target, name, pieces, advance);
        return;
    }
    SourcePack from(source, name);
    TargetPack to(target, name, from.size());
    for (auto piece = pieces.begin(); piece != pieces.end();) {
        if (piece->done || to.has(*piece)) {
            advance(piece->done ? 0 : piece->size);
            ++piece;
            continue;
        }
        auto end = piece + 1;
        while (end != pieces.end() && !end->done && end->offset == (end - 1)->end() &&
               end->end() - piece->offset <= longest_batch && !to.has(*end)) {
            ++end;
        }
        const auto bytes = from.read({piece, end});
        to.write(piece->offset, bytes);
        advance(bytes.size());
        piece = end;
    }
    to.finish();
}

}  // namespace hot_backup
