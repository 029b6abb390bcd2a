// Cache control: decides when object storage may answer from its cached listing and cached files.
// Everything here accepts any FileSystem; a disk has no such caches.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <set>

namespace hot_backup {

class ObjectFileSystem;

// While it exists, object storage answers status() and list() from one listing of the whole
// repository, and from what this process has changed since. Taking the lock of a writer renews that
// listing; probe() and refresh_listing() see the changes of other processes.
class HeldListing {
public:
    explicit HeldListing(FileSystem& file_system);
    HeldListing(const HeldListing&) = delete;
    HeldListing& operator=(const HeldListing&) = delete;
    ~HeldListing();

private:
    ObjectFileSystem* objects_;
};

// A HeldListing that costs no request: it assumes that only these directories exist, and that they
// are empty. It is for a writer that only adds new files, and probes whatever it relies on.
class AssumedListing {
public:
    AssumedListing(FileSystem& file_system, std::set<std::string> directories);
    AssumedListing(const AssumedListing&) = delete;
    AssumedListing& operator=(const AssumedListing&) = delete;
    ~AssumedListing();

private:
    HeldListing held_;
    ObjectFileSystem* objects_;
};

// Makes all earlier changes in the directory visible. The repository's root stands for all of its
// directories, and ends the assumption of an AssumedListing.
void refresh_listing(FileSystem& file_system, const Path& directory);

// From now on this process reads the file from the storage. Returns whether that is a change.
bool bypass_cache(FileSystem& file_system, const Path& path);

// As read_whole(), but an ObjectFileSystem answers with one request and from no cache.
std::string read_current(FileSystem& file_system, const Path& path);

}  // namespace hot_backup
