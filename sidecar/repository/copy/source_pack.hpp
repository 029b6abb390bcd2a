// Source pack: a pack of the repository that is copied from. It hands out only bytes that match
// their digests.
#pragma once

#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/repository.hpp"

#include <span>
#include <string>

namespace hot_backup {

// A pack of the source is corrupt or missing.
class DamagedPack : public Error {
public:
    DamagedPack(const Path& path, std::uint64_t offset, const std::string& reason);

    // The offset of the corrupt extent; 0 if the entire pack is affected.
    std::uint64_t offset() const noexcept { return offset_; }

private:
    std::uint64_t offset_;
};

// Its functions throw DamagedPack, and other errors where the source may not be read.
class SourcePack {
public:
    SourcePack(const Repository& repository, const std::string& name);

    std::uint64_t size() const noexcept { return reader_.size(); }
    // Reads adjacent pieces. The result is valid until the next call.
    std::string_view read(std::span<const Piece> pieces);

private:
    std::string_view read_once(std::span<const Piece> pieces);

    const Repository& repository_;
    Path path_;
    PackReader reader_;
};

}  // namespace hot_backup
