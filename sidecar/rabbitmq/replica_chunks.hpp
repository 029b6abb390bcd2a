// Replica chunks: cuts replicated data where every member cuts it, whenever each one reads it.
//
// A stream's replicas have equal bytes at equal offsets. Raft members have equal entries, but their
// files begin at different ones after a restart or a snapshot, so those are cut by content.
#pragma once

#include "sidecar/rabbitmq/file_rules.hpp"

#include <string_view>
#include <vector>

namespace hot_backup {

enum class ReplicaKind : std::uint8_t { none, stream, raft_entries, raft_wal };

ReplicaKind replica_kind(CopyRule rule, std::string_view path);

inline constexpr std::size_t longest_chunk = std::size_t{2} << 20;

// `bytes` begin at `offset` of their file. Unless they are the last, a rest is left for the next
// call.
std::vector<std::string_view> cut_chunks(ReplicaKind kind, std::uint64_t offset,
                                         std::string_view bytes, bool are_last);

}  // namespace hot_backup
