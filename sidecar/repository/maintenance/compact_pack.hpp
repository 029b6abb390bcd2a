// Packs that have only what is needed: where a file cannot have holes, as in a store.
//
// They are like those of an archive: docs/format.md, "Packs that were cut down".
#pragma once

#include "sidecar/repository/format/byte_ranges.hpp"
#include "sidecar/repository/format/pack_table.hpp"
#include "sidecar/repository/repository.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Takes the place of the pack that is there when it is finished, and not before.
class CompactPack {
public:
    // What it is to have of a pack that was `size` bytes long; joined().
    CompactPack(const Repository& repository, const std::string& name,
                std::vector<ByteRange> ranges, std::uint64_t size);

    // The bytes of the ranges, one after the other.
    void append(std::string_view bytes) { file_->append(bytes); }
    void finish() { file_->commit(); }

private:
    std::unique_ptr<NewFile> file_;
};

}  // namespace hot_backup
