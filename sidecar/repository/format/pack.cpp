#include "sidecar/repository/format/pack.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/repository/format/byte_ranges.hpp"
#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::string_view magic = "RHBPACK\n";
constexpr std::uint32_t whole_version = 1;
constexpr std::uint32_t cut_down_version = 2;
constexpr std::size_t ranges_offset = 12;
constexpr std::size_t digest_offset = 112;

constexpr std::size_t write_buffer_size = std::size_t{1} << 20;
// How much of a pack may wait in the page cache. Little, so that the broker's own syncs on the same
// disk do not queue up behind ours.
constexpr std::uint64_t unwritten_window = std::uint64_t{16} << 20;

std::string raw(const Digest& digest) {
    return {digest.bytes.begin(), digest.bytes.end()};
}

}  // namespace

std::string pack_header(std::string_view name, std::size_t ranges) {
    std::string header(magic);
    append_big_endian(header, ranges == 0 ? whole_version : cut_down_version, 4);
    append_big_endian(header, ranges, 4);
    header += name;
    header.resize(digest_offset, '\0');
    return header + raw(checksum(header));
}

bool decompress_extent(std::string_view stored, const Extent& extent, std::string& content) {
    return decompress(stored, extent.size, content) && checksum(content) == extent.digest;
}

PackWriter::PackWriter(FileSystem& file_system, Path directory, std::string backup_id,
                       std::uint64_t pack_size, unsigned first_number)
    : file_system_(file_system),
      directory_(std::move(directory)),
      backup_id_(std::move(backup_id)),
      pack_size_(pack_size),
      first_number_(first_number) {}

PackWriter::Place PackWriter::store(std::string_view bytes) {
    if (file_ && packs_.back().bytes >= pack_size_) {
        end_pack();
    }
    if (!file_) {
        begin_pack();
    }
    const Place place{name_, packs_.back().bytes};
    write(bytes);
    return place;
}

void PackWriter::finish(const std::function<void()>& after_sync) {
    if (file_) {
        end_pack();
        after_sync();
    }
    file_system_.sync_directory(directory_);
    after_sync();
}

void PackWriter::begin_pack() {
    name_ = pack_name(backup_id_, first_number_ + static_cast<unsigned>(packs_.size()));
    packs_.push_back({name_, 0});
    const Path path = directory_ / (name_.text() + ".pack");
    file_ = file_system_.create(path);
    file_system_.inherit_owner(path);
    buffer_.reserve(write_buffer_size);
    write(pack_header(name_.text()));
}

void PackWriter::end_pack() {
    if (!file_) {
        return;
    }
    flush();
    file_->sync();
    file_.reset();
}

void PackWriter::write(std::string_view bytes) {
    packs_.back().bytes += bytes.size();
    if (buffer_.size() + bytes.size() > write_buffer_size) {
        flush();
    }
    if (bytes.size() < write_buffer_size) {
        buffer_ += bytes;
        return;
    }
    // A copy into the buffer would cost and gain nothing.
    file_->append(bytes);
    file_->write_behind(unwritten_window);
}

void PackWriter::flush() {
    if (buffer_.empty()) {
        return;
    }
    file_->append(buffer_);
    buffer_.clear();
    file_->write_behind(unwritten_window);
}

PackReader::PackReader(FileSystem& file_system, const Path& path, std::string name, From from)
    : file_system_(&file_system),
      path_(path),
      name_(std::move(name)),
      file_(file_system.open(path, from == From::local_copy ? OpenMode::cached : OpenMode::read)) {
    size_ = file_->status().size;
    if (from == From::disk) {
        file_->read_from_disk();
    }
    check_header();
    // Its size may be from a listing that is older than the pack.
    if (!header_problem_.empty()) {
        open_again_if_replaced();
    }
}

