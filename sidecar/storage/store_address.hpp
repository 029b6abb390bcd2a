// Store addresses: SCHEME://BUCKET/PREFIX, and what tells one from a directory.
#pragma once

#include "sidecar/base/error.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

class StoreConfig;

enum class StoreKind { s3, azure, google };

struct StoreAddress {
    std::string bucket;
    std::string prefix;  // before all keys: empty, or with a slash at its end
};

// Nothing unless the location begins with the scheme of a supported store.
std::optional<StoreKind> store_kind(std::string_view location);

// Throws Error (usage) unless it is a valid address of that kind.
StoreAddress parse_store_address(std::string_view location, StoreKind kind);

// Whether the location looks remote, as sftp://host/path and remote:path do: its first component
// has a colon, and not that of a time of day.
bool has_scheme(std::string_view location);

// Throws Error (usage) for a location that looks remote and is neither the valid address of a store
// nor an existing directory. Otherwise backups that were meant to leave the machine would stay on
// it.
void refuse_unknown_scheme(std::string_view location);

// For a store that has neither object lock nor a view of the past. Throws Error (usage) when the
// environment asks for that view. A lock that it asks for is returned as one day, for the store to
// refuse when a backup is written: reading must stay possible.
std::chrono::days unsupported_lock(std::string_view location, const StoreConfig& base);
// What a store says to retain() when only S3's object lock is implemented.
Error no_object_lock(std::string_view scheme);

// For hints: how to get back what was deleted at the location, after a space. Empty except in S3.
std::string undelete_advice(std::string_view location);
// For hints: what to try before a repository that has disappeared is given up.
std::string missing_repository_advice(std::string_view location);

}  // namespace hot_backup
