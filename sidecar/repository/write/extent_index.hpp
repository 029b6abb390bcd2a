// Extent index: finds the extents of shared packs by their content.
#pragma once

#include "sidecar/repository/write/parent_files.hpp"

#include <vector>

namespace hot_backup {

class ExtentIndex {
public:
    // Adds the backup's reusable extents in accepted packs. Of equal ones, the first stays.
    void add(const ParentFiles& backup,
             const std::function<bool(const std::string& pack)>& accepts);
    void add(std::vector<Extent> extents);

    // Null if none has the size and digest of `wanted`.
    const Extent* find(const Extent& wanted) const;
    // Takes linear time.
    bool has_stored(const Digest& stored) const;

private:
    std::vector<Extent> extents_;
};

}  // namespace hot_backup
