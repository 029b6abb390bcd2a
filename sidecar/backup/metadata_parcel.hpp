// Metadata parcel: `metadata/snapshot` on its way from one part of a cluster backup to the others.
// docs/internals/protocol.md, "Backups of a cluster".
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace hot_backup {

// Each broker holds a parcel in memory until its program takes it.
inline constexpr std::size_t max_parcel_size = std::size_t{32} << 20;

class MetadataParcel {
public:
    explicit MetadataParcel(std::size_t limit = max_parcel_size) : limit_(limit) {}

    void append(std::string_view bytes);
    // Returns the finished parcel; empty if its compressed size exceeds the limit.
    std::string seal() &&;

private:
    std::size_t limit_;
    std::string blocks_;
};

bool is_complete_parcel(std::string_view parcel);
// Passes the original contents of a complete parcel to `consume`.
void unpack_parcel(std::string_view parcel, const std::function<void(std::string_view)>& consume);

}  // namespace hot_backup
