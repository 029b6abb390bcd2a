// Version 2 (RabbitMQ 3.10 and later), with widths in bits:
//
//   N.qi         "RCQI" 2:8, up to 64 bytes; then 32 bytes for each sequence number:
//                Status:8 Flags:8 0:8 Store:8 Where:128 BodySize:32 Expiry:64
//   Where        Id:128 (store 1, shared)  |  Offset:64 Size:32 0:32 (store 2, N.qs)
//
// Version 1 (up to RabbitMQ 3.13):
//
//   N.idx        1:1 Persistent:1 Sequence:14 Publication  |  01:2 Sequence:14
//   journal.jif  Kind:2 Sequence:62, and a Publication after kinds 0 (persistent) and 1
//   Publication  Id:128 Expiry:64 BodySize:32 Size:32 Term     (size 0: in the shared store)
#include "sidecar/rabbitmq/queue/classic_index.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <algorithm>
#include <charconv>
#include <limits>
#include <map>

namespace hot_backup {
namespace {

using ConsumeIndexEntry = std::function<void(const ClassicIndexEntry&)>;

bool is_all_zeros(std::string_view bytes) {
    return bytes.find_first_not_of('\0') == std::string_view::npos;
}

ClassicIndexEntry shared_store_entry(std::string_view id) {
    ClassicIndexEntry entry{.store = ClassicIndexEntry::Store::shared};
    id.copy(entry.id.data(), entry.id.size());
    return entry;
}

void read_v2_segment(DataDirectory& data, const DataFile& index, const ConsumeIndexEntry& consume) {
    constexpr std::size_t header_size = 64;
    constexpr std::size_t slot_size = 32;
    const std::string content(data.read(index, 0, index.size));
    if (content.size() <= header_size || is_all_zeros(content)) {
        return;
    }
    if (!content.starts_with("RCQI")) {
        throw corrupt_file(index, 0, "this is no header of a queue index");
    }
    if (content[4] != 2) {
        throw UnsupportedQueue(index.path + " has an unknown format version");
    }
    const auto store = data.find(index.path.substr(0, index.path.size() - 2) + "qs");
    for (std::size_t at = header_size; at + slot_size <= content.size(); at += slot_size) {
        const std::string_view slot = std::string_view(content).substr(at, slot_size);
        const bool is_unacknowledged = slot[0] == 1;
        const bool is_persistent = (slot[1] & 1) != 0;
        if (!is_unacknowledged || !is_persistent) {
            continue;
        }
        ClassicIndexEntry entry;
        if (slot[3] == 1) {
            entry = shared_store_entry(slot.substr(4));
        } else if (slot[3] == 2 && store) {
            entry = {.store = ClassicIndexEntry::Store::queue,
                     .file = &*store,
                     .offset = load_big_endian<8>(&slot[4]),
                     .size = static_cast<std::uint32_t>(load_big_endian<4>(&slot[12]))};
        } else if (slot[3] != 0 && slot[3] != 2) {
            throw UnsupportedQueue(index.path + " names an unknown message store");
        }
        // The header has the sequence number of the first slot.
        entry.sequence = load_big_endian<8>(&content[5]) + (at - header_size) / slot_size;
        consume(entry);
    }
}

// What the segments and the journal say about one sequence number. A flush may have been under way,
// so both may say the same.
struct V1Sequence {
    static constexpr unsigned acknowledged = 2;

