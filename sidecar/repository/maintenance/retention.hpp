// Retention policy: selects the backups that `prune` keeps, as a pure function of their metadata.
//
// Each node's backups are considered separately; those of a cluster count as the node
// "cluster/NAME". For each node, the rule "daily 7" keeps the newest backup of each of the last
// seven days that have one, and so on. A backup is kept if any rule keeps it. "Newest" is by
// position (backup_order.hpp); the day is that of the backup's instant, in the caller's
// calendar. The rule "within" keeps all backups newer than the given age.
//
// Backups that are not bootable are considered separately too: neither kind replaces the other.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/maintenance/retention_rules.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct RetentionBackup {
    std::string id;
    std::string node;                 // or "cluster/NAME"; unknown when it is not readable
    Timestamp instant;                // as well
    bool readable = true;             // its manifest
    bool is_protected = false;        // by its mark
    std::optional<bool> intact = {};  // what the last verification found; none: there was none
    // Its node has other data by now. "within" then counts back from the last such backup.
    bool superseded = false;
    bool bootable = true;
    std::size_t position = 0;  // in the order of the data; the ID breaks a tie
    bool drill_failed = false;
    bool lacks_messages = false;
    bool is_tagged = false;                      // with one of the rules' tags
    bool is_for_undo = false;                    // see undo_tag
    std::vector<std::string> absent_parts = {};  // sorted; see absent_parts.hpp
    bool needs_other_repository = false;         // for any part, even one that does not belong here
    std::optional<Timestamp> kept_until = {};    // of a manual backup
};

enum class RetentionReason {
    within,
    last,
    minutely,
    hourly,
    daily,
    weekly,
    monthly,
    yearly,
    tag,
    manual,
    undo,  // see undo_tag; or an event within the time needs it
    is_protected,
    newest_intact,      // the newest that is known to be intact
    newest_readable,    // none is known to be intact: the newest that may be
    last_complete,      // all newer ones may lack messages, or lack parts
    awaits_parts,       // recent, and newer than the last backup without absent parts
    unreadable,         // nobody knows what it is
    no_intact_is_kept,  // damaged, but nothing newer is kept that is known to be intact
    locked,             // no rule keeps it, but the store does: never of apply_retention()
    pinned,             // the same: it is being read
    other_node,         // the same: prune was restricted to another node
    other_identity,     // the same: to another identity
    other_timeline,     // the same: to another timeline
    departed_node,      // the same: departed_nodes.hpp
    after_departure,    // the same
    message_log,        // the same: log_window.hpp
    message_log_start,  // the same
};

// As it is written in JSON: "last", "protected", "newest_intact".
std::string_view name_of(RetentionReason reason);

// Why a backup is kept; nothing: it goes.
using RetentionReasons = std::vector<RetentionReason>;

// How far a calendar is ahead of UTC at a time.
using UtcOffset = std::function<std::chrono::seconds(Timestamp)>;

// The reasons for each of the backups, in the order in which they are given. A damaged backup
// counts for no rule but "within"; it goes only when a newer one known to be intact is kept. One
// that failed its drill is kept like any other, but takes no other backup's place. One with
// absent parts takes the place only of backups that lack those parts too.
std::vector<RetentionReasons> apply_retention(const std::vector<RetentionBackup>& backups,
                                              const RetentionRules& rules, const UtcOffset& offset,
                                              Timestamp now);

}  // namespace hot_backup
