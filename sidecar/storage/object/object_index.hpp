// Object index: a short-lived cache of the object storage's listings.
//
// A repository makes many small queries, such as whether a backup or an annotation exists. One
// listing answers them for a thousand backups, and is valid for half a second. Callers that need
// fresh data invalidate it first: after acquiring a lock, and after missing an expected object.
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

    // What is in a directory, as of now: keys without their beginning. "" is the directory of all.
    struct Names {
        std::map<std::string, std::optional<StoredObject>> files;  // nothing: ask for it
        std::set<std::string> directories;
    };
    Names list(const std::string& directory);

    std::optional<StoredObject> find(const std::string& key);
    // Of one that is in no other.
    bool has_directory(const std::string& name);

    // What this process did itself.
    void note_written(const std::string& key);
    void note_removed(const std::string& key);
    void forget();

private:
    using Clock = std::chrono::steady_clock;
    struct Directory {
        Names names;
        std::optional<Clock::time_point> read;
        unsigned questions = 0;
        bool is_slow = false;  // its list is old when it has arrived
    };
    static bool is_fresh(const Directory& directory);
    void read(const std::string& name, Directory& directory);

    ObjectStore& store_;
    std::mutex mutex_;
    std::map<std::string, Directory> directories_;
};

}  // namespace hot_backup
