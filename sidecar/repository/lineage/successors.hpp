// Successors: which broker has taken the place of which. A successor has an identity of its own, so
// the repository records that. docs/internals/format.md, "Successors".
#pragma once

#include "sidecar/repository/lineage/lineage.hpp"

#include <set>
#include <string>
#include <vector>

namespace hot_backup {

struct BrokerSuccession {
    std::string predecessor;  // an identity
    std::string predecessor_timeline;
    std::string predecessor_node;  // one of its nodes
    std::string backup;            // the one that was restored
    Timestamp instant;             // of that backup
    std::uint64_t through = 0;     // the predecessor's highest sequence number at `time`
    std::string successor;         // an identity
    std::string successor_timeline;
    Timestamp time;  // when the restore ended
    bool is_complete = false;
    bool keeps_retention = false;  // the successor applies its predecessor's rules here
    std::string destination = {};  // of the successor's backups; empty: this repository

    bool operator==(const BrokerSuccession&) const = default;
};

// One line of JSON. Parsing throws BadField.
std::string to_text(const BrokerSuccession& succession);
BrokerSuccession parse_succession(std::string_view line);

// Oldest first. Throws if one cannot be read, because it may name a successor.
std::vector<BrokerSuccession> read_successions(const Repository& repository);
// Replaces the record of the same predecessor and successor.
void record_succession(const Repository& repository, const BrokerSuccession& succession);

// The brokers of a repository, and how they follow each other. It refers to its arguments.
class BrokerHistory {
public:
    BrokerHistory(const std::vector<BackupOrigin>& origins,
                  const std::vector<BrokerSuccession>& successions);

    // Direct or not. A backup that names an identity as superseded counts like a record.
    std::set<std::string> successors_of(const std::string& identity) const;
    std::set<std::string> predecessors_of(const std::string& identity) const;
    // False for a successor's backup from before the end of its restore.
    bool counts(const BackupOrigin& backup) const;
    // The newest backup that counts. Null if there is none.
    const BackupOrigin* newest_of(const std::string& identity) const;
    // The newest backup of all successors, if that is newer than the identity's own.
    const BackupOrigin* newer_successor(const std::string& identity) const;
    // The newest backups of the brokers that may be successors without a record, as after a plain
    // restore: they have queues and no predecessor, and began after this one's last backup.
    std::vector<const BackupOrigin*> later_brokers(const std::string& identity) const;
    // Whether the first backup of `later` follows the last one of `earlier`.
    bool began_after(const std::string& later, const std::string& earlier) const;
    // The last record of a successor of this identity that keeps its backups elsewhere.
    const BrokerSuccession* departure_of(const std::string& identity) const;

private:
    const std::vector<BackupOrigin>& origins_;
    const std::vector<BrokerSuccession>& successions_;
    std::set<std::pair<std::string, std::string>> links_;  // predecessor and successor
};

}  // namespace hot_backup
