// The ledger of one queue: which messages it must, may and must not contain after a recovery.
// Thread-safe.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <cstddef>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace gameday {

using hot_backup::Timestamp;

class Ledger {
public:
    // Call before publishing. Returns the number of the new message, which is its body.
    std::size_t sending(Timestamp time);
    // Call after its confirm arrived, or after the queue's length showed it.
    void accepted(std::size_t number, Timestamp time);
    std::size_t accepted_since(Timestamp time) const;

    // Of the messages sent so far, only those accepted before `time` must survive.
    void allow_loss_since(Timestamp time);
    // Of the messages sent so far, those sent after `time` must be gone.
    void roll_back(Timestamp time);

    // Returns the violations, given the whole contents of the queue. If reading has `consumed`
    // the messages, they must never return. Otherwise they must stay.
    std::vector<std::string> audit(const std::vector<std::size_t>& contents, bool consumed);

private:
    enum class Presence { optional, required, forbidden };
    struct Entry {
        Timestamp sent;
        std::optional<Timestamp> accepted = {};
        Presence presence = Presence::optional;
    };

    mutable std::mutex mutex_;
    std::vector<Entry> entries_;
};

}  // namespace gameday
