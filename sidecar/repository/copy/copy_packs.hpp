// Brings stored bytes from the packs of one repository to the same places of those in another.
#pragma once

#include "sidecar/repository/format/needed_extents.hpp"
#include "sidecar/repository/repository.hpp"

#include <functional>
#include <string>
#include <vector>

namespace hot_backup {

// A pack of the source is not what was written, or is gone.
class DamagedPack : public Error {
public:
    DamagedPack(const Path& path, std::uint64_t offset, const std::string& reason);

    // Of the extent that is damaged; 0: it is the pack as a whole.
    std::uint64_t offset() const noexcept { return offset_; }

private:
    std::uint64_t offset_;
};

// Copies the pieces that are not done, each checked by its digest. The pack that is written has the
// length of the other one, whole, and reads as zeros where it has nothing; nothing else in it is
// touched. What an earlier call wrote, before it was cut off, is found and not written again. Its
// content is durable when this returns, its name when packs() is synced. `advance` is told how many
// bytes are done; what it throws ends the copy. Error DamagedPack: see there; all others are of the
// target, but for a source that may not be read.
void copy_pack(const Repository& source, const Repository& target, const std::string& name,
               const std::vector<Piece>& pieces,
               const std::function<void(std::uint64_t bytes)>& advance);

}  // namespace hot_backup
