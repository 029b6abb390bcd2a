#include "sidecar/repository/open.hpp"

#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "sidecar/storage/s3/s3_store.hpp"

#include <map>
#include <mutex>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds time_to_clean_up{10};

std::function<void()>& interrupt() {
    static std::function<void()> function;
    return function;
}

void wait_on() {
    static std::mutex mutex;
    static std::optional<std::chrono::steady_clock::time_point> interrupted;
    try {
        if (interrupt()) {
            interrupt()();
        }
    } catch (const Error&) {
        const std::lock_guard lock(mutex);
        const auto now = std::chrono::steady_clock::now();
        interrupted = interrupted.value_or(now);
        if (now - *interrupted > time_to_clean_up) {
            throw;
        }
    }
}

}  // namespace

FileSystem& storage_of(const Path& place) {
    if (!is_in_store(place)) {
        return posix_file_system();
    }
    static std::mutex mutex;
    static std::map<Path, std::unique_ptr<ObjectFileSystem>> known;
    const Path root = absolute_directory(place);
    const std::lock_guard lock(mutex);
    auto& file_system = known[root];
    if (!file_system) {
        auto there = s3_place_from_environment(root.string());
        there.while_waiting = wait_on;
        file_system = std::make_unique<ObjectFileSystem>(open_s3_store(there), root,
                                                         StoreLockTimes{}, there.lock);
    }
    return *file_system;
}

Repository open_repository(const Path& place) {
    return Repository::open(storage_of(place), place);
}

void interrupt_storage_by(std::function<void()> throw_if_interrupted) {
    interrupt() = std::move(throw_if_interrupted);
}

}  // namespace hot_backup
