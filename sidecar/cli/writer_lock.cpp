#include "sidecar/cli/writer_lock.hpp"

#include "sidecar/base/sleep.hpp"
#include "sidecar/repository/ring_rollback.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
std::unique_ptr<Lock> lock_for_writing(const Repository& repository, std::string_view command,
                                       std::chrono::seconds patience, Output& output,
                                       std::chrono::milliseconds longest_pause) {
    bool told = false;
    auto lock = wait_for_lock(repository.file_system(), repository.directory(), command, patience,
                              [&](std::chrono::milliseconds pause, const Error& locked) {
                                  if (!std::exchange(told, true)) {
                                      output.warning("waiting: " + std::string(locked.what()));
                                  }
                                  output.progress("waiting for the repository", 0, 0);
                                  sleep_interruptibly(std::min(pause, longest_pause));
                              });
    throw_if_ring_is_outdated(repository);
    return lock;
}

}  // namespace hot_backup
