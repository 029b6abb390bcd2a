#include "sidecar/message_log/slice_reader.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <algorithm>

namespace hot_backup {

SliceReader::SliceReader(DataDirectory& data, const SliceTable& table, std::size_t number)
    : data_(data),
      log_(table.logs.at(number)),
      file_(data.find(slice_log_path(number)).value_or(DataFile{slice_log_path(number)})) {
    std::uint64_t previous = 0;
    for (const auto& block : log_.blocks) {
        stale_until_ = block.first == previous + 1 ? stale_until_ : previous;
        previous = block.last;
    }
}

std::pair<std::uint64_t, std::uint64_t> SliceReader::last() const {
    const auto block = log_.blocks.empty() ? SliceBlock() : log_.blocks.back();
    return {block.term, block.last};
}

// The block with this index, or else the next one, or null.
const SliceBlock* SliceReader::block_from(std::uint64_t index) const {
    if (block_ != nullptr && block_->first <= index && index <= block_->last) {
        return block_;
    }
    const auto block = std::ranges::lower_bound(log_.blocks, index, {}, &SliceBlock::last);
    return block != log_.blocks.end() ? &*block : nullptr;
}

bool SliceReader::has(std::uint64_t index) const {
    const auto* block = block_from(index);
    return block != nullptr && block->first <= index;
}

std::uint64_t SliceReader::index_after(std::uint64_t index) const {
    const auto* block = block_from(index + 1);
    return block != nullptr ? std::max(block->first, index + 1) : UINT64_MAX;
}

std::string_view SliceReader::read_bytes(std::uint64_t offset, std::uint64_t size) const try {
    if (offset > file_.size || size > file_.size - offset) {
        throw corrupt_file(file_, offset, "an entry exceeds the file");
    }
    return data_.read(file_, offset, size);
} catch (const Error&) {
    damage_ = std::current_exception();
    throw;
}

std::string_view SliceReader::read(std::uint64_t index) const {
    constexpr std::uint64_t size_field = 4;
    if (const auto* block = block_from(index); block != block_) {
        block_ = block;
        offsets_.assign(1, block->offset);
        damage_ = nullptr;
    }
    const auto place = index - block_->first;
    while (offsets_.size() <= place + 1) {
        if (damage_) {
            std::rethrow_exception(damage_);
        }
        const auto offset = offsets_.back();
        offsets_.push_back(offset + size_field + from_big_endian(read_bytes(offset, size_field)));
    }
    const auto begin = offsets_[place] + size_field;
    return read_bytes(begin, offsets_[place + 1] - begin);
}

TappedMessage parse_tapped_message(std::string_view entry) {
    FieldReader reader(entry);
    return {read_log_time(reader), read_log_time(reader), reader.rest()};
}

}  // namespace hot_backup
