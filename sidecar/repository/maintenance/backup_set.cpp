#include "sidecar/repository/maintenance/backup_set.hpp"

#include "sidecar/repository/stored_snapshot.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

BackupSet of_node(const Repository& repository, const std::string& id) {
    BackupSet whole;
    auto summary = repository.read_manifest(id).summary();
    whole.id = id;
    whole.name = summary.node;
    whole.instant = summary.instant;
    whole.rabbitmq_version = summary.rabbitmq_version;
    whole.nodes.push_back({&repository, id, std::move(summary)});
    return whole;
}

// A repository that fails does not hide the part's copy in another one.
void add_part_to_set(BackupSet& whole, const std::vector<Repository>& repositories,
                     const ClusterPart& part) {
    const auto what = "the part of " + part.node + " in cluster backup " + whole.id;
    Error reason(
        ErrorCode::not_found, what + " is not in this repository",
        "It was created in " + part.path + " on host " + part.host +
            ". Mount or copy that repository here, and specify it with --with. If that "
            "node is running, run the command as root on any member instead. If the "
            "repository is lost, specify the off-site copy with --repository. In a copy that "
            "several nodes fill, an earlier backup may be complete: see `list --parts`. Restore it "
            "with --missing.");
    for (const auto& repository : repositories) {
        bool expected = repository.id() == part.repository;
        try {
            if (repository.has_part(part)) {
                expected = true;
                auto summary = repository.read_manifest(part.backup).summary();
                whole.nodes.push_back({&repository, part.backup, std::move(summary)});
                return;
            }
            if (expected) {
                reason = {ErrorCode::damaged,
                          what + (repository.has_manifest(part.backup)
                                      ? " does not match the cluster manifest"
                                      : " is missing from the repository where it was created"),
                          "Run `verify` to list the corruption. Another backup may be intact."};
            }
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            if (expected) {
                reason = {error.code() == ErrorCode::damaged ? error.code() : ErrorCode::failed,
                          what + " cannot be read: " + error.what(), error.hint()};
            }
        }
    }
    whole.unavailable.push_back({part.node, std::move(reason)});
}

bool has_metadata_copy(const BackedUpNode& node) try {
    node.repository->find_file(node.backup, snapshot_path);
    return true;
} catch (const Error& error) {
    if (error.code() == ErrorCode::interrupted) {
        throw;
    }
    return false;
}

// Its `metadata` is past the end if no available part has it.
BackupSet set_of_available_parts(const std::vector<Repository>& repositories, const std::string& id,
                                 const ClusterManifest& manifest) {
    BackupSet whole;
    whole.id = id;
    whole.of_cluster = true;
    whole.name = manifest.summary.cluster;
    whole.instant = manifest.summary.instant;
    whole.rabbitmq_version = manifest.summary.rabbitmq_version;
    whole.missing = manifest.missing;
    whole.affected = manifest.affected;
    for (const auto& part : manifest.parts) {
        add_part_to_set(whole, repositories, part);
    }
    auto holder = std::ranges::find_if(
        whole.nodes, [](const BackedUpNode& node) { return has_metadata(node.summary); });
    if (holder == whole.nodes.end()) {
        holder = std::ranges::find_if(whole.nodes, has_metadata_copy);
    }
    whole.metadata = static_cast<std::size_t>(holder - whole.nodes.begin());
    return whole;
}

}  // namespace

BackupSet find_backup_set(const std::vector<Repository>& repositories, const std::string& id,
                          WantedParts wanted) {
    const auto& repository = repositories.front();
    if (!repository.has_cluster(id)) {
        return of_node(repository, id);
    }
    const auto manifest = repository.read_cluster(id);
    auto whole = set_of_available_parts(repositories, id, manifest);
    for (const auto& [node, reason] : whole.unavailable) {
        if (wanted == WantedParts::all ||
            (whole.metadata == whole.nodes.size() && node == manifest.summary.metadata_node)) {
            throw Error(reason);
        }
    }
    return whole;
}

std::optional<std::string> find_metadata_part(const Repository& repository,
                                              const std::string& cluster_id) {
    const std::vector<Repository> repositories{repository};
    const auto whole =
        set_of_available_parts(repositories, cluster_id, repository.read_cluster(cluster_id));
    return whole.metadata < whole.nodes.size() ? std::optional(whole.with_metadata().backup)
                                               : std::nullopt;
}

}  // namespace hot_backup
