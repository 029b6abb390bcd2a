#include "sidecar/cli/writer_lock.hpp"

#include "sidecar/base/sleep.hpp"
#include "sidecar/repository/ring_rollback.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {

bool& works_for_schedule() {
    static bool is_scheduled = false;
    return is_scheduled;
}

std::unique_ptr<Lock> lock_for_writing(const Repository& repository, std::string_view command,
                                       std::chrono::seconds patience, Output& output,
                                       std::chrono::milliseconds longest_pause,
                                       const std::optional<LockShare>& share) {
    bool told = false;
    const auto holder = works_for_schedule() ? scheduled_command(command) : std::string(command);
    const auto wait = [&](std::chrono::milliseconds pause, const Error& locked) {
        if (!std::exchange(told, true)) {
            output.warning("waiting: " + std::string(locked.what()));
        }
        output.progress("waiting for the repository", 0, 0);
        sleep_interruptibly(std::min(pause, longest_pause));
    };
    auto lock = wait_for_lock(repository.file_system(), repository.directory(), holder, patience,
                              wait, {}, share);
    throw_if_ring_is_outdated(repository);
    return lock;
}

}  // namespace hot_backup
