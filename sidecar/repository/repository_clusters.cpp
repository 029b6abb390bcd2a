// Cluster backups in a repository: their manifests, their parts, and parts in doubt.
#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/repository.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

Error not_published(std::string_view cluster_id, const std::string& reason,
                    const std::string& hint) {
    return {ErrorCode::failed,
            "cluster backup " + std::string(cluster_id) + " was not published: " + reason, hint};
}

bool has_content(FileSystem& file_system, const Path& path, std::string_view text) {
    try {
        return read_current(file_system, path) == text;
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        return false;
    }
}

// Null if the repository has all parts that were written to it.
const ClusterPart* find_missing_part(const Repository& repository,
                                     const ClusterManifest& manifest) {
    const auto missing = std::ranges::find_if(manifest.parts, [&](const ClusterPart& part) {
        return part.repository == repository.id() && !repository.has_part(part);
    });
    return missing == manifest.parts.end() ? nullptr : &*missing;
}

// As confirm_publication(): while this machine was paused, another writer may have deleted the
// parts.
void confirm_cluster(const Repository& repository, const Lock& lock,
                     const ClusterManifest& manifest, const Path& path) {
    try {
        lock.throw_unless_held();
    } catch (const Error& error) {
        const auto is_deleted = [&](const ClusterPart& part) {
            return part.repository == repository.id() &&
                   !repository.file_system().probe(repository.manifest_path(part.backup));
        };
        if (error.code() == ErrorCode::locked && std::ranges::any_of(manifest.parts, is_deleted)) {
            repository.file_system().remove(path);
        }
        throw;
    }
}

}  // namespace

Path Repository::cluster_path(std::string_view cluster_id) const {
    return cluster_manifests() / std::string(cluster_id).append(cluster_suffix);
}

std::vector<std::string> Repository::clusters() const {
    // The directory is there from the first cluster backup on.
    if (!file_system_->status(cluster_manifests())) {
        return {};
    }
    auto ids = list_by_suffix(*file_system_, cluster_manifests(), cluster_suffix);
    std::erase_if(ids, [](const std::string& id) { return !is_backup_id(id); });
    return ids;
}

bool Repository::has_cluster(std::string_view cluster_id) const {
    return is_backup_id(cluster_id) && file_system_->status(cluster_path(cluster_id));
}

BackupSummary Repository::read_summary(std::string_view backup_id) const {
    if (has_cluster(backup_id)) {
        return read_cluster(backup_id).summary;
    }
    return read_manifest(backup_id).summary();
}

ClusterManifest Repository::read_cluster(std::string_view cluster_id) const {
    if (!has_cluster(cluster_id)) {
        throw no_such_backup(cluster_id);
    }
    return read_cluster_manifest(*file_system_, cluster_path(cluster_id), cluster_id);
}

bool Repository::has_part(const ClusterPart& part) const {
    if (!has_manifest(part.backup)) {
        return false;
    }
    const auto file = file_system_->open(manifest_path(part.backup), OpenMode::cached);
    if (part.manifest_bytes >= seal_size && file->status().size == part.manifest_bytes) {
        std::string seal(seal_size, '\0');
        seal.resize(file->read_at(part.manifest_bytes - seal_size, seal));
        if (parse_seal(seal) == part.manifest_digest) {
            return true;
        }
    }
    try {
        return read_manifest(part.backup).summary().relocated ==
               PublishedManifest{part.manifest_digest, part.manifest_bytes};
    } catch (const Error& error) {
        if (!is_damage(error)) {
            throw;
        }
        return false;
    }
}

std::optional<ManifestHead> Repository::read_manifest_head(std::string_view backup_id) const {
    try {
        const auto file = file_system_->open(manifest_path(backup_id), OpenMode::cached);
        std::string head(longest_manifest_head, '\0');
        head.resize(file->read_at(0, head));
        return parse_manifest_head(std::string_view(head).substr(0, head.find('\n')));
    } catch (const Error&) {
        return std::nullopt;  // it cannot be read, which is said by who reads all of it
    }
}

bool Repository::is_named_by_cluster(std::string_view backup_id,
                                     std::string_view cluster_id) const {
    try {
        const auto manifest = read_cluster(cluster_id);
        return std::any_of(manifest.parts.begin(), manifest.parts.end(),
                           [&](const ClusterPart& part) {
                               return part.repository == id_ && part.backup == backup_id;
                           });
    } catch (const Error&) {
        return false;
    }
}

