#include "sidecar/backup/transient_file.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// An export up to this size is one extent, which costs less than a table.
constexpr std::size_t largest_unsplit_export = 2048;
// A larger message is a chunk of its own.
constexpr std::size_t chunk_size = std::size_t{512} << 10;
// A chunk is written again, without the messages that have left, when fewer than this remain.
constexpr std::uint64_t least_live_share = 8;  // as a divisor
// Each backup of a changed queue lists all its chunks, so tiny or numerous ones are merged.
constexpr std::uint64_t tiny_chunk_size = 4096;
constexpr std::size_t numerous_chunks = 512;

// How many of the last chunks are to be merged. As in a binary counter, a chunk joins only those
// that together are as large, which bounds how often a message is written.
std::size_t chunks_to_merge(const std::vector<std::uint64_t>& sizes) {
    const auto limit = sizes.size() > numerous_chunks ? chunk_size / 2 : tiny_chunk_size;
    std::size_t count = 0;
    std::uint64_t total = 0;
    for (auto size = sizes.rbegin(); size != sizes.rend() && *size < limit; ++size) {
        if (count > 0 && *size > total) {
            break;
        }
        total += *size;
        ++count;
    }
    return count > 1 ? count : 0;
}

std::string_view take_table_bytes(std::string_view& table, std::uint64_t size) {
    if (size > table.size()) {
        throw Error(ErrorCode::damaged, "the table of a transient export is truncated", bug_hint);
    }
    const auto bytes = table.substr(0, size);
    table.remove_prefix(size);
    return bytes;
}

Error invalid_export_stream() {
    return {ErrorCode::failed, "the plugin sent an invalid export of transient messages", bug_hint};
}

}  // namespace

std::uint64_t total_size(std::span<const Extent> extents) {
    std::uint64_t size = 0;
    for (const auto& extent : extents) {
        size += extent.size;
    }
    return size;
}

bool are_reusable(std::span<const Extent> extents) {
    return !std::ranges::contains(extents, Digest{}, &Extent::digest);
}

// A table that is absent, or longer than the last extent, has no lanes.
std::vector<TransientFile::Lane> TransientFile::read_table(std::string_view last_extent) const {
    const auto size =
        last_extent.size() < 8 ? 0 : from_big_endian(last_extent.substr(last_extent.size() - 8));
    if (size == 0 || size > last_extent.size() - 8) {
        return {};
    }
    auto table = last_extent.substr(last_extent.size() - 8 - size, size);
    const auto number = [&] { return from_big_endian(take_table_bytes(table, 8)); };
    const std::span extents(earlier_->extents);
    std::vector<Lane> lanes;
    while (!table.empty()) {
        auto& lane = lanes.emplace_back();
        for (auto chunks = number(); chunks > 0; --chunks) {
            Chunk chunk{{number(), number()}, number(), {}};
            const auto rest = extents.subspan(std::min<std::uint64_t>(number(), extents.size()));
            const auto own = rest.first(std::min<std::uint64_t>(number(), rest.size()));
            chunk.extents.assign(own.begin(), own.end());
            lane.chunks.push_back(std::move(chunk));
        }
        lane.live = SequenceRanges(take_table_bytes(table, number()));
    }
    return lanes;
}

std::vector<std::string> TransientFile::offer_chunks(std::string_view last_extent) {
    std::vector<std::string> held;
    for (auto& lane : read_table(last_extent)) {
        std::vector<std::uint64_t> sizes;
        sizes.reserve(lane.chunks.size());
        for (const auto& chunk : lane.chunks) {
            sizes.push_back(total_size(chunk.extents));
        }
        lane.chunks.resize(sizes.size() - chunks_to_merge(sizes));
        auto& offer = offered_.emplace_back();
        for (auto& chunk : lane.chunks) {
            const auto live = lane.live.within(chunk.span);
            const bool is_worth_keeping = live.count() * least_live_share >= chunk.messages;
            if (is_worth_keeping && !chunk.extents.empty() && are_reusable(chunk.extents)) {
                offer.live.add(live);
                offer.chunks.push_back(std::move(chunk));
                is_split_ = true;
            }
        }
        held.push_back(offer.live.encoded());
    }
    return held;
}

void TransientFile::append(std::string_view bytes) {
    if (!is_split_ && unparsed_.size() + bytes.size() <= largest_unsplit_export) {
        unparsed_ += bytes;
        return;
    }
    is_split_ = true;
    parse(std::exchange(unparsed_, {}));
    parse(bytes);
}

