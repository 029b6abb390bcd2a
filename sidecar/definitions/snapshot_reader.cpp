#include "sidecar/definitions/snapshot_reader.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::size_t length_size = 4;
// The longest message of docs/internals/protocol.md: no chunk is longer.
constexpr std::size_t max_chunk = 160 * 1024 * 1024;

constexpr std::uint32_t bit_of(Category category) {
    return 1U << static_cast<unsigned>(category);
}

[[noreturn]] void damaged(std::uint64_t offset, const std::string& why) {
    throw Error(ErrorCode::damaged,
                "the metadata snapshot is corrupt in the chunk at byte " + std::to_string(offset) +
                    ": " + why,
                "Verify the backup. If it is intact, report this as a bug.");
}

// Runs `read` on bytes of the chunk at `offset` and says where they are when they are not what they
// must be.
template <class Read>
void in_chunk(std::uint64_t offset, Read&& read) {
    try {
        read();
    } catch (const Error& error) {
        damaged(offset, error.what());
    }
}

// Cuts the stream of bytes into the payloads of chunks.
class ChunkReader {
public:
    explicit ChunkReader(SnapshotSource& source) : source_(source) { source.rewind(); }

    // The next chunk's payload, valid until the next call; nothing at the end.
    std::optional<std::string_view> next() {
        offset_ = end_;
        const auto header = take(length_size);
        if (header.empty()) {
            return std::nullopt;
        }
        if (header.size() < length_size) {
            damaged(offset_, "the length is truncated");
        }
        const std::size_t length = from_big_endian(header);
        if (length > max_chunk) {
            damaged(offset_, "it claims " + std::to_string(length) + " bytes");
        }
        const auto payload = take(length);
        if (payload.size() < length) {
            damaged(offset_, "it is truncated after " + std::to_string(payload.size()) + " of " +
                                 std::to_string(length) + " bytes");
        }
        return payload;
    }

    // Where the chunk that next() returned begins.
    std::uint64_t offset() const noexcept { return offset_; }

private:
    // The next `length` bytes, fewer at the end of the source.
    std::string_view take(std::size_t length) {
        joined_.clear();
        while (joined_.size() < length) {
            if (piece_.empty()) {
                const auto piece = source_.next();
                if (!piece) {
                    break;
                }
                piece_ = *piece;
            }
            const auto part = piece_.substr(0, length - joined_.size());
            piece_.remove_prefix(part.size());
            end_ += part.size();
            if (part.size() == length) {
                return part;
            }
            joined_ += part;
        }
        return joined_;
    }

    SnapshotSource& source_;
    std::string_view piece_;
    std::string joined_;
    std::uint64_t offset_ = 0;
    std::uint64_t end_ = 0;
};

}  // namespace

std::string chunk_header(std::string_view payload) {
    return to_big_endian(payload.size(), length_size);
}

void SnapshotIndex::add(std::string_view payload, const std::function<void(const Item&)>& consume) {
    Chunk chunk{.first_item = items_, .categories = 0};
    in_chunk(offset_, [&] {
        for (erlang::ListReader items(payload); const auto encoded = items.next(); ++items_) {
            const auto item = parse_item(*encoded);
            counter_.add(item);
            if (consume) {
                consume(item);
            }
            if (item.kind == Item::Kind::deletion) {
                last_deletions_.insert_or_assign(std::string(item.identity), items_);
            } else if (item.kind == Item::Kind::record) {
                chunk.categories |= bit_of(item.category);
            }
        }
    });
    chunks_.push_back(chunk);
    offset_ += length_size + payload.size();
}

SnapshotIndex SnapshotIndex::scan(SnapshotSource& source) {
    SnapshotIndex index;
    ChunkReader reader(source);
    while (const auto payload = reader.next()) {
        index.add(*payload);
    }
    return index;
}

Snapshot::Snapshot(SnapshotSource& source, SnapshotIndex index)
    : source_(source), index_(std::move(index)) {}

void Snapshot::for_each(Category category,
                        const std::function<void(const erlang::Term&)>& consume) {
    const std::function<void(const erlang::Term&)> consume_or_skip =
        [&](const erlang::Term& record) {
            try {
                consume(record);
            } catch (const UnknownShape& error) {
                skipped_.insert(skipped_record(category, record, error));
            }
        };
    for_each_item(bit_of(category),
                  [&](const Item& item) { for_each_record(item, consume_or_skip); });
}

Digest Snapshot::digest_of(Category category) {
    Checksum sum;
    for_each_item(bit_of(category), [&](const Item& item) { sum.update(item.data); });
    return sum.digest();
}

Digest Snapshot::digest_of_definitions() {
    Checksum sum;
    for_each_item(~bit_of(Category::other), [&](const Item& item) { sum.update(item.data); });
    return sum.digest();
}

bool Snapshot::stands(const Item& item, std::uint64_t position) const {
    if (index_.last_deletions_.empty()) {
        return true;
    }
    const auto deletion = index_.last_deletions_.find(std::string(item.identity));
    return deletion == index_.last_deletions_.end() || deletion->second < position;
}

void Snapshot::for_each_item(std::uint32_t categories,
                             const std::function<void(const Item&)>& consume) {
    ChunkReader reader(source_);
    for (const auto& chunk : index_.chunks_) {
        const auto payload = reader.next();
        if (!payload) {
            damaged(reader.offset(), "it no longer exists");
        }
        if ((chunk.categories & categories) == 0) {
            continue;
        }
        auto position = chunk.first_item;
        for (erlang::ListReader items(*payload); const auto encoded = items.next(); ++position) {
            const auto item = parse_item(*encoded);
            if (item.kind == Item::Kind::record && (categories & bit_of(item.category)) != 0 &&
                stands(item, position)) {
                consume(item);
            }
        }
    }
}

}  // namespace hot_backup