std::optional<std::string> Repository::cluster_of(std::string_view backup_id) const {
    if (!is_backup_id(backup_id)) {
        return std::nullopt;
    }
    if (const auto head = read_manifest_head(backup_id)) {
        return head->cluster_backup.empty() ? std::nullopt : std::optional(head->cluster_backup);
    }
    if (!has_manifest(backup_id)) {
        return std::nullopt;
    }
    // A part whose manifest is damaged is still no backup of its own.
    for (const std::string& cluster_id : clusters()) {
        if (is_named_by_cluster(backup_id, cluster_id)) {
            return cluster_id;
        }
    }
    return std::nullopt;
}

std::string Repository::node_of(std::string_view backup_id) const {
    try {
        const auto head = read_manifest_head(backup_id);
        return head && !head->node.empty() ? head->node : read_manifest(backup_id).summary().node;
    } catch (const Error&) {
        return {};
    }
}

std::vector<std::string> Repository::parts_here(std::string_view cluster_id) const {
    if (has_manifest(cluster_id)) {
        return {};  // an ID is of a node's backup or of a cluster's
    }
    return parts_by_cluster()[std::string(cluster_id)];
}

std::vector<std::string> Repository::named_parts_here(std::string_view cluster_id) const {
    std::vector<std::string> ids;
    for (const ClusterPart& part : read_cluster(cluster_id).parts) {
        if (has_part(part)) {
            ids.push_back(part.backup);
        }
    }
    return ids;
}

PartsByCluster Repository::parts_by_cluster() const {
    const auto ids = list_manifests();
    std::vector<std::optional<std::string>> wholes(ids.size());
    for_each_index(ids.size(), file_system_->reads_at_once(),
                   [&](std::size_t index) { wholes[index] = cluster_of(ids[index]); });
    PartsByCluster parts;
    for (std::size_t index = 0; index < ids.size(); ++index) {
        if (wholes[index]) {
            parts[*wholes[index]].push_back(ids[index]);
        }
    }
    return parts;
}

void Repository::publish_cluster(const Lock& lock, std::string_view cluster_id,
                                 std::string_view text) const {
    const Path path = cluster_path(cluster_id);
    const auto manifest = parse_cluster_manifest(std::string(text), cluster_id, path);
    if (!is_backup_id(cluster_id)) {
        throw not_published(cluster_id, "invalid backup ID", bug_hint);
    }
    const bool in_store = is_in_store(directory_);
    // The other parts get the text only after the coordinator has published it.
    const bool is_first = lock.share() && lock.share()->rank == 0;
    if (in_store && !lock.group().empty() && !is_first && has_content(*file_system_, path, text)) {
        return;
    }
    const HeldListing listing(*file_system_);
    const auto publish = [&] {
        if (const auto* part = find_missing_part(*this, manifest)) {
            throw not_published(cluster_id,
                                "the part of " + part->node + ", " + part->backup +
                                    ", is missing from repository " + directory_.string() +
                                    " or has changed",
                                "Check whether another process deletes from this repository, "
                                "then retry the backup.");
        }
        write_cluster(lock, cluster_id, text);
    };
    is_first ? publish() : lock.exclusively(publish);
    if (in_store) {
        confirm_cluster(*this, lock, manifest, path);
    }
}

void Repository::write_cluster(const Lock& lock, std::string_view cluster_id,
                               std::string_view text) const {
    const Path path = cluster_path(cluster_id);
    if (has_cluster(cluster_id)) {
        if (read_whole(*file_system_, path) != text) {
            throw not_published(cluster_id, "a cluster backup with this ID already exists",
                                bug_hint);
        }
        return;
    }
    if (has_manifest(cluster_id)) {
        throw not_published(cluster_id, "a node backup with this ID already exists",
                            "Retry the backup: it will get a new ID.");
    }
    file_system_->make_directory(cluster_manifests());
    file_system_->inherit_owner(cluster_manifests());
    file_system_->sync_directory(directory_);
    const auto file = file_system_->new_file(path);
    file->append(text);
    retain_cluster(*this, *file);
    file->commit([&] { lock.throw_unless_held(); });
}

}  // namespace hot_backup
