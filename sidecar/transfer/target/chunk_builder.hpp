// Chunk builder: turns the chosen messages of a stream into the chunks that a target writes.
//
// A chunk that is chosen as a whole keeps its entries, compressed or not, and its bloom filter.
#pragma once

#include "sidecar/rabbitmq/message/message.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace hot_backup {

// docs/internals/protocol.md, "Streams".
struct TrackingEntry {
    std::string type;  // "offset", "sequence" or "note"
    std::string name;
    std::uint64_t value = 0;
};

struct OutgoingChunk {
    std::uint64_t records = 0;
    std::string filters = {};
    std::string entries = {};
    // Records whose new offset the target reports, as (offset in the backup, index in this chunk).
    std::vector<std::pair<std::uint64_t, std::uint64_t>> marks = {};
    // The target first skips the offsets below this one.
    std::optional<std::uint64_t> least_offset = {};
    std::vector<TrackingEntry> trailer = {};
};

class ChunkBuilder {
public:
    struct Options {
        std::uint64_t position = 0;   // how many messages were delivered before
        bool new_stream = false;      // the target had no message before those
        std::size_t filter_size = 0;  // of the target's bloom filters; 0: it has none
        std::set<std::uint64_t> stored_offsets = {};
    };

    explicit ChunkBuilder(Options options) : options_(std::move(options)) {}

    // Returns the chunk that ends before this message, if one does. Marks the first message, the
    // last one, and the last one up to each stored offset.
    std::optional<OutgoingChunk> add(const StreamPlace& place);
    std::optional<OutgoingChunk> finish();

    // The number of messages that may have lost a filter value.
    std::uint64_t lost_filters() const noexcept { return lost_filters_; }

private:
    void begin_source(const StreamPlace& place);
    void end_source();
    void append_records(bool with_values);
    bool can_join(const StreamPlace& next) const;
    bool keeps_offset(const StreamPlace& next) const;
    bool needs_offset(const StreamPlace& next) const;
    void mark_previous();

    Options options_;
    OutgoingChunk chunk_;
    bool joinable_ = false;  // whether chunk_ may be joined
    std::shared_ptr<const StreamChunkData> source_;
    std::vector<std::uint64_t> chosen_;  // records of source_ that are not in chunk_ yet
    std::uint64_t previous_offset_ = 0;
    std::uint64_t lost_filters_ = 0;
};

}  // namespace hot_backup
