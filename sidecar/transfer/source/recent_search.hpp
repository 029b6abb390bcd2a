// Recent search: `search` for the HTTP API, which is limited in time and hits.
//
// Backups can only be read oldest first, but the newest matter most. So it searches the end of the
// period, then ever longer ends, and returns the longest that it completed.
#pragma once

#include "sidecar/repository/pin_set.hpp"
#include "sidecar/transfer/source/message_search.hpp"

namespace hot_backup {

struct RecentMatches {
    SearchResult result = {};
    std::optional<Timestamp> since = {};  // where the search began; none: with the period
    std::vector<std::string> warnings = {};
    bool has_gaps = false;    // something was unreadable
    bool is_limited = false;  // by the time or the number of hits

    bool is_complete() const { return !is_limited && !has_gaps; }
};

// Pins the backups that it reads. Throws like search_messages(), and after a complete search like
// PeriodSelection::throw_if_unmatched().
RecentMatches search_recent_messages(const std::vector<Repository>& repositories,
                                     const Period& period, PeriodSelection& selection,
                                     const MessageChoice& choice, const SearchLimits& limits,
                                     PinSet& pins);

}  // namespace hot_backup
