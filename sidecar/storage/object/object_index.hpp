// Object index: a cache of the object storage's listings, in memory.
//
// A repository makes many small queries, such as whether a backup or an annotation exists. One
// listing answers them for a thousand backups. It is valid for half a second, or longer if it was
// slow to get. While the index is held, one listing of the whole repository answers all queries and
// does not expire. Callers that need fresh data invalidate it first: after acquiring a lock, and
// after missing an expected object.
#pragma once

#include "sidecar/storage/object_store.hpp"

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

class ObjectIndex {
public:
    explicit ObjectIndex(ObjectStore& store) : store_(store) {}

    // The entries of a directory, as keys without its prefix. "" is the root directory.
    struct Names {
        std::map<std::string, std::optional<StoredObject>> files;  // no value: not fetched yet
        std::set<std::string> directories;
    };
    // Returns a fresh listing, unless the index is held.
    Names list(const std::string& directory);

    std::optional<StoredObject> find(const std::string& key);
    // Asks the store itself, and corrects the index.
    std::optional<StoredObject> probe(const std::string& key);
    // Whether a top-level directory exists.
    bool has_directory(const std::string& name);
    // Like has_directory(), but returns false if the answer would need a request.
    bool knows_directory(const std::string& name);

    // Calls of hold() and release() may be nested.
    void hold();
    void release();
    bool is_held();
    // While held, the index then assumes that the store has these directories and nothing in them,
    // instead of listing it. Empty: it lists again.
    void assume(std::set<std::string> directories);
    // Replaces a held listing of the directory.
    void refresh(const std::string& directory);

    // Record this process's own changes in the index.
    void note_written(const std::string& key);
    void note_removed(const std::string& key);
    void forget();

private:
    using Clock = std::chrono::steady_clock;
    struct Directory {
        Names names;
        Clock::time_point valid_until = Clock::time_point::min();
        unsigned questions = 0;
    };
    bool is_valid(const Directory& directory) const;
    // Lists the directory, or all directories while the index is held.
    void read(const std::string& name);
    void read_directory(const std::string& name);
    void read_all();
    void clear();

    ObjectStore& store_;
    std::mutex mutex_;
    std::map<std::string, Directory> directories_;
    std::set<std::string> assumed_;
    unsigned holds_ = 0;
    bool has_all_ = false;  // a directory that is not in `directories_` is empty
};

}  // namespace hot_backup
