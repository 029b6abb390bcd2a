#include "sidecar/repository/file_reader.hpp"

#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/pack_damage.hpp"

#include <algorithm>

namespace hot_backup {

FileReader::FileReader(const Repository& repository, FileEntry entry, std::string backup_id)
    : extents_(repository, std::move(backup_id)), entry_(std::move(entry)) {}

std::optional<std::string_view> FileReader::next() {
    if (next_extent_ == entry_.extents.size()) {
        return std::nullopt;
    }
    const std::string_view bytes = extents_.read(entry_.path, entry_.extents[next_extent_]);
    ++next_extent_;
    return bytes;
}

PackReader& ExtentReader::pack_of(const Extent& extent) {
    if (!pack_ || pack_->name() != extent.pack) {
        pack_.reset();
        pack_.emplace(repository_.open_pack(extent.pack.text()));
    }
    return *pack_;
}

// A pack may have been cut down, so only its reader knows where an extent is.
void ExtentReader::prefetch(std::vector<const Extent*> extents) const try {
    constexpr std::uint64_t negligible_gap = std::uint64_t{256} << 10;
    if (!pack_) {
        return;
    }
    std::erase_if(extents, [&](const Extent* extent) { return pack_->name() != extent->pack; });
    std::ranges::sort(extents, {}, &Extent::offset);
    std::vector<ByteRange> ranges;
    for (const auto* extent : extents) {
        const auto place = pack_->place_of(extent->offset, extent->stored_size());
        if (!place) {
            continue;
        }
        if (ranges.empty() || *place > ranges.back().offset + ranges.back().size + negligible_gap) {
            ranges.push_back({*place, 0});
        }
        auto& last = ranges.back();
        last.size = std::max(last.size, *place + extent->stored_size() - last.offset);
    }
    for (const auto& range : ranges) {
        repository_.file_system().prefetch(repository_.pack_path(pack_->name()), range);
    }
} catch (const Error& error) {
    // Any other error is reported if the extent is needed.
    if (error.code() == ErrorCode::interrupted) {
        throw;
    }
}

std::string_view ExtentReader::read(const std::string& path, const Extent& extent) {
    if (extent.encoding && extent.encoding->codec != zstd_codec) {
        throw Error(
            ErrorCode::failed,
            path + " is stored with the unsupported codec \"" + extent.encoding->codec + "\"",
            "Upgrade rabbitmq-hot-backup: this was written by a newer version.");
    }
    try {
        return pack_of(extent).read_content(extent);
    } catch (const Error& error) {
        const bool gone =
            error.code() == ErrorCode::damaged || error.code() == ErrorCode::not_found;
        // A deletion removes the manifest before it gives back what the backup needed.
        if (gone && !backup_id_.empty() && !repository_.has_backup(backup_id_)) {
            throw repository_.deleted_error(backup_id_, "read");
        }
        if (error.code() == ErrorCode::damaged && !backup_id_.empty()) {
            report_damage(repository_, extent);  // a missing pack is evident without a record
        }
        if (gone) {
            throw Error(ErrorCode::damaged, path + " is corrupt: " + error.what(),
                        "Run `verify` to list all corruption, and use another backup.");
        }
        throw;
    }
}

}  // namespace hot_backup
