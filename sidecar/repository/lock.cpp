#include "sidecar/repository/lock.hpp"

#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/lock_file.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/object/object_file.hpp"

#include <algorithm>
#include <random>
#include <thread>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds longest_step{10};
// Where each look is a request.
constexpr std::chrono::seconds longest_step_in_store{60};
constexpr std::chrono::milliseconds next_look{10};
constexpr std::chrono::milliseconds next_look_in_store{250};
constexpr std::string_view schedule_prefix = "scheduled ";
constexpr std::chrono::hours patience_with_schedule{1};
constexpr std::chrono::milliseconds longest_pause_for_schedule{2000};

bool is_held_by_schedule(const Error& error) {
    const auto* held = dynamic_cast<const HeldByOther*>(&error);
    return held != nullptr && held->holder && held->holder->command.starts_with(schedule_prefix);
}

// Whole seconds could meet every round of a frequent schedule at the same step.
std::chrono::milliseconds irregular_pause(std::chrono::milliseconds longest) {
    std::random_device random;
    return std::chrono::milliseconds(
        std::uniform_int_distribution(longest.count() / 4, longest.count())(random));
}

}  // namespace

LockShare standing_share(std::string_view name) {
    return {standing_token(name)};
}

Lock::Lock(FileSystem& file_system, const Path& directory, std::string_view command,
           const ProcessIdentity& self, std::string_view group,
           const std::optional<LockShare>& share)
    : file_system_(file_system),
      directory_(directory),
      self_{self, std::string(command), to_text(now()), std::string(group), {}} {
    if (is_in_store(directory_)) {
        self_.share = share;
    }
    if (group.empty()) {
        file_ = std::make_unique<LockFile>(file_system_, lock_path(), directory_, self_);
        refuse_strangers();
        return;
    }
    if (self_.share) {
        take_share();
        return;
    }
    const auto moment = take_moment();
    refuse_strangers();
    file_system_.make_directory(leases());
    file_system_.inherit_owner(leases());
    file_ = std::make_unique<LockFile>(file_system_, leases() / random_uuid(), directory_, self_);
}

Lock::~Lock() = default;

const Path& Lock::path() const noexcept {
    return file_->path();
}

void Lock::throw_unless_held() const {
    if (file_->is_held()) {
        return;
    }
    if (is_in_store(directory_)) {
        throw Error(ErrorCode::locked,
                    "repository " + directory_.string() +
                        " is no longer locked by this process: the object storage was unreachable "
                        "or this process was suspended for minutes, or someone removed " +
                        path().string(),
                    "Check the network, then try again.");
    }
    throw Error(
        ErrorCode::locked,
        "repository " + directory_.string() +
            " is no longer locked by this process: its lock was removed or has expired",
        "Do not remove " + path().string() +
            " while a backup or deletion runs. Make sure that no other writer is running, then try "
            "again.");
}

void Lock::throw_unless_still_held() const {
    if (is_standing()) {
        file_->claim()->review();
    }
    throw_unless_held();
}

bool Lock::is_standing() const {
    return share() && group().empty();
}

bool Lock::is_wanted() const {
    return is_standing() && file_->claim()->is_wanted();
}

void Lock::exclusively(const std::function<void()>& step) const {
    if (group().empty()) {
        step();
        return;
    }
    const auto moment = take_moment();
    throw_unless_held();
    step();
}

void Lock::take_share() {
    file_ = take_when_free(lock_path(), self_);
    if (!file_system_.status(leases())) {
        return;
    }
    refresh_listing(file_system_, leases());
    if (!file_system_.list(leases()).empty()) {
        // A stale lease looks live while another part examines it.
        exclusively([&] { refuse_strangers(); });
    }
    // A holder may have finished after the listing that showed the directory.
    refresh_listing(file_system_, directory_);
}

std::unique_ptr<LockFile> Lock::take_moment() const {
    LockHolder self = self_;
    self.moment = true;
    self.share.reset();
    return take_when_free(share() ? directory_ / "step" : lock_path(), self);
}

