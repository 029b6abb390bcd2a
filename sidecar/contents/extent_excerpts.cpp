#include "sidecar/contents/extent_excerpts.hpp"

#include "sidecar/base/cache_size.hpp"

#include <algorithm>

namespace hot_backup {

bool ExtentExcerpts::expect(const Extent& extent, std::uint64_t offset, std::uint64_t size) {
    constexpr std::uint64_t max_bytes = std::uint64_t{64} << 20;
    reserved_ += size + 2 * sizeof(Part);
    if (reserved_ > cache_size(max_bytes)) {
        return false;
    }
    auto& [parts, bytes] = extents_[&extent];
    parts.push_back({static_cast<std::uint32_t>(offset), static_cast<std::uint32_t>(size)});
    bytes.clear();
    return true;
}

void ExtentExcerpts::fill(const Extent& extent, std::string_view content) {
    const auto found = extents_.find(&extent);
    if (found == extents_.end() || !found->second.bytes.empty()) {
        return;
    }
    auto& [parts, bytes] = found->second;
    std::ranges::sort(parts, {}, &Part::offset);
    for (auto& part : parts) {
        part.start = static_cast<std::uint32_t>(bytes.size());
        bytes += content.substr(part.offset, part.size);
    }
    bytes.shrink_to_fit();
}

std::optional<std::string_view> ExtentExcerpts::find(const Extent& extent, std::uint64_t offset,
                                                     std::uint64_t size) const {
    const auto found = extents_.find(&extent);
    if (found == extents_.end() || found->second.bytes.empty()) {
        return std::nullopt;
    }
    const auto& [parts, bytes] = found->second;
    const auto part = std::ranges::lower_bound(parts, offset, {}, &Part::offset);
    if (part == parts.end() || part->offset != offset || part->size < size) {
        return std::nullopt;
    }
    return std::string_view(bytes).substr(part->start, size);
}

}  // namespace hot_backup
