// File rules: how RabbitMQ writes each kind of file in a node's data directory, and therefore how a
// live file is copied exactly. The only table of these rules, with reasons, is in file_rules.cpp.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace hot_backup {

enum class CopyRule : std::uint8_t {
    // Bytes below the length never change: what is copied stays good, and in the stop only the
    // length is taken.
    append_only,
    // Raft's write-ahead log: append_only too, but where Ra allocated it ahead its length says
    // nothing: then its entries tell where it ends (raft_log.hpp).
    raft_log,
    // A Raft log segment: the index at its front fills in place, the rest only grows.
    raft_segment,
    // A log that grows until its end is cut off, or all of it, and then goes on with other bytes.
    truncated_log,
    // A file of the classic message store: the highest number of its directory only grows, any
    // other one may be rewritten in place.
    message_store,
    // Anything may change, also what no rule knows: copied whole, in the stop into memory.
    in_place,
    // While one of these is there, RabbitMQ 3.x is moving messages between files in a way that its
    // own recovery does not always survive: no cut is made.
    combine_in_flight,
    // No part of an image.
    left_out,
};

// The parts of a node's data directory that have rules of their own. Who writes a file there is
// known by the first directory of its path that has one of their names, or else by its own name:
// the directories of Ra and of streams may have any (RABBITMQ_QUORUM_DIR, RABBITMQ_STREAM_DIR).
enum class Area : std::uint8_t { any, message_stores, raft, streams };
Area area_of_directory(std::string_view name);
Area area_of(std::string_view image_path);

// Whether the path is, or is inside, a spool: that of the logs, or the pending messages of a
// restore. No image includes one.
bool is_in_spool(std::string_view path);
// Whether the spools keep hard links to files with this name. Nothing writes through those.
bool is_linked_by_spools(std::string_view name);

// The rule for a file by its path in the image, such as
// "data/quorum/rabbit@a/UID/00000001.segment".
CopyRule rule_for(std::string_view image_path);

// Whether the table has a rule for the file, so that it is known who writes it: by calls of the
// operating system, each of which the time stamps show. What nobody knows might be mapped into
// memory, where they may show nothing.
bool is_known_kind(std::string_view image_path);

// The number of a message store's file ("17.rdq" is 17); nothing for another name.
std::optional<std::uint64_t> message_store_number(std::string_view image_path);

inline constexpr std::uint64_t raft_header_size = 8;

// How much of the front of a Raft segment its index may cover, in bytes, by its header (the
// first bytes of the file); nothing when they are not those of a segment.
std::optional<std::uint64_t> raft_index_end(std::string_view header);

}  // namespace hot_backup
