// Classic discards: the records in which a tap reports what its queue has discarded, a few times a
// second. A backup stores each series of them as one removal.
// docs/internals/protocol.md, "Undo log".
#pragma once

#include "sidecar/undo/log/undo_spool.hpp"

namespace hot_backup {

struct TappedDiscard {
    std::string body;
    std::uint64_t run = 0;
    Timestamp closes = {};       // the end of its window
    LoggedRemoval removal = {};  // without its queue
    std::vector<KeyRange> keys = {};
};

// Error failed: the record is invalid.
TappedDiscard parse_tapped_discard(std::string_view body);

// Successive records of one run with the same episode, cause and dead-letter route.
struct DiscardSeries {
    std::vector<const TappedDiscard*> records;
    bool is_stored = false;

    // It has the ID of the last record.
    LoggedRemoval removal() const;
    // Ascending, by lane.
    std::map<std::size_t, std::vector<KeyRange>> keys() const;
};

// Takes the records of a run by their numbers. A series ends where a stored one did, so no record
// is stored twice. Omits empty records, and new ones that begin after `instant` but not after
// `now`: a later time means that the clock was set back.
std::vector<DiscardSeries> discard_series(const std::map<std::uint64_t, TappedDiscard>& records,
                                          const UndoCursor& cursor, Timestamp instant,
                                          Timestamp now);

}  // namespace hot_backup
