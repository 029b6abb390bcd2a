// Derived cache: values computed from a repository's backups, kept on the local disk across runs.
// docs/internals/format.md, "The history cache".
//
// A key must name everything that its value depends on, so an entry is added but never updated.
// The keys and values of an encrypted repository are unreadable without its newest master key.
// Ownership, limits and concurrency are those of ObjectCache: any problem is a miss.
#pragma once

#include "sidecar/repository/repository.hpp"
#include "sidecar/storage/object/object_cache.hpp"

namespace hot_backup {

class DerivedCache {
public:
    DerivedCache(const Repository& repository, const Path& directory,
                 const ObjectCacheLimits& limits);

    std::optional<std::string> find(const std::string& key) const;
    void put(const std::string& key, std::string_view value);

private:
    struct Secrets {
        Secret names;
        Secret values;
    };

    std::string name_of(const std::string& key) const;

    ObjectCache entries_;
    std::optional<Secrets> secrets_;
};

}  // namespace hot_backup
