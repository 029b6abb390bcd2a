// A repository: a directory of backups. docs/internals/format.md.
//
// What may run at the same time, in any number of processes:
//
//            | read   | verify | create | delete
//     read   | yes    | yes    | yes    | yes (1)
//     verify |        | yes    | yes    | yes (1)
//     create |        |        | no (2) | no (2)
//     delete |        |        |        | no (2)
//     mark   | yes    | yes    | yes    | yes (3)
//
// (1) Reading the very backup that is being deleted ends in Error not_found.
// (2) The second one gets Error locked: both need the Lock. Parts of one cluster backup are created
//     at the same time: they share it.
// (3) A backup that was protected first stays; one that was deleted first cannot be protected.
//
// A backup of a cluster has an ID as one of a node has. Its manifest names parts, each with a
// manifest of its own, here or in other repositories; a part is not listed as a backup. A part
// whose cluster manifest is not here is in doubt: who made it was cut off before it knew whether
// the parts of all nodes became a backup. It stays until somebody who knows settles it.
//
// A Repository holds no open file and no state that can grow old; several threads may use one.
#pragma once

#include "sidecar/base/random_uuid.hpp"
#include "sidecar/repository/encryption/master_keys.hpp"
#include "sidecar/repository/format/cluster_manifest.hpp"
#include "sidecar/repository/format/manifest.hpp"
#include "sidecar/repository/format/pack.hpp"
#include "sidecar/repository/lock.hpp"

#include <functional>

namespace hot_backup {

// Where keys come from: sidecar/repository/encryption/key_source.hpp.
// The cipher of an encrypted repository.
inline constexpr std::string_view encryption_name = "AES-256-GCM";

struct KeySource;
KeySource& keys_at_hand();

// What a new repository says about itself.
struct RepositoryBirth {
    std::string id = random_uuid();
    Timestamp created = now();
};

// The format that is written. All earlier ones are read: docs/internals/format.md, "Versions".
inline constexpr unsigned repository_version = 5;

// The content of its repository.json.
std::string repository_description(const RepositoryBirth& birth, bool encrypted = false,
                                   const std::string& master_id = {});

// The IDs of parts, oldest first, by the ID of their cluster backup.
using PartsByCluster = std::map<std::string, std::vector<std::string>>;

class Repository {
public:
    // Error not_found: nothing there, or an empty directory. Error failed: something else is there,
    // a newer version wrote it, or we may not read it. Error damaged: its repository.json is not
    // what was written. Each has its own message and hint. Where it is encrypted, errors as of
    // open_ring(), too. Where it is not and a key is given: Error failed, unless `keys` allow that.
    static Repository open(FileSystem& file_system, const Path& directory,
                           const KeySource& keys = keys_at_hand());
    // As open(); where nothing is, or an empty directory (or what an interrupted creation left),
    // makes a repository. The parent directory must exist. With a key that is given it becomes an
    // encrypted one; and one that is there and is not encrypted is refused: Error failed.
    static Repository open_or_create(FileSystem& file_system, const Path& directory,
                                     const RepositoryBirth& birth = {},
                                     const KeySource& keys = keys_at_hand());
    // Writes a new repository.json where backups exist without one, and returns whether it did.
    // Throws unless the newest manifest can be read, with a key if it is encrypted.
    static bool recreate_description(FileSystem& file_system, const Path& directory,
                                     const std::function<RepositoryBirth()>& birth,
                                     const KeySource& keys = keys_at_hand());
    // The refusal of open_or_create(), for a caller that writes into an opened repository.
    void refuse_if_plain(const KeySource& keys) const;
    // The files that `file_system` shows in `directory`, unchecked and without decryption. The ID
    // and the keys are those of `original`, or empty.
    static Repository view(FileSystem& file_system, const Path& directory,
                           const Repository* original = nullptr);

    // Error damaged: `manifests` or `packs` is missing. open() leaves that to the first listing of
    // object storage.
    void throw_if_incomplete() const;

    // Its UUID: the same wherever its directory is moved to.
    const std::string& id() const noexcept { return id_; }
    // Absolute.
    const Path& directory() const noexcept { return directory_; }
    // What is in an encrypted repository is encrypted and decrypted on its way through this.
    FileSystem& file_system() const noexcept { return *file_system_; }
    // Null: it is not encrypted.
    const std::shared_ptr<const MasterKeys>& master_keys() const noexcept { return master_keys_; }

    Path manifests() const { return directory_ / "manifests"; }
    Path cluster_manifests() const { return directory_ / "clusters"; }
    Path packs() const { return directory_ / "packs"; }
    Path annotations() const { return directory_ / "marks"; }
    Path keys() const { return directory_ / "keys"; }
    Path manifest_path(std::string_view backup_id) const;
    Path cluster_path(std::string_view cluster_id) const;
    Path pack_path(std::string_view pack_name) const;