void PackReader::check_header() {
    std::string header(pack_header_size, '\0');
    try {
        header.resize(file_->read_at(0, header));
    } catch (const Error& error) {
        // Of an encrypted pack more is lost than the header, but not all.
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
    }
    if (header == pack_header(name_)) {
        return;
    }
    const std::string_view view = header;
    if (view.size() < pack_header_size) {
        header_problem_ = "it is shorter than its header";
    } else if (!view.starts_with(magic) ||
               view.substr(digest_offset) != raw(checksum(view.substr(0, digest_offset)))) {
        header_problem_ = "its header is invalid";
    } else if (const auto found = from_big_endian(view.substr(magic.size(), 4));
               found > cut_down_version) {
        throw Error(ErrorCode::failed,
                    path_.string() + " has format version " + std::to_string(found) +
                        ", but this version supports only up to " +
                        std::to_string(cut_down_version),
                    "Upgrade rabbitmq-hot-backup: this was written by a newer version.");
    } else if (const auto ranges =
                   static_cast<std::uint32_t>(from_big_endian(view.substr(ranges_offset, 4)));
               header == pack_header(name_, ranges)) {
        read_table(ranges);
    } else {
        header_problem_ = "its header belongs to another pack";
    }
}

void PackReader::read_table(std::uint32_t ranges) {
    table_ = PackTable::read(*file_, pack_header_size, ranges);
    if (!table_) {
        header_problem_ = "its table of contents is invalid";
        return;
    }
    content_begin_ = pack_header_size + PackTable::text_size(ranges);
    size_ = table_->original_size();
}

bool PackReader::is_complete() const {
    return !table_ || file_->status().size >= content_begin_ + total_size(table_->ranges());
}

std::string_view PackReader::read(const Extent& extent) {
    try {
        return read_checked(extent);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged || !open_again_if_replaced()) {
            throw;
        }
    }
    return read_checked(extent);
}

bool PackReader::open_again_if_replaced() {
    if (file_system_->is_called(path_, *file_) || !file_system_->status(path_)) {
        return false;
    }
    *this = PackReader(*file_system_, path_, std::string(name_));
    return true;
}

std::string_view PackReader::read_checked(const Extent& extent) {
    const auto bytes = read_unchecked(extent.offset, extent.stored_size());
    if (checksum(bytes) != extent.stored_digest()) {
        throw damaged_at(extent.offset, "the extent does not match its digest");
    }
    return bytes;
}

std::string_view PackReader::read_content(const Extent& extent) {
    if (!extent.encoding) {
        return read(extent);
    }
    if (!decompress_extent(read(extent), extent, content_)) {
        throw damaged_at(extent.offset, "the extent does not decompress to its content");
    }
    return content_;
}

void PackReader::check(const Extent& extent) {
    if (extent.encoding && extent.encoding->codec == zstd_codec) {
        read_content(extent);
    } else {
        read(extent);
    }
}

std::optional<std::uint64_t> PackReader::place_of(std::uint64_t offset, std::uint64_t size) const {
    if (!table_) {
        return offset;
    }
    const auto found = table_->find(offset, size);
    return found ? std::optional(content_begin_ + *found) : std::nullopt;
}

std::string_view PackReader::read_unchecked(std::uint64_t offset, std::uint64_t size) {
    if (offset > size_ || size > size_ - offset) {
        throw damaged_at(offset, "it ends before the extent does");
    }
    const auto place = place_of(offset, size);
    if (!place) {
        throw damaged_at(offset, "these bytes were omitted from an archive");
    }
    buffer_.resize(size);
    if (file_->read_at(*place, buffer_) != size) {
        throw damaged_at(offset, "it was truncated while it was read");
    }
    return buffer_;
}

Error PackReader::damaged_at(std::uint64_t offset, const std::string& reason) const {
    return {ErrorCode::damaged,
            path_.string() + " is corrupt at offset " + std::to_string(offset) + ": " + reason,
            "Run `verify` to list all corruption, and use another backup."};
}

}  // namespace hot_backup
