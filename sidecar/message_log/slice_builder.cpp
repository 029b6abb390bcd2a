#include "sidecar/message_log/slice_builder.hpp"

#include <utility>

namespace hot_backup {
namespace {

constexpr std::size_t slice_extent_size = std::size_t{1} << 20;
constexpr std::uint64_t aligned_entries = 256;
constexpr std::size_t max_slice_buffers = std::size_t{32} << 20;

}  // namespace

std::size_t SliceBuilder::open(const std::string& id, const QueueName& queue) {
    const auto [known, is_new] = numbers_.try_emplace(id, files_.size());
    if (is_new) {
        table.logs.push_back({id, queue});
        files_.emplace_back();
    }
    return known->second;
}

void SliceBuilder::append(std::size_t log, std::uint64_t index, std::uint64_t term,
                          std::string_view entry) {
    if (index == 0 || index > INT64_MAX) {
        return;
    }
    auto& blocks = table.logs[log].blocks;
    auto& file = files_[log];
    // No block spans a flush, so a corrupt extent affects only its own entries.
    if (!file.buffer.empty() && blocks.back().last + 1 == index && blocks.back().term == term &&
        index - blocks.back().first < SliceBlock::max_entries) {
        blocks.back().last = index;
    } else {
        while (!blocks.empty() && blocks.back().first >= index) {
            blocks.pop_back();
        }
        if (!blocks.empty()) {
            blocks.back().last = std::min(blocks.back().last, index - 1);
        }
        blocks.push_back({index, index, term, file.size + file.buffer.size()});
    }
    const auto before = file.buffer.size();
    append_long_string(file.buffer, entry);
    buffered_ += file.buffer.size() - before;
    if (file.buffer.size() >= slice_extent_size ||
        (aligned_ && table.logs[log].is_quorum && index % aligned_entries == 0)) {
        flush(log);
    } else if (buffered_ >= max_slice_buffers) {
        flush();
    }
}

void SliceBuilder::flush(std::size_t log) {
    const auto bytes = std::exchange(files_[log].buffer, {});
    for (std::size_t at = 0; at < bytes.size(); at += 2 * slice_extent_size) {
        store_(log, std::string_view(bytes).substr(at, 2 * slice_extent_size));
    }
    files_[log].size += bytes.size();
    buffered_ -= bytes.size();
}

void SliceBuilder::flush() {
    for (std::size_t log = 0; log < files_.size(); ++log) {
        flush(log);
    }
}

}  // namespace hot_backup
