// Discard records: joins the records that the undo logs have of one queue's discards. Each member
// of a quorum queue divides the same messages in its own way, and may store them a backup later.
#pragma once

#include "sidecar/undo/events/logged_messages.hpp"

namespace hot_backup {

struct DiscardRecord {
    LoggedRemoval removal;
    std::vector<RemovalFilePlace> files = {};
    std::vector<KeyRange> keys = {};
};

// Whether the two may have a message in common. Equal keys then mean the same message.
bool may_overlap(const LoggedRemoval& one, const LoggedRemoval& other);

// Adds the count and the end of a later discard.
void extend_discard(LoggedRemoval& removal, const LoggedRemoval& later);

// Takes the records of one episode. Returns them in the order of time, joined as far as their keys
// are comparable, with each message once, and without those that `earlier` has.
std::vector<DiscardRecord> join_discard_records(std::vector<DiscardRecord> records,
                                                const std::vector<DiscardRecord>& earlier);

}  // namespace hot_backup
