#include "sidecar/rabbitmq/replica_chunks.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::size_t kibibyte = 1024;

// The fine grid confines the difference between two members' lengths to a short chunk.
std::size_t stream_chunk_size(std::uint64_t offset, std::size_t size, bool is_last) {
    constexpr std::size_t fine = 32 * kibibyte;
    constexpr std::size_t coarse = 1024 * kibibyte;
    const auto step = offset % fine == 0 ? coarse : fine;
    const auto whole = step - offset % step;
    return whole <= size ? whole : is_last ? size - size % fine : 0;
}

// Each command begins with this atom, followed by its time and its sequence number. The chance of
// a cut there is proportional to the size of the previous entry. A false match does no harm.
std::size_t entry_chunk_size(std::string_view bytes, std::size_t shortest) {
    constexpr std::string_view marker = "$usr";
    constexpr std::size_t window = 128;
    bytes = bytes.substr(0, longest_chunk);
    std::size_t previous = 0;
    for (auto at = bytes.find(marker); at < bytes.size() && at + window <= bytes.size();
         previous = at, at = bytes.find(marker, at + 1)) {
        if (at >= shortest &&
            load_big_endian<8>(checksum(bytes.substr(at, window)).bytes.data()) % (2 * shortest) <
                at - previous) {
            return at;
        }
    }
    return bytes.size() == longest_chunk ? longest_chunk : 0;
}

}  // namespace

ReplicaKind replica_kind(CopyRule rule, std::string_view path) {
    if (rule == CopyRule::truncated_log) {
        return path.ends_with(".jif") ? ReplicaKind::none : ReplicaKind::stream;
    }
    if ((rule != CopyRule::raft_log && rule != CopyRule::raft_segment) ||
        path.contains("/coordination/")) {
        return ReplicaKind::none;
    }
    return rule == CopyRule::raft_log ? ReplicaKind::raft_wal : ReplicaKind::raft_entries;
}

std::vector<std::string_view> cut_chunks(ReplicaKind kind, std::uint64_t offset,
                                         std::string_view bytes, bool are_last) {
    // Each backup lists all extents of the write-ahead log again, so that has fewer.
    const auto shortest = (kind == ReplicaKind::raft_wal ? 256 : 64) * kibibyte;
    std::vector<std::string_view> chunks;
    while (!bytes.empty()) {
        const auto size = kind == ReplicaKind::stream
                              ? stream_chunk_size(offset, bytes.size(), are_last)
                              : entry_chunk_size(bytes, shortest);
        if (size == 0 && !are_last) {
            break;
        }
        chunks.push_back(size == 0 ? bytes : bytes.substr(0, size));
        offset += chunks.back().size();
        bytes.remove_prefix(chunks.back().size());
    }
    return chunks;
}

}  // namespace hot_backup
