// Storage URLs: parses SCHEME://BUCKET/PREFIX and distinguishes it from a directory path.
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
    std::string prefix;  // prepended to all keys; empty or ends with a slash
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

// For storage without object lock or point-in-time views. Throws Error (usage) if the environment
// requests such a view. A requested lock is returned as one day, so that writing a backup fails
// while reading remains possible.
std::chrono::days unsupported_lock(std::string_view location, const StoreConfig& base);
// The error that retain() throws outside S3, the only storage with object lock implemented.
Error no_object_lock(std::string_view scheme);

// For hints: how to get back what was deleted at the location, after a space. Empty except in S3.
std::string undelete_advice(std::string_view location);
// For hints: what to try before a repository that has disappeared is given up.
std::string missing_repository_advice(std::string_view location);

}  // namespace hot_backup
