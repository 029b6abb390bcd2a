#include "sidecar/repository/format/pack_table.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::size_t number_size = 8;
constexpr std::size_t digest_size = 16;

std::uint64_t table_number_at(std::string_view text, std::size_t index) {
    return from_big_endian(text.substr(index * number_size, number_size));
}

std::string digest_of(std::string_view text) {
    const Digest digest = checksum(text);
    return {digest.bytes.begin(), digest.bytes.end()};
}

}  // namespace

PackTable::PackTable(std::vector<ByteRange> ranges, std::uint64_t original_size)
    : ranges_(std::move(ranges)), original_size_(original_size) {
    std::uint64_t place = 0;
    for (const ByteRange& range : ranges_) {
        places_.push_back(place);
        place += range.size;
    }
}

std::uint64_t PackTable::text_size(std::size_t ranges) {
    return (1 + 2 * ranges) * number_size + digest_size;
}

std::string PackTable::text() const {
    std::string text;
    append_big_endian(text, original_size_, number_size);
    for (const ByteRange& range : ranges_) {
        append_big_endian(text, range.offset, number_size);
        append_big_endian(text, range.size, number_size);
    }
    return text + digest_of(text);
}

std::optional<PackTable> PackTable::read(OpenFile& file, std::uint64_t offset,
                                         std::uint32_t ranges) {
    const std::uint64_t size = text_size(ranges);
    if (file.status().size < offset + size) {
        return std::nullopt;
    }
    std::string text(size, '\0');
    if (file.read_at(offset, text) != size) {
        return std::nullopt;
    }
    const std::string_view numbers = std::string_view(text).substr(0, size - digest_size);
    if (digest_of(numbers) != std::string_view(text).substr(numbers.size())) {
        return std::nullopt;
    }
    std::vector<ByteRange> found;
    for (std::size_t index = 0; index < ranges; ++index) {
        found.push_back(
            {table_number_at(numbers, 1 + 2 * index), table_number_at(numbers, 2 + 2 * index)});
    }
    return PackTable(std::move(found), table_number_at(numbers, 0));
}

std::optional<std::uint64_t> PackTable::find(std::uint64_t offset, std::uint64_t size) const {
    const auto next = std::ranges::upper_bound(ranges_, offset, {}, &ByteRange::offset);
    if (next == ranges_.begin()) {
        return std::nullopt;
    }
    const auto index = static_cast<std::size_t>(next - ranges_.begin()) - 1;
    const ByteRange& range = ranges_[index];
    const std::uint64_t skipped = offset - range.offset;
    if (skipped > range.size || size > range.size - skipped) {
        return std::nullopt;
    }
    return places_[index] + skipped;
}

}  // namespace hot_backup
