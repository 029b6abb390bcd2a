// Transient file: stores a queue's export at the cost of what has changed since the parent's.
// docs/internals/format.md, "transient/".
//
// Messages are stored in chunks, which are never edited. The plugin is told which messages the
// parent's chunks hold, and sends only the others. A chunk is named again while it has live ones.
#pragma once

#include "sidecar/rabbitmq/queue/sequence_ranges.hpp"
#include "sidecar/rabbitmq/queue/transient_export.hpp"
#include "sidecar/repository/format/file_entry.hpp"

#include <deque>
#include <functional>
#include <span>

namespace hot_backup {

std::uint64_t total_size(std::span<const Extent> extents);
// False if the parent has excluded one of them from reuse.
bool are_reusable(std::span<const Extent> extents);

class TransientFile {
public:
    using Store = std::function<Extent(std::string_view bytes)>;

    // `earlier` is the parent's export of the queue, or null. It outlives this object.
    TransientFile(const FileEntry* earlier, Store store)
        : earlier_(earlier), store_(std::move(store)) {}

    // Offers the chunks of `earlier`, given its last extent. Returns, for each lane, the encoded
    // ranges of the messages that append() need not get.
    std::vector<std::string> offer_chunks(std::string_view last_extent);
    // Takes the plugin's export, in pieces of any size.
    void append(std::string_view bytes);
    // The export's extents; none if it is empty. Nothing if a new message belongs inside an offered
    // chunk, as after a conversion of the queue: the export must be repeated without an offer.
    std::optional<std::vector<Extent>> finish();

private:
    struct Chunk {
        SequenceRange span;
        std::uint64_t messages = 0;  // including those that have left the queue
        std::vector<Extent> extents;
    };
    struct Lane {
        std::uint64_t first = 0;
        std::deque<Chunk> chunks;
        SequenceRanges live;
    };

    std::vector<Lane> read_table(std::string_view last_extent) const;
    void parse(std::string_view bytes);
    void begin_record();
    void begin_message(std::uint64_t sequence, std::uint64_t size);
    void keep_chunks_below(std::uint64_t sequence);
    void close_chunk();
    void close_lane();
    Extent store(std::string_view bytes) const;

    const FileEntry* earlier_;
    Store store_;
    std::vector<Lane> offered_;
    std::vector<Lane> lanes_;
    std::string unparsed_;  // the whole export, while it is too small to be split
    bool is_split_ = false;
    bool has_conflict_ = false;
    std::string header_;           // of the current record
    std::uint64_t remaining_ = 0;  // of its payload
    std::string still_live_;       // the current lane's offered messages, as the plugin lists them
    SequenceRanges added_;         // its other messages
    Chunk open_;
    std::string unstored_;  // the last bytes of `open_`
};

}  // namespace hot_backup
