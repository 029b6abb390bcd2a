#include "sidecar/storage/object/cache_control.hpp"

#include "sidecar/storage/object/object_file_system.hpp"

namespace hot_backup {

HeldListing::HeldListing(FileSystem& file_system) : objects_(object_storage_of(file_system)) {
    if (objects_ != nullptr) {
        objects_->index_.hold();
    }
}

HeldListing::~HeldListing() {
    if (objects_ != nullptr) {
        objects_->index_.release();
    }
}

AssumedListing::AssumedListing(FileSystem& file_system, std::set<std::string> directories)
    : held_(file_system), objects_(object_storage_of(file_system)) {
    if (objects_ != nullptr) {
        objects_->index_.assume(std::move(directories));
    }
}

AssumedListing::~AssumedListing() {
    if (objects_ != nullptr) {
        objects_->index_.assume({});
    }
}

void refresh_listing(FileSystem& file_system, const Path& directory) {
    if (auto* objects = object_storage_of(file_system)) {
        const auto key = objects->key_below_root(directory).value_or("");
        ObjectIndex& index = objects->index_;
        ask_store(directory, "list", [&] { key.empty() ? index.assume({}) : index.refresh(key); });
    }
}

bool bypass_cache(FileSystem& file_system, const Path& path) {
    auto* objects = object_storage_of(file_system);
    if (objects == nullptr || !objects->cache_) {
        return false;
    }
    const auto key = objects->key_of(path);
    objects->cache_->remove(key);
    const std::lock_guard lock(objects->bypassed_mutex_);
    return objects->bypassed_.insert(key).second;
}

std::string read_current(FileSystem& file_system, const Path& path) {
    // A layer above the back end may have to decrypt the content.
    if (auto* objects = object_storage_of(file_system); objects == &file_system) {
        std::string bytes(BlockCache::block_size, '\0');
        bytes.resize(ask_store(
            path, "open", [&] { return objects->store_->read(objects->key_of(path), 0, bytes); }));
        if (bytes.size() < BlockCache::block_size) {
            return bytes;
        }
    }
    return read_whole(file_system, path);
}

}  // namespace hot_backup
