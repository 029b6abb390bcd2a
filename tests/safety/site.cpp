#include "tests/safety/site.hpp"

#include "sidecar/storage/object/object_file_system.hpp"
#include "tests/repository/faulty_file_system.hpp"

#include <cerrno>

namespace safety_test {

using namespace hot_backup;

Site::Site(Storage storage, bool encrypted, StoreOpener server)
    : root_(storage >= Storage::object_storage ? "s3://bucket/r" : "/r"),
      is_cached_(storage == Storage::cached_objects) {
    if (encrypted) {
        // The same for all sites: a mirror gets the key ring of its source.
        static const Secret secret = Secret::random();
        make_key_file(keys_.key_file = key_directory_ / "key", secret);
    }
    if (storage >= Storage::object_storage) {
        open_store_ = std::move(server);
        if (!open_store_) {
            store_ = std::make_shared<storage_test::Contents>();
            open_store_ = [this] {
                return std::make_unique<storage_test::MemoryStore>(store_, nullptr, 1 << 20);
            };
        }
        raw_ = open_store_();
        ObjectFileSystem objects(open_store_(), root_);
        Repository::open_or_create(objects, root_, {}, keys_);
        return;
    }
    if (storage == Storage::disk_without_holes) {
        disk_.refuse_holes();
    }
    Repository::open_or_create(disk_, root_, {}, keys_);
}

const Repository& Site::open(unsigned dies_at) {
    repository_.reset();
    listing_.reset();
    if (raw_) {
        const auto fault = dies_at == 0 ? storage_test::MemoryStore::Before()
                                        : storage_test::die_at(dies_at, std::make_shared<bool>());
        auto objects = std::make_unique<ObjectFileSystem>(
            std::make_unique<FaultyStore>(open_store_(), fault, falsify), root_);
        if (is_cached_) {
            objects->cache_in(cache(), UploadCleanup::daily, {.free_bytes = 0});
            listing_.emplace(*objects);
        }
        process_ = std::move(objects);
    } else {
        process_ = std::make_unique<repository_test::FaultyFileSystem>(
            disk_, repository_test::Fault{.at = dies_at, .error = EIO, .lasting = true});
    }
    return repository_.emplace(Repository::open(*process_, root_, keys_));
}

void Site::recover(std::mt19937& random) {
    repository_.reset();
    listing_.reset();
    process_.reset();
    if (store_) {
        store_->pass(std::chrono::minutes(11));
    } else if (raw_) {
        // A server's clock cannot be moved.
        auto claims = names();
        std::erase_if(claims, [](const std::string& name) {
            return name.find(".claims/") == std::string::npos;
        });
        raw_->remove(claims);
    } else {
        disk_.cut_power(random);
    }
}

Timestamp Site::time() const {
    return Timestamp(store_ ? store_->clock : disk_.clock);
}

void Site::pass(std::chrono::milliseconds duration) {
    disk_.clock += duration;
    if (store_) {
        store_->pass(duration);
    }
}

std::vector<std::string> Site::names() {
    std::vector<std::string> names;
    if (raw_) {
        for (const auto& object : raw_->list("").objects) {
            names.push_back(object.key);
        }
        std::erase_if(names, [](const std::string& key) { return key.ends_with('/'); });
        return names;
    }
    for (const Path& path : disk_.files()) {
        names.push_back(path.lexically_relative(root_));
    }
    return names;
}

std::string Site::read(const std::string& name) {
    if (!raw_) {
        return disk_.content(root_ / name);
    }
    std::string bytes(raw_->find(name).value().size, '\0');
    raw_->read(name, 0, bytes);
    return bytes;
}

void Site::write(const std::string& name, std::string bytes) {
    if (raw_) {
        raw_->put(name, bytes);
        return;
    }
    disk_.make_directory((root_ / name).parent_path());
    disk_.sync_directory(root_);
    disk_.put(root_ / name, std::move(bytes));
}

void Site::remove(const std::string& name) {
    if (raw_) {
        raw_->remove({name});
        return;
    }
    disk_.remove(root_ / name);
    disk_.sync_directory((root_ / name).parent_path());
}

void Site::flip_bit(const std::string& name, std::size_t offset) {
    std::string bytes = read(name);
    bytes.at(offset) ^= 1;
    write(name, std::move(bytes));
}

void Site::add_files_of(Site& source) {
    const auto own = names();
    for (const std::string& name : source.names()) {
        if (!name.starts_with("lock") && name.find(".claims/") == std::string::npos &&
            (name.starts_with("keys/") || std::ranges::count(own, name) == 0)) {
            write(name, source.read(name));
        }
    }
}

}  // namespace safety_test