    // The IDs of all backups, of nodes and of clusters, oldest first. They are listed whether or
    // not they can be read.
    std::vector<std::string> list() const;
    // The ID that the operator means: an ID, the beginning of exactly one, or `latest`; of a part
    // its whole ID. Error not_found: there is none; Error usage: there are several.
    std::string resolve(std::string_view text) const;
    // Whether the backup, of a node or of a cluster, or the part is there, readable or not.
    bool has_backup(std::string_view backup_id) const;
    // The same without backups of clusters.
    bool has_manifest(std::string_view backup_id) const;
    // The Error not_found for a backup that is not there.
    Error no_such_backup(std::string_view text) const;
    // The same for one that went away while it was "verified", "read".
    Error deleted_error(std::string_view backup_id, std::string_view activity) const;
    // Of a backup of a node, or of a part. The seal is checked. Errors as of ManifestReader;
    // not_found names the backup, usage says that it is a cluster's.
    ManifestReader read_manifest(std::string_view backup_id) const;
    // The summary of a node backup, a cluster backup or a part. Errors as of reading its manifest.
    BackupSummary read_summary(std::string_view backup_id) const;
    // One file of a backup. Error not_found when the backup does not have it.
    FileEntry find_file(std::string_view backup_id, std::string_view path) const;
    PackReader open_pack(std::string_view pack_name,
                         PackReader::From from = PackReader::From::cache) const;

    // The IDs of all manifests of nodes, oldest first: of their backups, and of parts.
    std::vector<std::string> list_manifests() const;
    // The IDs of all cluster backups that have a manifest here, oldest first.
    std::vector<std::string> clusters() const;
    bool has_cluster(std::string_view cluster_id) const;
    // Errors as of read_cluster_manifest(); not_found names the backup.
    ClusterManifest read_cluster(std::string_view cluster_id) const;
    // The IDs of those parts of a cluster backup that have a manifest here, in doubt or not, oldest
    // first.
    std::vector<std::string> parts_here(std::string_view cluster_id) const;
    // The same of all cluster backups, at the price of one: both look into every manifest.
    PartsByCluster parts_by_cluster() const;
    // Whether just this part is here: its manifest, or the one that it was relocated from, has
    // the named length and digest.
    bool has_part(const ClusterPart& part) const;
    // The IDs of the parts that a cluster backup names and has_part() finds. Unlike parts_here(),
    // it reads no other backup's manifest. Errors as of read_cluster().
    std::vector<std::string> named_parts_here(std::string_view cluster_id) const;
    // The ID of the cluster backup that the manifest is of a part of. Nothing when it is of a
    // backup of its own, or there is none.
    std::optional<std::string> cluster_of(std::string_view backup_id) const;
    // The node that the manifest is of; empty when it cannot be read.
    std::string node_of(std::string_view backup_id) const;
    // Makes the parts that `text` (of to_text()) names a backup. Nothing is done when it is there
    // already with the same bytes. Error failed: a part that should be here is not as named, the ID
    // is taken, or other bytes are there; damaged: it is no manifest of this cluster backup.
    void publish_cluster(const Lock& lock, std::string_view cluster_id,
                         std::string_view text) const;

    // Migrates an earlier format to repository_version, and returns whether it did. A writer calls
    // it before it adds a backup. Only repository.json changes, because each format allows all that
    // the earlier ones do. Costs no request if the format was current when it was opened.
    bool upgrade(const Lock& lock) const;
    // As it is now.
    unsigned version() const;
    // The master key of the last rotation (newest_master_id()), as repository.json has it now;
    // empty if none is recorded. It is kept outside keys/, so that an older ring is noticed.
    std::string recorded_master_id() const;
    void record_master_id(const Lock& lock, const std::string& id) const;

private:
    Repository(FileSystem& file_system, Path directory, std::string id)
        : file_system_(&file_system), directory_(std::move(directory)), id_(std::move(id)) {}

    // The newest backup. Error not_found: there is none.
    std::string latest() const;
    // publish_cluster() after all is checked but what is there already.
    void write_cluster(const Lock& lock, std::string_view cluster_id, std::string_view text) const;
    std::optional<ManifestHead> read_manifest_head(std::string_view backup_id) const;
    // Whether the manifest of this cluster backup says that it is a part.
    bool is_named_by_cluster(std::string_view backup_id, std::string_view cluster_id) const;

    void unlock(const KeySource& keys);

    FileSystem* file_system_;
    Path directory_;
    std::string id_;
    unsigned version_ = 0;  // when it was opened
    std::shared_ptr<const MasterKeys> master_keys_;
    std::shared_ptr<FileSystem> encryption_;  // file_system_ is this one, where it is encrypted
};

}  // namespace hot_backup