    std::optional<ClassicIndexEntry> publication;
    unsigned marks = 0;  // the first is the delivery, the second the acknowledgement
};
using V1Sequences = std::map<std::uint64_t, V1Sequence>;

// Returns the offset after the publication, which is beyond the file if it is not whole.
std::uint64_t read_v1_publication(DataDirectory& data, const DataFile& file, std::uint64_t at,
                                  bool is_persistent, V1Sequence& sequence) {
    constexpr std::size_t header_size = 32;
    const std::string_view header = data.read(file, at, header_size);
    if (header.size() < header_size) {
        return at + header_size;
    }
    const auto size = static_cast<std::uint32_t>(load_big_endian<4>(&header[28]));
    const std::uint64_t end = at + header_size + size;
    if (is_persistent && end <= file.size && !is_all_zeros(header.substr(0, 16))) {
        sequence.publication = size == 0 ? shared_store_entry(header)
                                         : ClassicIndexEntry{ClassicIndexEntry::Store::index, &file,
                                                             at + header_size, size};
    }
    return end;
}

void read_v1_journal(DataDirectory& data, const DataFile& journal, V1Sequences& sequences) {
    for (std::uint64_t at = 0; at + 8 <= journal.size;) {
        const std::uint64_t head = from_big_endian(data.read(journal, at, 8));
        const std::uint64_t kind = head >> 62U;
        V1Sequence& sequence = sequences[head & ((std::uint64_t{1} << 62U) - 1)];
        at += 8;
        if (kind < 2) {
            at = read_v1_publication(data, journal, at, kind == 0, sequence);
        } else if (kind == 3) {
            sequence.marks = V1Sequence::acknowledged;
        }
    }
}

void read_v1_segment(DataDirectory& data, const DataFile& segment, std::uint64_t first,
                     V1Sequences& sequences) {
    for (std::uint64_t at = 0; at + 2 <= segment.size;) {
        const std::uint64_t head = from_big_endian(data.read(segment, at, 2));
        if (head == 0) {
            return;
        }
        if (head >> 14U == 0) {
            throw corrupt_file(segment, at, "this is no entry of a queue index");
        }
        V1Sequence& sequence = sequences[first + (head & 0x3FFFU)];
        at += 2;
        if ((head & 0x8000U) != 0) {
            at = read_v1_publication(data, segment, at, (head & 0x4000U) != 0, sequence);
        } else {
            ++sequence.marks;
        }
    }
}

std::uint64_t v1_segment_entry_count(DataDirectory& data, const std::string& vhost_directory) {
    constexpr std::uint64_t largest = 16384;
    constexpr std::string_view key = "segment_entry_count";
    const auto config = data.find(vhost_directory + "/.config");
    const std::string_view text = config ? data.read(*config, 0, config->size) : "";
    const auto at = text.find(key);
    if (at == std::string_view::npos) {
        return largest;
    }
    const auto digits = std::min(text.find_first_not_of(", \t\r\n", at + key.size()), text.size());
    std::uint64_t count = 0;
    std::from_chars(text.data() + digits, text.data() + text.size(), count);
    if (count == 0 || count > largest) {
        throw corrupt_file(*config, at, "segment_entry_count is not between 1 and 16384");
    }
    return count;
}

// Holds only the journal and one segment in memory.
void read_v1_index(DataDirectory& data, const std::string& vhost_directory,
                   const std::string& queue_directory, const ConsumeIndexEntry& consume) {
    V1Sequences sequences;
    const auto consume_below = [&](std::uint64_t end) {
        for (auto next = sequences.begin(); next != sequences.end() && next->first < end;
             next = sequences.erase(next)) {
            if (next->second.publication && next->second.marks < V1Sequence::acknowledged) {
                next->second.publication->sequence = next->first;
                consume(*next->second.publication);
            }
        }
    };
    const auto journal = data.find(queue_directory + "/journal.jif");
    if (journal) {
        read_v1_journal(data, *journal, sequences);
    }
    const auto segments = numbered_files(data, queue_directory, ".idx");
    const std::uint64_t count =
        segments.empty() ? 0 : v1_segment_entry_count(data, vhost_directory);
    for (const auto& [number, segment] : segments) {
        consume_below(number * count);
        read_v1_segment(data, segment, number * count, sequences);
    }
    consume_below(std::numeric_limits<std::uint64_t>::max());
}

}  // namespace

void read_classic_index(DataDirectory& data, const std::string& vhost_directory,
                        const std::string& queue_directory, const ConsumeIndexEntry& consume) {
    bool has_v1_entries = false;
    read_v1_index(data, vhost_directory, queue_directory, [&](const ClassicIndexEntry& entry) {
        has_v1_entries = true;
        consume(entry);
    });
    for (const auto& segment : numbered_files(data, queue_directory, ".qi")) {
        read_v2_segment(data, segment.file, [&](const ClassicIndexEntry& entry) {
            if (has_v1_entries) {
                throw UnsupportedQueue("the queue was being converted to another index version");
            }
            consume(entry);
        });
    }
}

}  // namespace hot_backup
