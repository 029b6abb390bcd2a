// Extent excerpts: keeps the parts of extents that will be read later, so that one decompression
// serves many queues. Used only if the scratch cache has no room.
#pragma once

#include "sidecar/repository/format/file_entry.hpp"

#include <map>

namespace hot_backup {

// Memory: 64 MiB. The extents outlive it.
class ExtentExcerpts {
public:
    // Announces a later read within the extent. False: there is no room for it.
    bool expect(const Extent& extent, std::uint64_t offset, std::uint64_t size);
    // Keeps the announced parts of the extent's content.
    void fill(const Extent& extent, std::string_view content);
    // Returns the bytes if they were kept. They are valid until the next fill().
    std::optional<std::string_view> find(const Extent& extent, std::uint64_t offset,
                                         std::uint64_t size) const;

private:
    struct Part {
        std::uint32_t offset = 0;  // in the extent
        std::uint32_t size = 0;
        std::uint32_t start = 0;  // in `bytes`
    };
    struct Excerpts {
        std::vector<Part> parts;
        std::string bytes;  // empty: not filled since the last part was added
    };

    std::map<const Extent*, Excerpts> extents_;
    std::uint64_t reserved_ = 0;
};

}  // namespace hot_backup
