#include "sidecar/rabbitmq/salvage/ra_segments.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/ra_terms.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::uint64_t most_ra_slots = 65535;
constexpr std::size_t slots_of_new_segment = 4096;

class RaSegmentScanner {
public:
    RaSegmentScanner(DataDirectory& data, const DataFile& file, std::uint64_t version)
        : data_(data), file_(file), slot_size_(ra_slot_size(version)), budget_(4 * file.size) {}

    // `count` is the number of slots, if the header tells it.
    ScannedSegment scan(std::optional<std::uint64_t> count) {
        read_slots(count);
        std::size_t first_bad = 0;
        for (std::size_t n = 0; n < slots_.size(); ++n) {
            if (readable_[n]) {
                restore_slots(first_bad, n);
                first_bad = n + 1;
            }
        }
        correct_positions();
        // Nothing behind the first unused slot is ever read.
        for (std::size_t n = 0; n < slots_.size() && (n < first_bad || slots_[n].offset != 0);
             ++n) {
            (readable_[n] ? result_.readable : result_.unreadable).push_back(slots_[n]);
        }
        return std::move(result_);
    }

private:
    std::uint64_t position_of(std::uint64_t slot) const {
        return ra_segment_header + slot * slot_size_;
    }

    bool afford(std::uint64_t size) {
        budget_ -= std::min(budget_, size);
        return budget_ > 0;
    }

    bool is_readable(const RaSlot& slot) {
        if (slot.size == 0 || slot.offset > file_.size || slot.size > file_.size - slot.offset ||
            !data_.read(file_, slot.offset, 1).starts_with(erlang::version_byte) ||
            !afford(slot.size)) {
            return false;
        }
        const auto entry = data_.read(file_, slot.offset, slot.size);
        return slot.crc32 != 0 ? slot.crc32 == crc32_of(entry)
                               : ra_decodes([&] { erlang::check_message(entry); });
    }

    // The slots end where the first entry begins.
    void read_slots(std::optional<std::uint64_t> count) {
        auto slots = count.value_or(most_ra_slots);
        const auto first = data_.read(file_, ra_segment_header, slot_size_);
        if (const auto slot = first.size() == slot_size_ ? parse_ra_slot(first) : RaSlot();
            count && slot.offset != position_of(slots) && is_readable(slot)) {
            result_.damage.push_back({file_.path, 6, "wrong number of slots", {}});
            slots = most_ra_slots;
        }
        auto end = std::min(position_of(slots), file_.size);
        const std::string table(data_.read(file_, 0, end));
        for (std::size_t n = 0; position_of(n + 1) <= end; ++n) {
            slots_.push_back(
                parse_ra_slot(std::string_view(table).substr(position_of(n), slot_size_)));
            readable_.push_back(is_readable(slots_.back()));
            end = readable_.back() ? std::min(end, slots_.back().offset) : end;
        }
        entries_begin_ = end;
    }

    // Entries follow each other without gaps, so those of destroyed slots are found as terms.
    // The slots from `first` up to `next` are unreadable, and `next` is readable.
    void restore_slots(std::size_t first, std::size_t next) {
        const auto& after = slots_[next];
        const auto* before = first == 0 ? nullptr : &slots_[first - 1];
        const auto begin = before == nullptr ? entries_begin_ : before->offset + before->size;
        const auto count = next - first;
        if (count == 0 || begin >= after.offset || after.index < count ||
            (before != nullptr && before->index + count + 1 != after.index) ||
            !afford(after.offset - begin)) {
            return;
        }
        const auto bytes = data_.read(file_, begin, after.offset - begin);
        std::vector<std::uint64_t> ends{0};
        const bool are_terms = ra_decodes([&] {
            while (ends.size() <= count) {
                ends.push_back(ends.back() + 1 + erlang::check_term(bytes, ends.back() + 1).length);
            }
        });
        if (!are_terms || ends.back() != bytes.size()) {
            return;
        }
        bool reported = false;
        for (std::size_t n = 0; n < count; ++n) {
            auto& slot = slots_[first + n];
            const RaSlot found{after.index - count + n, after.term, begin + ends[n],
                               ends[n + 1] - ends[n], 0};
            // A slot that describes its entry correctly has a checksum to be believed.
            if ((slot.offset != found.offset || slot.size != found.size) &&
                bytes[ends[n]] == erlang::version_byte) {
                slot = found;
                readable_[first + n] = true;
                if (!std::exchange(reported, true)) {
                    result_.damage.push_back(
                        {file_.path, position_of(first + n), "invalid slot", {}});
                }
            }
        }
    }