void TransientFile::parse(std::string_view bytes) {
    const auto take = [&](std::uint64_t most) {
        const auto taken = bytes.substr(0, most);
        bytes.remove_prefix(taken.size());
        return taken;
    };
    while (!bytes.empty()) {
        if (header_.size() < transient_header_size) {
            header_ += take(transient_header_size - header_.size());
            if (header_.size() < transient_header_size) {
                return;
            }
            begin_record();
        }
        const bool is_message = header_[0] == transient_message_tag;
        const auto piece = take(std::min<std::uint64_t>(remaining_, chunk_size));
        (is_message ? unstored_ : still_live_) += piece;
        remaining_ -= piece.size();
        if (unstored_.size() > chunk_size) {
            open_.extents.push_back(store(std::exchange(unstored_, {})));
        }
        if (remaining_ == 0) {
            if (header_[0] == transient_live_tag) {
                lanes_.back().live = SequenceRanges(std::exchange(still_live_, {}));
            }
            header_.clear();
        }
    }
}

void TransientFile::begin_record() {
    const char tag = header_[0];
    const std::uint64_t sequence = load_big_endian<8>(&header_[1]);
    remaining_ = load_big_endian<8>(&header_[9]);
    if (tag == transient_lane_tag) {
        close_lane();
        lanes_.push_back({sequence, {}, {}});
        offered_.resize(std::max(offered_.size(), lanes_.size()));
    } else if (lanes_.empty() || tag < 0 || tag > transient_live_tag) {
        throw invalid_export_stream();
    } else if (tag == transient_message_tag) {
        begin_message(sequence, transient_header_size + remaining_);
    }
}

void TransientFile::begin_message(std::uint64_t sequence, std::uint64_t size) {
    keep_chunks_below(sequence + 1);
    if (!open_.extents.empty() || unstored_.size() + size > chunk_size) {
        close_chunk();
    }
    const auto& chunks = lanes_.back().chunks;
    has_conflict_ |= !chunks.empty() && sequence < chunks.back().span.end;
    open_.span = {open_.messages == 0 ? sequence : open_.span.first, sequence + 1};
    ++open_.messages;
    added_.add({sequence, sequence + 1});
    unstored_ += header_;
}

// Takes over the offered chunks that begin below the sequence number and still have live messages.
void TransientFile::keep_chunks_below(std::uint64_t sequence) {
    auto& lane = lanes_.back();
    auto& offered = offered_[lanes_.size() - 1].chunks;
    for (; !offered.empty() && offered.front().span.first < sequence; offered.pop_front()) {
        if (lane.live.within(offered.front().span).count() > 0) {
            close_chunk();
            lane.chunks.push_back(std::move(offered.front()));
        }
    }
}

void TransientFile::close_chunk() {
    if (!unstored_.empty()) {
        open_.extents.push_back(store(std::exchange(unstored_, {})));
    }
    if (open_.messages > 0) {
        lanes_.back().chunks.push_back(std::exchange(open_, {}));
    }
}

void TransientFile::close_lane() {
    if (!lanes_.empty()) {
        keep_chunks_below(UINT64_MAX);
        close_chunk();
        lanes_.back().live.add(std::exchange(added_, {}));
    }
}

Extent TransientFile::store(std::string_view bytes) const {
    if (earlier_ != nullptr) {
        const auto same = std::ranges::find(earlier_->extents, checksum(bytes), &Extent::digest);
        if (same != earlier_->extents.end() && same->size == bytes.size()) {
            return *same;
        }
    }
    return store_(bytes);
}

std::optional<std::vector<Extent>> TransientFile::finish() {
    std::vector<Extent> extents;
    const auto add = [&](std::string_view bytes) {
        for (std::size_t at = 0; at < bytes.size(); at += max_extent_size) {
            extents.push_back(store(bytes.substr(at, max_extent_size)));
        }
    };
    if (lanes_.empty()) {
        add(unparsed_);
        return extents;
    }
    close_lane();
    if (has_conflict_) {
        return std::nullopt;
    }
    std::string records;  // between the chunks
    std::string table;
    for (const auto& lane : lanes_) {
        const auto live = lane.live.encoded();
        std::uint64_t messages = 0;
        for (const auto& chunk : lane.chunks) {
            messages += chunk.messages;
        }
        records += transient_header(transient_lane_tag, lane.first, 0);
        if (lane.live.count() < messages) {
            records += transient_header(transient_live_tag, 0, live.size()) + live;
        }
        append_big_endian(table, lane.chunks.size(), 8);
        for (const auto& chunk : lane.chunks) {
            add(std::exchange(records, {}));
            for (const std::uint64_t number : {chunk.span.first, chunk.span.end, chunk.messages,
                                               extents.size(), chunk.extents.size()}) {
                append_big_endian(table, number, 8);
            }
            extents.append_range(chunk.extents);
        }
        table += to_big_endian(live.size(), 8) + live;
    }
    add(records + transient_header(transient_end_tag, 0, 0) + table +
        to_big_endian(table.size(), 8));
    return extents;
}

}  // namespace hot_backup
