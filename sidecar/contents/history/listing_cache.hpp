// Listing cache: keeps each backup's queue listing on the local disk, so that `history` reads only
// new backups. docs/internals/format.md, "The history cache". Thread-safe.
#pragma once

#include "sidecar/contents/history/listing_reader.hpp"
#include "sidecar/repository/derived_cache.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"

namespace hot_backup {

class ListingCache {
public:
    // The repositories and the reader outlive it. `directory` is that of the object cache.
    ListingCache(const std::vector<Repository>& repositories, ListingReader& reader,
                 const Path& directory);

    // Throws like find_backup_set() and the reader.
    BackupListing read(const BackupOrigin& backup);

private:
    std::shared_ptr<const QueueCatalogue> find_catalogue(const std::string& id);

    const std::vector<Repository>& repositories_;
    ListingReader& reader_;
    DerivedCache entries_;
    Memo<QueueCatalogue> catalogues_{8};  // catalogues already stored on disk
};

}  // namespace hot_backup
