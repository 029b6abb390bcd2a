// Classic queue file formats: the records that the reader and the salvage check both parse. Widths
// are in bits.
//
// Version 2 (RabbitMQ 3.10 and later):
//
//   N.qi         "RCQI" 2:8 First:64 End:64, up to 64 bytes; then a slot for each sequence number:
//                Status:8 Flags:8 0:8 Store:8 Where:128 BodySize:32 Expiry:64
//   Where        Id:128 (store 1, shared)  |  Offset:64 Size:32 0:32 (store 2, N.qs)
//   N.qs         "RCQS" and the same header; then Size:32 Flags:8 Crc:16 0:8 Term, maybe zeros
//
// Version 1 (up to RabbitMQ 3.13):
//
//   N.idx        1:1 Persistent:1 Sequence:14 Publication  |  01:2 Sequence:14
//   journal.jif  Kind:2 Sequence:62, and a Publication after kinds 0 (persistent) and 1
//   Publication  Id:128 Expiry:64 BodySize:32 Size:32 Term     (size 0: in the shared store)
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

using ClassicMessageId = std::array<char, 16>;
ClassicMessageId classic_message_id(std::string_view bytes);

// RabbitMQ names the directories of vhosts and queues by an MD5 digest in base 36.
std::string hashed_directory_name(std::string_view text);

bool is_all_zeros(std::string_view bytes);

inline constexpr std::size_t v2_header_size = 64;
inline constexpr std::size_t queue_store_header = 8;

struct V2Slot {
    static constexpr std::size_t width = 32;
    static constexpr char in_memory = 0;
    static constexpr char in_shared_store = 1;
    static constexpr char in_queue_store = 2;

    explicit V2Slot(std::string_view bytes);

    bool is_unacknowledged;
    bool is_persistent;
    char store;
    ClassicMessageId id;   // in the shared store
    std::uint64_t offset;  // in the queue's store
    std::uint32_t size;
    std::uint64_t expiry;
};

// Whether `record` is a whole record of a .qs file with `size` bytes after its header.
bool is_queue_store_record(std::string_view record, std::uint32_t size);

// The fixed part of an entry of a segment or of the journal.
struct V1Entry {
    enum class Kind {
        invalid,
        publication,
        mark,  // in a segment: the first is the delivery, the second the acknowledgement
        delivery,
        acknowledgement,
    };
    static constexpr std::size_t longest_header = 40;

    Kind kind = Kind::invalid;
    std::uint64_t sequence = 0;  // in a segment: relative to its first entry
    std::size_t header_size = 0;
    bool is_persistent = false;
    ClassicMessageId id = {};
    std::uint64_t expiry = 0;
    std::uint32_t term_size = 0;

    std::uint64_t size() const { return header_size + std::uint64_t{term_size}; }
};

V1Entry::Kind v1_kind_of(char first_byte, bool is_journal);
// Returns nothing if `bytes` end within the entry's fixed part.
std::optional<V1Entry> v1_entry_at(std::string_view bytes, bool is_journal);
// The journal entry that marks a message as delivered.
std::string v1_journal_delivery(std::uint64_t sequence);

// The number of entries in a segment where the vhost's `.config` does not set it.
inline constexpr std::uint64_t v1_legacy_segment_entries = 16384;

}  // namespace hot_backup
