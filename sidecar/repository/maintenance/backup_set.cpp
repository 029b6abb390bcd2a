#include "sidecar/repository/maintenance/backup_set.hpp"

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

void throw_unless_here(const std::string& id, const PlacedPart& placed) {
    const auto& part = placed.part;
    const auto what = "the part of " + part.node + " in cluster backup " + id;
    switch (placed.state) {
        case PartState::here:
            if (!placed.repository->has_part(part)) {
                throw Error(ErrorCode::damaged, what + " does not match the cluster manifest",
                            "Run `verify` to list the corruption. Another backup may be intact.");
            }
            return;
        case PartState::missing:
            throw Error(ErrorCode::damaged,
                        what + " is missing from the repository where it was created",
                        "Use another backup: this one is incomplete.");
        case PartState::elsewhere:
            throw Error(ErrorCode::not_found, what + " is not in this repository",
                        "It was created in " + part.path + " on host " + part.host +
                            ". Mount or copy that repository here, and specify it with --with.");
    }
}

}  // namespace

BackupSet find_backup_set(const std::vector<Repository>& repositories, const std::string& id,
                          WantedParts wanted) {
    const auto& repository = repositories.front();
    if (!repository.has_cluster(id)) {
        return of_node(repository, id);
    }
    auto manifest = repository.read_cluster(id);
    BackupSet whole;
    whole.id = id;
    whole.of_cluster = true;
    whole.name = manifest.summary.cluster;
    whole.instant = manifest.summary.instant;
    whole.rabbitmq_version = manifest.summary.rabbitmq_version;
    whole.missing = std::move(manifest.missing);
    whole.affected = std::move(manifest.affected);
    for (const auto& placed : place_parts(repositories, id, manifest)) {
        if (wanted == WantedParts::available && placed.state != PartState::here &&
            !placed.part.metadata) {
            continue;
        }
        throw_unless_here(id, placed);
        if (placed.part.metadata) {
            whole.metadata = whole.nodes.size();
        }
        whole.nodes.push_back({placed.repository, placed.part.backup,
                               placed.repository->read_manifest(placed.part.backup).summary()});
    }
    return whole;
}

}  // namespace hot_backup
