#include "sidecar/repository/copy/source_pack.hpp"

namespace hot_backup {
namespace {

PackReader open_source(const Repository& repository, const std::string& name) {
    try {
        return repository.open_pack(name);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::not_found) {
            throw DamagedPack(repository.pack_path(name), 0, "it is missing");
        }
        if (is_damage(error)) {
            throw DamagedPack(repository.pack_path(name), 0, error.what());
        }
        throw;
    }
}

}  // namespace

DamagedPack::DamagedPack(const Path& path, std::uint64_t offset, const std::string& reason)
    : Error(ErrorCode::damaged, path.string() + " is corrupt" +
                                    (offset == 0 ? "" : " at offset " + std::to_string(offset)) +
                                    ": " + reason),
      offset_(offset) {}

SourcePack::SourcePack(const Repository& repository, const std::string& name)
    : repository_(repository),
      path_(repository.pack_path(name)),
      reader_(open_source(repository, name)) {
    if (!reader_.header_problem().empty()) {
        throw DamagedPack(path_, 0, reader_.header_problem());
    }
}

// Object storage does not keep a replaced pack for its readers, so a repack looks like corruption
// until the pack is reopened. It is corrupt only if the same object fails again.
std::string_view SourcePack::read(std::span<const Piece> pieces) {
    FileSystem& file_system = repository_.file_system();
    for (std::optional<FileIdentity> reopened;;) {
        try {
            return read_once(pieces);
        } catch (const DamagedPack&) {
            const auto status = file_system.probe(path_) ? file_system.status(path_) : std::nullopt;
            if (!status || status->identity == reopened) {
                throw;
            }
            reopened = status->identity;
            reader_ = open_source(repository_, reader_.name());
        }
    }
}

std::string_view SourcePack::read_once(std::span<const Piece> pieces) {
    const auto begin = pieces.front().offset;
    std::string_view bytes;
    try {
        bytes = reader_.read_unchecked(begin, pieces.back().end() - begin);
    } catch (const Error& error) {
        if (is_damage(error)) {
            throw DamagedPack(path_, begin, error.what());
        }
        throw;
    }
    for (const Piece& piece : pieces) {
        if (checksum(bytes.substr(piece.offset - begin, piece.size)) != piece.digest) {
            throw DamagedPack(path_, piece.offset, "the extent does not match its digest");
        }
    }
    return bytes;
}

}  // namespace hot_backup
