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

ClassicIndexEntry shared_store_entry(const DataFile& index, const ClassicMessageId& id) {
    return {.store = ClassicIndexEntry::Store::shared, .file = &index, .id = id};
}

void read_v2_segment(DataDirectory& data, const DataFile& index, const ConsumeIndexEntry& consume) {
    const std::string content(data.read(index, 0, index.size));
    if (content.size() <= v2_header_size || is_all_zeros(content)) {
        return;
    }
    if (!content.starts_with("RCQI")) {
        throw corrupt_file(index, 0, "invalid queue index header");
    }
    if (content[4] != 2) {
        throw UnsupportedQueue(index.path + " has an unknown format version");
    }
    const auto store = data.find(index.path.substr(0, index.path.size() - 2) + "qs");
    for (auto at = v2_header_size; at + V2Slot::width <= content.size(); at += V2Slot::width) {
        const V2Slot slot(std::string_view(content).substr(at, V2Slot::width));
        if (!slot.is_unacknowledged) {
            continue;
        }
        ClassicIndexEntry entry;
        if (slot.store == V2Slot::in_shared_store) {
            entry = shared_store_entry(index, slot.id);
        } else if (slot.store == V2Slot::in_queue_store && store) {
            entry = {ClassicIndexEntry::Store::queue, &*store, slot.offset, slot.size};
        } else if (slot.store != V2Slot::in_memory && slot.store != V2Slot::in_queue_store) {
            throw UnsupportedQueue(index.path + " names an unknown message store");
        }
        // The header has the sequence number of the first slot.
        entry.sequence = load_big_endian<8>(&content[5]) + (at - v2_header_size) / V2Slot::width;
        entry.is_persistent = slot.is_persistent;
        entry.expiry = slot.expiry;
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

// `first` is the sequence number at which a segment begins; none for the journal.
void read_v1_file(DataDirectory& data, const DataFile& file, std::optional<std::uint64_t> first,
                  V1Sequences& sequences) {
    using Kind = V1Entry::Kind;
    for (std::uint64_t at = 0; at < file.size;) {
        const auto entry = v1_entry_at(data.read(file, at, V1Entry::longest_header), !first);
        if (!entry || entry->size() > file.size - at ||
            (entry->kind == Kind::invalid && entry->sequence == 0)) {
            return;
        }
        if (entry->kind == Kind::invalid) {
            throw corrupt_file(file, at, "invalid queue index entry");
        }
        V1Sequence& sequence = sequences[first.value_or(0) + entry->sequence];
        if (entry->kind == Kind::mark) {
            ++sequence.marks;
        } else if (entry->kind == Kind::acknowledgement) {
            sequence.marks = V1Sequence::acknowledged;
        } else if (entry->id != ClassicMessageId{}) {
            sequence.publication =
                entry->term_size == 0
                    ? shared_store_entry(file, entry->id)
                    : ClassicIndexEntry{ClassicIndexEntry::Store::index, &file,
                                        at + entry->header_size, entry->term_size};
            sequence.publication->is_persistent = entry->is_persistent;
            sequence.publication->expiry = entry->expiry;
        }
        at += entry->size();
    }
}

std::uint64_t v1_segment_entry_count(DataDirectory& data, const std::string& vhost_directory) {
    constexpr std::uint64_t largest = v1_legacy_segment_entries;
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
        read_v1_file(data, *journal, std::nullopt, sequences);
    }
    const auto segments = numbered_files(data, queue_directory, ".idx");
    const std::uint64_t count =
        segments.empty() ? 0 : v1_segment_entry_count(data, vhost_directory);
    for (const auto& [number, segment] : segments) {
        consume_below(number * count);
        read_v1_file(data, segment, number * count, sequences);
    }
    consume_below(std::numeric_limits<std::uint64_t>::max());
}

}  // namespace

void read_classic_index(DataDirectory& data, const std::string& vhost_directory,
                        const std::string& queue_directory, const ConsumeIndexEntry& consume,
                        bool with_transient) {
    bool has_v1_entries = false;
    read_v1_index(data, vhost_directory, queue_directory, [&](const ClassicIndexEntry& entry) {
        if (entry.is_persistent || with_transient) {
            has_v1_entries = true;
            consume(entry);
        }
    });
    for (const auto& segment : numbered_files(data, queue_directory, ".qi")) {
        read_v2_segment(data, segment.file, [&](const ClassicIndexEntry& entry) {
            if (!entry.is_persistent && !with_transient) {
                return;
            }
            if (has_v1_entries) {
                throw UnsupportedQueue("the queue was being converted to another index version");
            }
            consume(entry);
        });
    }
}

}  // namespace hot_backup
