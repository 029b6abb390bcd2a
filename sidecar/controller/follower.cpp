#include "sidecar/controller/follower.hpp"

namespace hot_backup::controller {
namespace {

// As long as a drill may take.
constexpr std::chrono::hours verification_patience{24};

}  // namespace

Task<> await_own_copy(Copier& copier, const std::string& node, RoundResult& result) {
    if (result.failures.empty()) {
        if (const auto copied = co_await copier.result(); !copied) {
            result.failures.push_back({node, Step::copy, copied.error()});
        }
    }
}

Follower::Follower(const Node& node, Copier& copier, Notifier& notifier, RoundMemory& memory)
    : node_(node),
      copier_(copier),
      notifier_(notifier),
      memory_(memory),
      results_(node.loop),
      tasks_(node.loop) {
    tasks_.spawn(follow_rounds());
    tasks_.spawn(verify_waiting_backups());
}

void Follower::add(const FinishedBackup& backup) {
    if (!backup.is_scheduled) {
        results_.open(backup.id);
        tasks_.spawn(copy_requested_backup(backup));
    } else if (!backup.coordinator.empty()) {
        results_.open(backup.id);
        waiting_.push_back(backup);
    }
}

Task<std::optional<RoundResult>> Follower::await_result(std::string backup) {
    return results_.await_result(std::move(backup));
}

// Only the newest part that waits has a round. Its copy takes the others along.
Task<> Follower::follow_rounds() {
    for (;;) {
        co_await node_.loop.until([this] { return !waiting_.empty(); });
        is_following_ = true;
        const auto settings = co_await node_.plugin.settings();
        const auto newest = waiting_.back();
        std::vector<std::string> backups;
        for (const auto& part : std::exchange(waiting_, {})) {
            backups.push_back(part.id);
            if (settings.is_frequent && part.id != newest.id) {
                memory_.add_to_backlog(part.id);
            }
        }
        Round round(node_, copier_, memory_, settings);
        auto steps = co_await round.follow(newest.id, newest.coordinator);
        tasks_.spawn(conclude(std::move(backups), std::move(steps), settings.node));
        is_following_ = false;
    }
}

Task<> Follower::conclude(std::vector<std::string> backups, RoundResult result, std::string node) {
    const bool steps_have_passed = result.failures.empty();
    co_await await_own_copy(copier_, node, result);
    co_await node_.plugin.conclude_round(steps_have_passed);
    notifier_.part_ended();
    for (const auto& backup : backups) {
        results_.close(backup, result);
    }
}

// It is copied at once, and deletes nothing. The copy checks all that it reads, so it need not wait
// for the verification.
Task<> Follower::copy_requested_backup(FinishedBackup backup) {
    const auto settings = co_await node_.plugin.settings();
    // RabbitMQ may be unable to read what the command line has written.
    if (settings.verifies && !backup.actor.user.empty()) {
        memory_.verifications.push_back({backup.id, backup.actor});
    }
    RoundResult result{backup.id};
    bool is_copied_here = !settings.destination.empty();
    if (is_copied_here) {
        is_copied_here = !co_await is_copied_by_coordinator(backup);
    }
    if (is_copied_here && backup.has_scheduled_scope) {
        copier_.request(backup.id, Retention::skip);
        co_await await_own_copy(copier_, settings.node, result);
    } else if (is_copied_here) {
        if (const auto copied = co_await copier_.copy_aside(backup.id); !copied) {
            result.failures.push_back({settings.node, Step::copy, copied.error()});
        }
    }
    results_.close(backup.id, std::move(result));
}

Task<bool> Follower::is_copied_by_coordinator(const FinishedBackup& backup) {
    if (backup.coordinator.empty()) {
        co_return false;
    }
    if (!co_await node_.backups.has_part(backup.id, backup.coordinator)) {
        co_return false;
    }
    co_return co_await node_.members.makes_copies(backup.coordinator);
}

// Each is a job of its user, which reports its own failure.
Task<> Follower::verify_waiting_backups() {
    auto& waiting = memory_.verifications;
    for (;;) {
        co_await node_.loop.until([&] { return !waiting.empty(); });
        const auto next = std::move(waiting.front());
        waiting.pop_front();
        (void)co_await node_.plugin.verify(next.backup, verification_patience, next.actor);
    }
}

}  // namespace hot_backup::controller
