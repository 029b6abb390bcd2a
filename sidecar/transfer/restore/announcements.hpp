// Announcements: decides which batches of a delivery need a sync of the journal.
//
// A message is sent only after stable storage says that it may have been. The broker waits during
// a sync, so one sync may announce several batches. That stays within the limits of what is in
// doubt after a crash: one batch's 1,000 messages, and the plugin's 16 MiB without a confirm.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>

namespace hot_backup {

class Announcements {
public:
    // The number of messages in the whole delivery. Without it, every batch needs a sync.
    void expect(std::uint64_t messages) { expected_ = messages; }

    void add_message(std::uint64_t bytes) {
        ++batch_.messages;
        batch_.bytes += bytes;
    }

    // Ends a batch before that position. Returns whether end() must be synced before it is sent.
    bool add_batch(std::uint64_t end) {
        auto batch = std::exchange(batch_, {});
        batch.end = end;
        unconfirmed_.push_back(batch);
        if (end <= end_ && batch.bytes <= room_) {
            room_ -= batch.bytes;
            return false;
        }
        room_ = most_bytes;
        for (const auto& sent : unconfirmed_) {
            room_ -= std::min(room_, sent.bytes);
        }
        // The following batches are probably like this one.
        const auto further = std::min(
            {most_batches - 1, room_ / std::max<std::uint64_t>(batch.bytes, 1),
             most_messages / std::clamp<std::uint64_t>(batch.messages, 1, most_messages) - 1});
        end_ = std::max(end, std::min(expected_, end + further * batch.messages));
        return true;
    }

    void confirm(std::uint64_t position) {
        while (!unconfirmed_.empty() && unconfirmed_.front().end <= position) {
            unconfirmed_.pop_front();
        }
    }

    // The position after the last announced message.
    std::uint64_t end() const { return end_; }

private:
    static constexpr std::uint64_t most_batches = 8;
    static constexpr std::uint64_t most_messages = 1000;
    static constexpr std::uint64_t most_bytes = std::uint64_t{16} << 20;

    struct Batch {
        std::uint64_t end = 0;
        std::uint64_t messages = 0;
        std::uint64_t bytes = 0;
    };

    std::uint64_t expected_ = 0;
    Batch batch_;
    std::deque<Batch> unconfirmed_;
    std::uint64_t end_ = 0;
    std::uint64_t room_ = 0;  // the bytes that may be sent before the next sync
};

}  // namespace hot_backup
