// Slice reader: the entries of one log in a slice. Sequential reads need no memory for each entry.
#pragma once

#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"
#include "sidecar/rabbitmq/queue/merged_log.hpp"

#include <exception>

namespace hot_backup {

class SliceReader final : public MemberLog {
public:
    // The directory and the table outlive it.
    SliceReader(DataDirectory& data, const SliceTable& table, std::size_t number);

    const SlicedLog& log() const noexcept { return log_; }

    std::pair<std::uint64_t, std::uint64_t> last() const override;
    std::uint64_t stale_until() const override { return stale_until_; }
    bool has(std::uint64_t index) const override;
    bool is_contiguous_at(std::uint64_t index) const override {
        return has(index - 1) || (log_.continues && index == index_after(0));
    }
    std::uint64_t index_after(std::uint64_t index) const override;
    std::uint64_t term_of(std::uint64_t index) const override { return block_from(index)->term; }
    std::string_view read(std::uint64_t index) const override;

private:
    const SliceBlock* block_from(std::uint64_t index) const;
    std::string_view read_bytes(std::uint64_t offset, std::uint64_t size) const;

    DataDirectory& data_;
    const SlicedLog& log_;
    DataFile file_;
    std::uint64_t stale_until_ = 0;

    // Cached state of the most recently read block.
    mutable const SliceBlock* block_ = nullptr;
    mutable std::vector<std::uint64_t> offsets_;
    mutable std::exception_ptr damage_;
};

// An entry of a run.
struct TappedMessage {
    Timestamp time;
    Timestamp empty_at;     // when the queue was empty before it; 0: it was not
    std::string_view term;  // {Sender, Message, NextSequences}; version 1.1.0 wrote the first two
};
// Error failed: the entry is too short.
TappedMessage parse_tapped_message(std::string_view entry);

}  // namespace hot_backup