std::unique_ptr<LockFile> Lock::take_when_free(const Path& path, const LockHolder& self) const {
    const bool in_store = is_in_store(directory_);
    const auto deadline =
        std::chrono::steady_clock::now() + (in_store ? longest_step_in_store : longest_step);
    bool was_for_long = false;
    for (int tries = 0;; ++tries) {
        try {
            return std::make_unique<LockFile>(file_system_, path, directory_, self);
        } catch (const Error& error) {
            // One that has just taken it may not have said so yet.
            const auto* held = dynamic_cast<const HeldByOther*>(&error);
            const bool for_long = held != nullptr && held->holder && !held->holder->moment;
            // A claim that is seen once may be of a process that only tries, too.
            if (error.code() != ErrorCode::locked || (for_long && (was_for_long || !in_store)) ||
                std::chrono::steady_clock::now() >= deadline) {
                throw;
            }
            was_for_long = for_long;
        }
        std::this_thread::sleep_for(in_store ? next_look_in_store * std::min(tries + 1, 4)
                                             : next_look);
    }
}

std::vector<Lock::Lease> Lock::read_leases() const {
    std::vector<Lease> found;
    const bool is_part_in_store = has_lease() && is_in_store(directory_);
    // The directory is there from the first part on.
    if (!is_part_in_store && !file_system_.status(leases())) {
        return found;
    }
    refresh_listing(file_system_, leases());
    for (const std::string& name : file_system_.list(leases())) {
        const Path path = leases() / name;
        if (file_ && path == file_->path()) {
            continue;
        }
        // It takes many requests to tell whether a holder lives. If one of this group does not,
        // the backup fails, and the next writer cleans up.
        auto holder = is_part_in_store ? read_holder(file_system_, path) : std::nullopt;
        if (!holder || holder->group != group()) {
            holder = find_holder(file_system_, path, directory_, self_.process);
        }
        if (holder) {
            found.push_back({path, std::move(*holder)});
        }
    }
    if (group().empty()) {
        // A holder may have finished after the listing that showed the directory.
        refresh_listing(file_system_, directory_);
    }
    return found;
}

void Lock::refuse_strangers() const {
    for (const auto& [path, holder] : read_leases()) {
        if (!has_lease() || holder.group != group()) {
            throw HeldByOther(locked_error(directory_, path, holder, self_.process), holder);
        }
    }
}

std::vector<std::string> Lock::holders() const {
    const auto folder = share() ? directory_ / "lock.claims" : leases();
    refresh_listing(file_system_, folder);
    auto names = file_system_.list(folder);
    std::erase_if(
        names, [&](const std::string& name) { return share() && !name.contains(share()->token); });
    return names;
}

std::string Lock::begin_of_others() const {
    return has_lease() && read_leases().empty() ? std::string() : group();
}

std::string Lock::last_chosen_by_others() const {
    std::string last;
    if (!group().empty()) {
        for (const Lease& lease : read_leases()) {
            last = std::max(last, lease.holder.backup);
        }
    }
    return last;
}

void Lock::choose(std::string_view backup_id) const {
    if (!group().empty()) {
        LockHolder self = self_;
        self.backup = backup_id;
        file_->write(self);
    }
}

std::set<Path> list_locks(FileSystem& file_system, const Path& directory) {
    std::set<Path> locks;
    if (file_system.probe(directory / "lock")) {
        locks.insert(directory / "lock");
    }
    for (const Path& folder : {directory / "writers", directory / "lock.claims"}) {
        if (is_in_store(directory) || file_system.status(folder)) {
            for (const std::string& name : file_system.list(folder)) {
                if (!is_standing_claim(name)) {
                    locks.insert(folder / name);
                }
            }
        }
    }
    return locks;
}

std::string scheduled_command(std::string_view command) {
    return std::string(schedule_prefix).append(command);
}

std::unique_ptr<Lock> wait_for_lock(FileSystem& file_system, const Path& directory,
                                    std::string_view command, std::chrono::milliseconds patience,
                                    const LockWait& wait, std::string_view group,
                                    const std::optional<LockShare>& share) {
    constexpr std::chrono::milliseconds longest_pause = std::chrono::seconds(30);
    std::chrono::milliseconds pause = std::chrono::seconds(1);
    const auto began = std::chrono::steady_clock::now();
    for (;;) {
        try {
            return std::make_unique<Lock>(file_system, directory, command, this_process(), group,
                                          share);
        } catch (const Error& error) {
            const bool awaits_schedule = patience.count() == 0 && is_held_by_schedule(error);
            const auto deadline = began + (awaits_schedule ? patience_with_schedule : patience);
            const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
                deadline - std::chrono::steady_clock::now());
            if (error.code() != ErrorCode::locked || left.count() <= 0) {
                throw;
            }
            wait(awaits_schedule ? irregular_pause(std::min(pause, longest_pause_for_schedule))
                                 : std::min(pause, left),
                 error);
            pause = std::min(2 * pause, longest_pause);
        }
    }
}

}  // namespace hot_backup
