// Queue difference: how a classic or quorum queue of the standby becomes that of a backup, by
// removing messages near its head and appending others. Pure functions.
//
// The standby has a queue's messages in the order of their keys (QueueContents::key), which is that
// of their arrival. The order in which the primary would have redelivered them does not count.
#pragma once

#include "sidecar/contents/key_comparison.hpp"
#include "sidecar/transfer/messages/fingerprint.hpp"
#include "sidecar/transfer/target/held_messages.hpp"

#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace hot_backup {

// Finds a backup's messages, in the order of their keys, among those that the standby has.
class ContentMatcher {
public:
    // `live` is in the order of delivery.
    explicit ContentMatcher(std::deque<Fingerprint> live);

    enum class Match {
        present,
        to_append,
        out_of_order,  // present, but belongs after a missing message
    };
    // Only messages of the same `priority` have an order.
    Match find(const Fingerprint& wanted, unsigned priority);

    const std::deque<Fingerprint>& live() const noexcept { return live_; }
    // For each message of live(): true unless find() has matched it.
    const std::vector<bool>& surplus() const noexcept { return surplus_; }

private:
    struct Lane {
        std::uint64_t next = 0;  // the position after the last match
        bool has_missing = false;
    };
    std::optional<std::uint64_t> search(const Fingerprint& wanted, std::uint64_t from);

    std::deque<Fingerprint> live_;
    std::vector<bool> surplus_;
    std::map<unsigned, Lane> lanes_;
    // Positions, sorted by content, then without or with the time of arrival. Made on demand.
    std::vector<std::uint32_t> by_content_;
    std::vector<std::uint32_t> by_arrival_;
};

// Decides which of the messages that come from the head of a queue are acknowledged.
class HeadRemoval {
public:
    // `by_priority`: the queue delivers in order only within each priority.
    explicit HeadRemoval(bool by_priority) : by_priority_(by_priority) {}

    // Call it for each of the queue's messages in order, up to the last one to remove.
    void expect(unsigned priority, std::uint64_t received, bool remove);

    enum class Verdict { remove, keep, unexpected };
    // Call it for each taken message, in delivery order.
    Verdict judge(const TakenMessage& message);
    std::uint64_t left_to_remove() const noexcept { return left_to_remove_; }
    std::uint64_t left_to_take() const noexcept { return left_to_take_; }

private:
    struct Expected {
        std::uint64_t received = 0;
        bool remove = false;
    };

    bool by_priority_;
    std::map<unsigned, std::deque<Expected>> lanes_;
    std::uint64_t left_to_remove_ = 0;
    std::uint64_t left_to_take_ = 0;
};

}  // namespace hot_backup
