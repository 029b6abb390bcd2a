// Makes a node's directory again from a backup: `restore --target-dir`.
//
// All is written beside the target under a name that no broker uses, checked extent by extent while
// it is written, made durable, and only then given its name: a restore that was cut off leaves
// nothing that could be booted by mistake, and the next one removes it.
//
//     TARGET                   the data directory, where RABBITMQ_MNESIA_DIR leads
//     TARGET-feature_flags     where the version keeps it beside the data directory
//     TARGET-configuration/    rabbitmq.conf, advanced.config, ... as the node had them
//
// separate_disks.hpp covers the files that the node kept elsewhere.
#pragma once

#include "sidecar/definitions/stray_binding.hpp"
#include "sidecar/repository/repository.hpp"
#include "sidecar/restore/clean_start.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// In the data directory of a node that was restored from a part: the ID of the cluster's backup. By
// it a restore of another part knows the node for one that has not gone on without it.
// It is one of the data files (rabbitmq/data_files.hpp), like the next one.
inline constexpr std::string_view origin_file = "hot_backup_restored";
// In a restored data directory: the identity of its data. The plugin takes it over when it starts.
inline constexpr std::string_view restored_identity_file = "hot_backup_identity";
// Beside a data directory: where the plugin keeps that identity.
inline constexpr std::string_view identity_suffix = "-backup_identity";

struct Renaming {
    std::string node;                                         // the new name
    std::function<void(const Path& data_directory)> rewrite;  // puts it into the files
};

struct RestoreOptions {
    Path target = {};      // the data directory to make
    bool force = false;    // what is there already is moved aside, never deleted
    bool salvage = false;  // goes on where bytes are damaged; what they belong to is left out
    // "USER" or "USER:GROUP". None: as root the owner of what is replaced, or of the directory
    // around it; else the caller.
    std::optional<std::string> owner = {};
    bool durable = true;  // false: for a directory that is thrown away, nothing is synced
    std::optional<Renaming> renaming = {};
    bool single_directory = false;  // never write to the node's separate disks
    bool crash_recovery = false;    // leave the recovery of classic queues to RabbitMQ
    // Adds files to the data directory before it is published, and names each to `created`.
    using Created = std::function<void(const Path&)>;
    std::function<void(const Path& data_directory, const Created& created)> add_files = {};
};

// A file that is not, or not as a whole, in the restored directory (only with `salvage`).
struct LostFile {
    std::string path;  // within the backup
    std::string reason;
};

// What the node was configured to keep elsewhere than by default (RABBITMQ_QUORUM_DIR, ...), and
// has at the default place now.
struct MovedPart {
    std::string role;  // "quorum", "quorum_wal", "stream", "feature_flags"
    Path from;
    Path to;
};

struct RestoredNode {
    std::string node;
    std::string rabbitmq_version;
    Path data_directory;
    std::optional<Path> feature_flags;  // the file beside the data directory
    std::optional<Path> configuration;  // the directory beside it
    std::vector<Path> moved_aside;      // where `force` moved what was there
    Path original_data_directory;
    std::vector<MovedPart> moved_parts;
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
    bool owner_refused = false;  // the file system kept another owner than the intended one
    std::vector<LostFile> lost;
    std::vector<StrayBinding> left_out;  // of the metadata, as the node would not start with it
    std::vector<MovedPart> separate_parts = {};  // restored to their original paths
    std::vector<std::string> warnings = {};
    CleanStart clean_start = {};

    // The moved and the separate parts.
    std::vector<MovedPart> parts_with_settings() const;
};

struct RestoreCallbacks {
    std::function<void(std::uint64_t done, std::uint64_t total)> progress;  // in bytes
    // Called often; throws to end the restore.
    std::function<void()> interrupt;
};

// `backup_id` as Repository::resolve() gives it. Error usage: the target is not empty, or may not
// be made. Error failed: a running node uses it, there is no space or no permission, or the backup
// holds no files of the node. Error damaged: the bytes are not what was written; nothing is left at
// the target then. Memory: one extent for each of a few threads, and what prepare_clean_start()
// needs.
RestoredNode restore_node(const Repository& repository, const std::string& backup_id,
                          const RestoreOptions& options, const RestoreCallbacks& callbacks = {});

}  // namespace hot_backup
