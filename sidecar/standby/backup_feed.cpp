#include "sidecar/standby/backup_feed.hpp"

#include "sidecar/repository/pins.hpp"

#include <list>

namespace hot_backup {

SourceChoice BackupFeed::fetch_due(const StandbyState& state) {
    copy_.prepare(sources_.front());
    auto choice = backups_.choose(
        state, state.delay_ms == 0
                   ? std::nullopt
                   : std::optional(now() - std::chrono::milliseconds(state.delay_ms)));
    // Every backup is incomplete while the members copy it.
    constexpr std::chrono::minutes usual_copy_time{10};
    if (choice.incomplete && now() - choice.incomplete->instant < usual_copy_time) {
        choice.incomplete.reset();
    }
    if (choice.newest && is_after_applied(*choice.newest, state)) {
        fetch_pinned(choice.newest->id);
        due_ = choice.newest->id;
    } else if (!state.backup.empty() && !copy_.has(state.backup) &&
               sources_.front().has_backup(state.backup)) {
        fetch_pinned(state.backup);
    }
    return choice;
}

void BackupFeed::finish(const StandbyState& state) {
    std::set needed{state.backup, state.applying, due_};
    for (const auto& [queue, backup] : state.last_readable) {
        needed.insert(backup);
    }
    if (const auto newest =
            state.delay_ms == 0 ? std::nullopt : backups_.choose(state, {}).newest) {
        fetch_pinned(newest->id);
    }
    if (const auto newest = SourceBackups(copy_.repositories()).choose(state, {}).newest) {
        needed.insert(newest->id);
    }
    copy_.keep_only(needed);
}

void BackupFeed::fetch_pinned(const std::string& backup) {
    if (copy_.has(backup)) {
        return;
    }
    std::list<BackupPin> pins;
    for (const Repository& repository : sources_) {
        pins.emplace_back(repository, std::vector{backup}, "standby");
    }
    can_pin_ =
        std::ranges::none_of(pins, [](const BackupPin& pin) { return pin.failure().has_value(); });
    copy_.fetch(sources_, backup);
}

}  // namespace hot_backup
