#include "tests/gameday/ledger.hpp"

#include <algorithm>

namespace gameday {

std::size_t Ledger::sending(Timestamp time) {
    const std::lock_guard lock(mutex_);
    entries_.push_back({.sent = time});
    return entries_.size() - 1;
}

void Ledger::accepted(std::size_t number, Timestamp time) {
    const std::lock_guard lock(mutex_);
    entries_.at(number).accepted = time;
    entries_.at(number).presence = Presence::required;
}

std::size_t Ledger::accepted_since(Timestamp time) const {
    const std::lock_guard lock(mutex_);
    return static_cast<std::size_t>(std::ranges::count_if(
        entries_, [&](const Entry& entry) { return entry.accepted >= time; }));
}

void Ledger::allow_loss_since(Timestamp time) {
    const std::lock_guard lock(mutex_);
    for (Entry& entry : entries_) {
        if (entry.presence == Presence::required && entry.accepted >= time) {
            entry.presence = Presence::optional;
        }
    }
}

void Ledger::roll_back(Timestamp time) {
    const std::lock_guard lock(mutex_);
    for (Entry& entry : entries_) {
        if (entry.sent > time) {
            entry.presence = Presence::forbidden;
        }
    }
}

std::vector<std::string> Ledger::audit(const std::vector<std::size_t>& contents, bool consumed) {
    const std::lock_guard lock(mutex_);
    std::vector<std::size_t> copies(entries_.size());
    for (const auto number : contents) {
        ++copies.at(number);
    }
    std::vector<std::string> violations;
    for (std::size_t number = 0; number < entries_.size(); ++number) {
        Entry& entry = entries_[number];
        const auto report = [&](const std::string& what) {
            violations.push_back(what + " " + std::to_string(number));
        };
        if (copies[number] == 0) {
            if (entry.presence == Presence::required) {
                report("lost");
            }
            continue;
        }
        if (entry.presence == Presence::forbidden) {
            report("returned");
        } else if (copies[number] > 1) {
            report("duplicated");
        }
        entry.presence = consumed ? Presence::forbidden : Presence::required;
    }
    return violations;
}

}  // namespace gameday
