// Assessment: applies the verdict to a whole repository, from the point of view of one node.
// `check` and `status` print it, and the plugin's status, health check and metrics build on it.
#pragma once

#include "sidecar/repository/maintenance/logged_period.hpp"
#include "sidecar/repository/maintenance/verdict.hpp"

namespace hot_backup {

struct JudgedBackup {
    BackupOrigin origin;
    BackupCondition condition;
};

// Backups of the node's name with another identity, or of its identity on another timeline.
struct OtherHistory {
    std::size_t backups = 0;
    BackupOrigin newest;
    bool concurrent = false;  // a timeline that got a backup after the node's own began
    std::string former_name;  // of the node on that timeline; empty: the same
};

struct Assessment {
    // IDs by name_of(BackupRelation), without `own`. "inherited" backups protect the node although
    // it does not manage them, and "concurrent_timeline" is split from "other_timeline".
    std::map<std::string_view, std::vector<std::string>> relations;
    std::vector<std::string> skipped;              // skipped_backups.hpp
    std::optional<JudgedBackup> last_good;         // the node's newest backup that is not bad
    std::optional<JudgedBackup> last_checked;      // the same among the checked ones
    std::optional<JudgedBackup> last_complete;     // the same among those without absent parts
    std::optional<JudgedBackup> recovery;          // the same among those that omit nothing
    std::optional<JudgedBackup> cluster_recovery;  // the same among cluster backups
    Timestamp last_cluster_instant;                // of its newest cluster backup
    std::vector<std::string> newer_bad;            // bad backups after `last_good`, newest first
    std::string failure;                           // what is wrong with the first of them
    std::vector<OtherHistory> other_identities;    // oldest first
    std::vector<OtherHistory> other_timelines;     // oldest first
    std::vector<Timestamp> restore_points;  // of its backups without known damage, oldest first
    std::size_t corrupt = 0;                // its other backups, and the unreadable ones
    std::optional<LoggedPeriod> message_log;
    std::optional<std::uint64_t>
        foreign_sequence;  // timeline.hpp; the node has to start a timeline
};

// Whether it has every member, every part, and all messages that it was to include.
bool omits_nothing(const BackupOrigin& origin);

// `origins` were read with the same `node`. Reads the annotations of the newest backups.
Assessment assess(const Repository& repository, const RepositoryOrigins& origins,
                  const NodeState& node, const BackupJudge& judge);

}  // namespace hot_backup
