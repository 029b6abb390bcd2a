// Site: one repository on any kind of storage, in memory or on a real server, with access to its
// raw files for faults.
#pragma once

#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/repository.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/safety/faulty_store.hpp"
#include "tests/storage/memory_store.hpp"

#include <random>

namespace safety_test {

using hot_backup::Repository;

// `cached_objects`: object storage as the schedule uses it, with the cache and a held listing.
enum class Storage { disk, disk_without_holes, object_storage, cached_objects };

using StoreOpener = std::function<std::unique_ptr<hot_backup::ObjectStore>()>;

class Site {
public:
    // Without `server`, object storage is in memory.
    Site(Storage storage, bool encrypted, StoreOpener server = {});

    bool is_object_storage() const noexcept { return raw_ != nullptr; }
    FaultyStore::Falsify falsify;

    // As a new process would, without caches in memory; the result of the call before becomes
    // invalid. With `dies_at`, that call to the storage and all later ones fail.
    const Repository& open(unsigned dies_at = 0);
    // What follows a death: the power is cut, or the locks in the store expire.
    void recover(std::mt19937& random);
    // The clock of storage in memory, by which pins expire.
    hot_backup::Timestamp time() const;
    void pass(std::chrono::milliseconds duration);
    const hot_backup::KeySource& keys() const noexcept { return keys_; }
    hot_backup::Path cache() const { return key_directory_ / "cache"; }
    // Null on a disk and on a server.
    const std::shared_ptr<storage_test::Contents>& store() const noexcept { return store_; }

    // Raw files, by their names within the repository, such as "packs/ID.0001.pack".
    std::vector<std::string> names();
    std::string read(const std::string& name);
    void write(const std::string& name, std::string bytes);
    void remove(const std::string& name);
    void flip_bit(const std::string& name, std::size_t offset);
    // As `rsync --ignore-existing`, but for keys and locks: no file is replaced or deleted.
    void add_files_of(Site& source);

private:
    harness::TempDir key_directory_;
    hot_backup::KeySource keys_;
    const hot_backup::Path root_;
    const bool is_cached_;
    repository_test::MemoryFileSystem disk_;
    std::shared_ptr<storage_test::Contents> store_;
    StoreOpener open_store_;
    std::unique_ptr<hot_backup::ObjectStore> raw_;
    std::unique_ptr<hot_backup::FileSystem> process_;
    std::optional<hot_backup::HeldListing> listing_;
    std::optional<Repository> repository_;
};

}  // namespace safety_test