    // The neighbours of a slot show a wrong index or term.
    void correct_positions() {
        const auto correct = [&](std::size_t n, std::uint64_t index, std::uint64_t term) {
            if (readable_[n] && (slots_[n].index != index || slots_[n].term != term)) {
                slots_[n].index = index;
                slots_[n].term = term;
                result_.damage.push_back(
                    {file_.path, position_of(n), "a slot has a wrong index or term", {}});
            }
        };
        for (std::size_t n = 1; n + 1 < slots_.size(); ++n) {
            const auto& before = slots_[n - 1];
            const auto& after = slots_[n + 1];
            if (before.offset != 0 && before.index + 2 == after.index &&
                before.term == after.term) {
                correct(n, before.index + 1, before.term);
            }
        }
        if (slots_.size() > 1 && readable_[1] && slots_[1].index > 0 &&
            (slots_[0].index >> 44U != 0 ||
             (slots_[0].term > slots_[1].term && slots_[0].index + 1 == slots_[1].index))) {
            correct(0, slots_[1].index - 1, slots_[1].term);
        }
        for (std::size_t n = 1; n < slots_.size(); ++n) {
            if (readable_[n - 1] && (slots_[n].index >> 44U != 0 || slots_[n].term >> 32U != 0)) {
                correct(n, slots_[n - 1].index + 1, slots_[n - 1].term);
            }
        }
    }

    DataDirectory& data_;
    const DataFile& file_;
    std::size_t slot_size_;
    std::uint64_t budget_;  // bounds the work on slots that overlap
    std::uint64_t entries_begin_ = 0;
    std::vector<RaSlot> slots_;
    std::vector<bool> readable_;
    ScannedSegment result_;
};

}  // namespace

ScannedSegment scan_ra_segment(DataDirectory& data, const DataFile& file) {
    std::string bytes(data.read(file, 0, ra_segment_header));
    bytes.resize(ra_segment_header);
    const auto header = parse_ra_segment_header(bytes);
    if (header && header->is_supported()) {
        return RaSegmentScanner(data, file, header->version).scan(header->slots);
    }
    auto segment = RaSegmentScanner(data, file, 2).scan(std::nullopt);
    if (segment.readable.empty()) {
        segment = RaSegmentScanner(data, file, 1).scan(std::nullopt);
    }
    segment.unknown_format = header && header->version > 2 && header->version < 16;
    segment.damage.push_back(
        {file.path, 0, file.size == 0 ? "the file is empty" : "invalid header", {}});
    return segment;
}

RaLogWriter::RaLogWriter(RepairedDirectory& data, std::string directory, std::uint64_t first_index,
                         std::uint64_t term)
    : data_(data), directory_(std::move(directory)), next_index_(first_index), term_(term) {
    if (first_index == 0) {
        append(ra_external(erlang::atom("undefined")));
        slots_.back().term = 0;
    }
}

void RaLogWriter::append(const std::string& before, const FileRange& range,
                         const std::string& after) {
    if (slots_.size() == slots_of_new_segment) {
        finish();
    }
    auto entry = before;
    pieces_.emplace_back(before);
    if (range.size > 0) {
        auto& original = data_.original();
        entry += original.read(original.find(range.path).value(), range.offset, range.size);
        entry += after;
        pieces_.emplace_back(range);
        pieces_.emplace_back(after);
    }
    slots_.push_back({next_index_++, term_, 0, entry.size(), crc32_of(entry)});
}

std::uint64_t RaLogWriter::finish() {
    if (!slots_.empty()) {
        auto table =
            std::string(ra_segment_magic) + to_big_endian(2, 2) + to_big_endian(slots_.size(), 2);
        auto offset = ra_segment_header + slots_.size() * ra_slot_size(2);
        for (const auto& slot : std::exchange(slots_, {})) {
            table += to_big_endian(slot.index, 8) + to_big_endian(slot.term, 8) +
                     to_big_endian(offset, 8) + to_big_endian(slot.size, 4) +
                     to_big_endian(slot.crc32, 4);
            offset += slot.size;
        }
        pieces_.emplace(pieces_.begin(), std::move(table));
        const auto number = std::to_string(++segments_);
        data_.replace(directory_ + '/' + std::string(16 - number.size(), '0') + number + ".segment",
                      std::exchange(pieces_, {}));
    }
    return next_index_ - 1;
}

}  // namespace hot_backup
