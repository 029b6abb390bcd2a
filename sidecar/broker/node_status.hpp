// Node status: the plugin's status document, as the program reads it. docs/internals/protocol.md,
// "The status document".
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/file_system.hpp"
#include "sidecar/storage/node_limits.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// The plugin's settings that are in effect.
struct EffectiveSettings {
    std::map<std::string, std::string> values;  // by name without `hot_backup.`; only text values
    std::vector<std::string> problems;          // values that the plugin ignores, and why
    std::vector<Timestamp> next_backups;

    // Empty if it is not set, or `none`.
    std::string value(const std::string& name) const;
};

struct MemberSetup {
    std::string node;
    bool has_classic_queues = false;
    bool has_backups_elsewhere = false;  // a remote or shared repository, or copies
    bool schedule_needs_all_nodes = false;
};

struct SpoolStatus {
    std::string pattern;  // of the logged queues; for the undo log, of the excluded ones
    std::uint64_t bytes = 0;
    std::uint64_t max_bytes = 0;
    bool dropping = false;
    std::string problem = {};  // why nothing is captured
    // Whether it has lost messages that no backup has covered yet, and how many it has counted.
    bool has_gap = false;
    std::uint64_t dropped = 0;
};

struct DrillFact {
    std::string backup;  // empty: there was none
    Timestamp time;
    bool passed = false;
};

struct JobFailure {
    Timestamp time;
    std::string message;
    std::string hint;
    bool has_started = true;  // only drills report this
};

// hot_backup.min_free_space: one of the two.
struct MinFreeSpace {
    std::uint64_t bytes = 0;
    std::uint64_t percent = 0;

    std::uint64_t of(std::uint64_t total) const { return bytes + total / 100 * percent; }
};

// The last look at the node's own repository.
struct ListedRepository {
    std::string location;
    std::optional<std::string> facts;  // diagnostics/backup_facts.hpp; none: it was not listed
    Json error;                        // why not
    Space space;
};

// The part of the document that waits for neither the controller nor other members.
struct NodeStatus {
    EffectiveSettings settings;
    std::vector<std::string> running_jobs;  // their kinds: "backup", "verify", ...
    std::optional<Error> program_error;     // why the plugin's background process does not run
    ListedRepository repository;
    std::optional<SpoolStatus> spool;  // of the message log; none: it is off
    std::optional<SpoolStatus> undo_spool;
};

// With all that the verdict needs.
struct NodeEvidence : NodeStatus {
    std::optional<Error> controller_error;  // it is dead or silent
    Json copy;                              // rabbit_hot_backup_last_copy:evidence/0
    // None: it is not in a cluster. `has_backups_elsewhere` is not set.
    std::optional<MemberSetup> member;
    std::vector<std::string> facts_of_peers;  // as ListedRepository::facts
    MinFreeSpace min_free_space;
    std::optional<NodeLimits> limits;
    std::vector<std::string> features_off;          // each with its reason
    std::map<std::string, std::int64_t> retention;  // by rule; keep_within in milliseconds
    std::string recovery_warning;                   // setup/recovery_review.hpp
    bool has_new_key = false;                       // the same
    bool verifies = true;
    bool includes_transient = false;
    // By kind of job, "notify" or "node_restore". No success has followed them.
    std::map<std::string, JobFailure> failures;
    DrillFact drill;             // since the plugin started; retention may have deleted its backup
    bool has_backed_up = false;  // since then, more than once: the first copy has had its time
    std::map<std::string, std::int64_t> clock_steps;  // diagnostics/recovery_point.hpp
};

// These throw Error failed if the term has another form.
EffectiveSettings read_configuration(const erlang::Term& configuration);
NodeStatus read_status(const erlang::Term& document);
NodeEvidence read_evidence(const erlang::Term& document, const std::string& node);

}  // namespace hot_backup
