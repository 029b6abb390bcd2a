// Round: the steps of one scheduled backup on one node.
//
// In a cluster, the elected node runs back_up(). The others run follow(), which verifies, copies
// and prunes their parts, unless they share its repository.
//
// Retention must not run before the new backup has passed verification on every node, if that is
// enabled. When the disk is full, the newest verified backup takes its place.
#pragma once

#include "sidecar/controller/copier.hpp"

#include <set>
#include <span>

namespace hot_backup::controller {

struct WaitingVerification {
    std::string backup;
    Actor actor;
};

// What a round leaves to the later ones.
struct RoundMemory {
    // Of a frequent schedule: the backups that the next round verifies before its own.
    std::set<std::string> backlog;
    // The controller verifies these one after the other, whenever no other check runs.
    std::deque<WaitingVerification> verifications;
    // The last coordinator, and whether it has its parts in this node's repository.
    std::string coordinator;
    bool is_shared = false;
    Instant upkeep_at;
    // A user has started the next round, on this node or another.
    bool is_demanded = false;

    void add_to_backlog(const std::string& backup);
};

// The last round before the plugin stops waits for nothing that it can omit.
enum class RoundPace { ordinary, last };

class Round {
public:
    Round(const Node& node, Copier& copier, RoundMemory& memory, Settings settings,
          RoundPace pace = RoundPace::ordinary);

    // These request the copy, but do not wait for it. Only one of them may be called.
    Task<RoundResult> back_up();
    Task<RoundResult> follow(std::string backup, std::string coordinator);
    // Only the retention, for a full disk. Returns whether it has deleted anything.
    Task<bool> make_room();

    // After back_up(): the members that have the other parts.
    const std::vector<std::string>& other_members() const { return backup_.other_members; }

private:
    struct HookNote {
        std::string text;
        WallTime time;
    };

    Task<bool> run_hook(const char* when, const std::string& path,
                        std::vector<std::string> variables);
    Task<> run_after_hook();
    Task<> write_hook_note();
    Task<std::string> find_manifest();
    Task<bool> create_backup();
    Task<bool> attempt_backup();
    Task<bool> make_room_on_all();
    Task<> verify_and_copy();
    Task<bool> verify();
    void postpone_verification(std::span<const std::string> backups);
    bool may_delete() const;
    Retention copy_retention() const;
    Task<> keep_up(Instant began);
    Task<> prune(Duration patience);
    Task<bool> await_other_parts(Duration patience);
    void fail(Step step, StepError error);
    RoundResult report() const;

    const Node& node_;
    Copier& copier_;
    RoundMemory& memory_;
    const Settings settings_;
    const RoundPace pace_;
    const bool is_upkeep_due_;

    NewBackup backup_;
    std::optional<HookNote> note_;
    bool is_verified_ = true;  // or verification is disabled
    std::size_t deleted_ = 0;
    Failures failures_;
};

}  // namespace hot_backup::controller
