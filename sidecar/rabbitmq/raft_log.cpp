#include "sidecar/rabbitmq/raft_log.hpp"

#include "sidecar/rabbitmq/wal_record.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t window_size = std::uint64_t{64} << 10;
// No entry is shorter than this and ten bytes; Ra writes up to ten beyond what it allocated.
constexpr std::uint64_t least_room = 16;

// The file's bytes, read ahead.
class WalWindow {
public:
    WalWindow(const Descriptor& file, const std::string& path)
        : file_(file), path_(path), buffer_(window_size, '\0') {}

    // At most `window_size`; fewer than `size` only where the file ends.
    std::string_view bytes(std::uint64_t offset, std::uint64_t size) {
        if (offset < begin_ || offset + size > begin_ + held_) {
            begin_ = offset;
            held_ = read_at(file_, path_, offset, buffer_);
        }
        return std::string_view(buffer_.data(), held_).substr(offset - begin_, size);
    }

private:
    const Descriptor& file_;
    const std::string& path_;
    std::string buffer_;
    std::uint64_t begin_ = 0;
    std::uint64_t held_ = 0;
};

// Nothing where none begins.
std::optional<WalRecord> entry_at(WalWindow& window, std::uint64_t offset) {
    const auto record = read_wal_record(
        [&](std::uint64_t at, std::uint64_t size) { return window.bytes(at, size); }, offset);
    return record && record->uid_size != 0U ? record : std::nullopt;
}

bool is_whole(WalWindow& window, const WalRecord& entry) {
    if (entry.adler32 == 0) {
        return true;
    }
    std::uint32_t sum = 1;
    for (std::uint64_t at = entry.checked_offset; at < entry.end; at += window_size) {
        sum = adler32_of(window.bytes(at, std::min(window_size, entry.end - at)), sum);
    }
    return entry.adler32 == sum;
}

}  // namespace

bool may_be_allocated_ahead(const Descriptor& file, const std::string& path, std::uint64_t size) {
    if (size < least_room) {
        return false;
    }
    std::string end(least_room, '\0');
    end.resize(read_at(file, path, size - least_room, end));
    return end.find_first_not_of('\0') == std::string::npos;
}

std::optional<std::uint64_t> raft_log_end(const Descriptor& file, const std::string& path,
                                          std::uint64_t from, std::uint64_t size) {
    WalWindow window(file, path);
    if (window.bytes(0, wal_magic.size()) != wal_magic) {
        return {};
    }
    std::uint64_t begin = std::max<std::uint64_t>(from, wal_magic.size());
    std::optional<WalRecord> last;
    for (auto next = entry_at(window, begin); next && next->end <= size;
         next = entry_at(window, next->end)) {
        begin = last ? last->end : begin;
        last = next;
    }
    return last && is_whole(window, *last) ? last->end : begin;
}

}  // namespace hot_backup
