#include "sidecar/repository/open.hpp"

#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/azure/azure_store.hpp"
#include "sidecar/storage/google/google_place.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "sidecar/storage/store_address.hpp"

#include <map>
#include <mutex>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds time_to_clean_up{10};

std::function<void()>& interrupt() {
    static std::function<void()> function;
    return function;
}

struct CacheChoice {
    std::optional<Path> directory;
    UploadCleanup cleanup = UploadCleanup::always;
};

CacheChoice& cache_choice() {
    static CacheChoice choice;
    return choice;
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

struct OpenedStore {
    std::unique_ptr<ObjectStore> store;
    std::chrono::days lock;
};

template <class Place>
OpenedStore open_at(Place place, std::unique_ptr<ObjectStore> (*open)(const Place&)) {
    place.while_waiting = wait_on;
    return {open(place), place.lock};
}

OpenedStore open_store(const std::string& address, const StoreConfig& config) {
    if (const auto missing = config.for_location(address).value("HOT_BACKUP_MISSING_SETTINGS")) {
        throw Error(ErrorCode::failed,
                    "the node lacks required settings for " + address + ": " + *missing,
                    "Run `rabbitmq-hot-backup setup`.");
    }
    switch (store_kind(address).value()) {
        case StoreKind::azure:
            return open_at(azure_place_from_environment(address, config), open_azure_store);
        case StoreKind::google:
            return open_at(google_place_from_environment(address, config), open_s3_store);
        case StoreKind::s3:
            break;
    }
    return open_at(s3_place_from_environment(address, config), open_s3_store);
}

}  // namespace

FileSystem& storage_of(const Path& place) {
    if (!is_in_store(place)) {
        refuse_unknown_scheme(place.native());
        return posix_file_system();
    }
    static std::mutex mutex;
    static std::map<Path, std::unique_ptr<ObjectFileSystem>> known;
    const Path root = absolute_directory(place);
    const std::lock_guard lock(mutex);
    auto& file_system = known[root];
    if (!file_system) {
        const auto limits = configured_cache_limits();
        auto [store, lock_days] = open_store(root.native(), program_store_config());
        file_system =
            std::make_unique<ObjectFileSystem>(std::move(store), root, StoreLockTimes{}, lock_days);
        if (const auto& [directory, cleanup] = cache_choice(); directory) {
            file_system->cache_in(*directory, cleanup, limits);
        }
    }
    return *file_system;
}

Repository open_repository(const Path& place) {
    return Repository::open(storage_of(place), place);
}

void enable_object_cache(bool is_routine) {
    cache_choice() = {configured_cache_directory(),
                      is_routine ? UploadCleanup::daily : UploadCleanup::always};
}

void interrupt_storage_by(std::function<void()> throw_if_interrupted) {
    interrupt() = std::move(throw_if_interrupted);
}

}  // namespace hot_backup
