#include "sidecar/repository/write/extent_index.hpp"

#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>
#include <ranges>
#include <tuple>

namespace hot_backup {
namespace {

auto content_key(const Extent& extent) {
    return std::tie(extent.digest.bytes, extent.size);
}

}  // namespace

void ExtentIndex::add(const ParentFiles& backup,
                      const std::function<bool(const std::string& pack)>& accepts) {
    std::vector<Extent> added;
    for (const auto& file : backup.listed()) {
        std::ranges::copy_if(
            file.entry.extents, std::back_inserter(added), [&](const Extent& extent) {
                return extent.digest != Digest{} && is_shared_pack(extent.pack.text()) &&
                       accepts(extent.pack) && find(extent) == nullptr;
            });
    }
    add(std::move(added));
}

void ExtentIndex::add(std::vector<Extent> extents) {
    const auto known = std::ssize(extents_);
    std::ranges::sort(extents, {}, content_key);
    extents_.append_range(std::views::as_rvalue(extents));
    std::ranges::inplace_merge(extents_, extents_.begin() + known, {}, content_key);
}

const Extent* ExtentIndex::find(const Extent& wanted) const {
    const auto found = std::ranges::lower_bound(extents_, content_key(wanted), {}, content_key);
    return found != extents_.end() && content_key(*found) == content_key(wanted) ? &*found
                                                                                 : nullptr;
}

bool ExtentIndex::has_stored(const Digest& stored) const {
    return std::ranges::contains(extents_, stored, &Extent::stored_digest);
}

}  // namespace hot_backup
