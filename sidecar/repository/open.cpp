#include "sidecar/repository/open.hpp"

#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/azure/azure_store.hpp"
#include "sidecar/storage/google/google_place.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>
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
    std::shared_ptr<ObjectStore> store;
    std::chrono::days lock;
};

// By root. A store has the credentials and connections, and a file system the cached contents.
struct KnownStorage {
    std::mutex mutex;
    std::map<Path, OpenedStore> stores;
    std::map<Path, std::shared_ptr<ObjectFileSystem>> file_systems;
};

KnownStorage& known_storage() {
    static KnownStorage known;
    return known;
}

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

std::shared_ptr<ObjectFileSystem> object_storage_at(const Path& place) {
    auto& known = known_storage();
    const Path root = absolute_directory(place);
    const std::lock_guard lock(known.mutex);
    auto& file_system = known.file_systems[root];
    if (!file_system) {
        const auto limits = configured_cache_limits();
        if (!known.stores.contains(root)) {
            known.stores[root] = open_store(root.native(), program_store_config());
        }
        const auto& [store, lock_days] = known.stores.at(root);
        file_system = std::make_shared<ObjectFileSystem>(store, root, StoreLockTimes{}, lock_days);
        if (const auto& [directory, cleanup] = cache_choice(); directory) {
            file_system->cache_in(*directory, cleanup, limits);
        }
    }
    return file_system;
}

}  // namespace

FileSystem& storage_of(const Path& place) {
    if (!is_in_store(place)) {
        refuse_unknown_scheme(place.native());
        return posix_file_system();
    }
    return *object_storage_at(place);
}

bool has_abandoned_locks() {
    auto& known = known_storage();
    const std::lock_guard lock(known.mutex);
    return std::ranges::any_of(known.file_systems, [](const auto& entry) {
        return entry.second && entry.second->has_abandoned_claims();
    });
}

void close_object_storage(StoreConnections connections) {
    auto& known = known_storage();
    const std::lock_guard lock(known.mutex);
    std::erase_if(known.file_systems,
                  [](const auto& entry) { return entry.second.use_count() <= 1; });
    if (connections == StoreConnections::close) {
        known.stores.clear();
    }
    cache_choice() = {};
}

Repository open_repository(const Path& place) {
    return Repository::open(storage_of(place), place, keys_for(place));
}

std::shared_ptr<const Repository> open_lasting_repository(const Path& place) {
    struct Lasting {
        std::shared_ptr<ObjectFileSystem> storage;
        Repository repository;
    };
    auto storage = is_in_store(place) ? object_storage_at(place) : nullptr;
    const auto lasting = std::make_shared<Lasting>(std::move(storage), open_repository(place));
    return {lasting, &lasting->repository};
}

Repository open_former_repository(const Path& place) {
    try {
        return open_repository(place);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::failed || copy_key().key_file.empty()) {
            throw;
        }
    }
    return Repository::open(storage_of(place), place, {copy_key().key_file, {}, {}});
}

void enable_object_cache(bool is_routine) {
    cache_choice() = {configured_cache_directory(),
                      is_routine ? UploadCleanup::daily : UploadCleanup::always};
}

void interrupt_storage_by(std::function<void()> throw_if_interrupted) {
    interrupt() = std::move(throw_if_interrupted);
}

}  // namespace hot_backup
