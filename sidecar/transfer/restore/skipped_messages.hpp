// Skipped messages: those that a restore leaves out of a queue, because the queue has or had them.
//
// They are decided once and journaled, so that the other messages keep their positions in every
// attempt, whatever consumers take meanwhile.
#pragma once

#include "sidecar/transfer/messages/message_choice.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace hot_backup {

struct SkippedMessages {
    std::string selection = {};             // as in DeliveryRecord
    std::vector<NumberRange> numbers = {};  // among the chosen messages, in the order of delivery
    // How many of them an earlier restore has delivered, and the queue no longer has.
    std::uint64_t restored_earlier = 0;
    bool has_restored = false;  // some were delivered by a run whose receipt may be unfinished

    // Numbers are added in ascending order.
    void add(std::uint64_t number) {
        if (!numbers.empty() && numbers.back().last + 1 == number) {
            numbers.back().last = number;
        } else {
            numbers.push_back({number, number});
        }
    }
};

}  // namespace hot_backup
