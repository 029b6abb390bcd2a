#include "sidecar/repository/lineage/backup_origin.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/stored_parameter.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

BackupOrigin common_origin(const std::string& backup_id, const BackupSummary& summary) {
    BackupOrigin origin;
    origin.id = backup_id;
    origin.instant = summary.instant;
    origin.identity = summary.identity.id;
    origin.supersedes = summary.identity.supersedes;
    origin.basis = origin.identity.empty() ? IdentityBasis::unread : IdentityBasis::certain;
    origin.timeline = summary.identity.timeline;
    origin.timeline_since = summary.identity.since;
    origin.succeeds = summary.identity.succeeds;
    origin.recoveries = summary.identity.recoveries;
    origin.rabbitmq_version = summary.rabbitmq_version;
    origin.oldest_read = oldest_read(summary);
    origin.lacks_messages = summary.coverage && summary.coverage->lacks_messages();
    origin.bootable = !summary.not_bootable;
    origin.is_needed_for_undo =
        std::ranges::contains(summary.log, undo_needed_event, &LogEvent::event);
    origin.message_log = summary.message_log;
    origin.queues = summary.counts.queues;
    origin.messages = estimate_messages(summary);
    return origin;
}

// Without a stamp, the ID of a node's manifest gives the order. A cluster backup's ID does not.
void add_stamped_node(BackupOrigin& origin, const std::string& node, const BackupStamp& stamp,
                      const std::string& manifest_id) {
    origin.nodes[node] = stamp;
    origin.sequence =
        std::max(origin.sequence, stamp.instance.empty() ? sequence_at(time_of_backup(manifest_id))
                                                         : stamp.sequence);
}

// Empty when the metadata has none.
std::string read_internal_cluster_id(const Repository& repository, const std::string& manifest_id) {
    const auto value = read_global_parameter(repository, manifest_id, "internal_cluster_id");
    const auto* id = value ? value->as<erlang::Binary>() : nullptr;
    return id != nullptr ? id->bytes : std::string();
}

}  // namespace

bool BackupOrigin::is_of(std::string_view node) const {
    return name == node || std::ranges::contains(members, node);
}

bool BackupOrigin::lacks_identity() const {
    return identity.empty() && (basis == IdentityBasis::absent || basis == IdentityBasis::sampled);
}

bool BackupOrigin::matches(std::string_view source) const {
    return source.empty() || is_of(source) || identity == source || timeline == source;
}

std::vector<std::string> BackupOrigin::missing_nodes() const {
    auto missing = members;
    std::erase_if(missing, [&](const std::string& member) { return nodes.contains(member); });
    return missing;
}

bool BackupOrigin::has_part_here(const std::string& node) const {
    return nodes.contains(node) && !std::ranges::binary_search(parts_not_here, node);
}

bool BackupOrigin::is_cluster_copy_in(const Repository& repository) const {
    return of_cluster && !std::ranges::contains(parts, repository.id(), &PartOrigin::repository);
}

std::uint64_t sequence_at(Timestamp time) {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(0, time.time_since_epoch().count()));
}

BackupOrigin origin_of(const std::string& backup_id, const Summary& summary) {
    BackupOrigin origin = common_origin(backup_id, summary);
    origin.name = summary.node;
    add_stamped_node(origin, summary.node, summary.stamp, backup_id);
    origin.offline =
        summary.stamp.instance.empty() ? summary.instant < summary.started : summary.stamp.offline;
    if (origin.identity.empty() && !has_metadata(summary)) {
        origin.basis = IdentityBasis::elsewhere;
    }
    return origin;
}

BackupOrigin origin_of(const std::string& backup_id, const ClusterManifest& manifest) {
    BackupOrigin origin = common_origin(backup_id, manifest.summary);
    origin.of_cluster = true;
    origin.name = manifest.summary.cluster;
    for (const ClusterPart& part : manifest.parts) {
        origin.members.push_back(part.node);
        origin.parts.push_back({part.node, part.backup, part.repository});
        add_stamped_node(origin, part.node, part.stamp, part.backup);
        if (part.metadata && origin.identity.empty()) {
            origin.metadata_part = part;
        }
    }
    for (const MissingNode& missing : manifest.missing) {
        origin.members.push_back(missing.node);
    }
    return origin;
}

bool lists_part(const Repository& repository, const PartOrigin& part) {
    // An ID is unique only within the repository that assigned it.
    return repository.has_manifest(part.backup) &&
           (part.repository == repository.id() || repository.node_of(part.backup) == part.node);
}

BackupOrigin origin_in_manifest(const Repository& repository, const std::string& backup_id) {
    if (!repository.has_cluster(backup_id)) {
        return origin_of(backup_id, repository.read_manifest(backup_id).summary());
    }
    auto origin = origin_of(backup_id, repository.read_cluster(backup_id));
    for (const PartOrigin& part : origin.parts) {
        if (!lists_part(repository, part)) {
            origin.parts_not_here.push_back(part.node);
        }
    }
    return origin;
}

BackupOrigin read_origin(const Repository& repository, const std::string& backup_id) {
    BackupOrigin origin = origin_in_manifest(repository, backup_id);
    derive_identity(repository, origin);
    return origin;
}

void derive_identity(const Repository& repository, BackupOrigin& origin) {
    if (origin.basis != IdentityBasis::unread && origin.basis != IdentityBasis::sampled) {
        return;
    }
    origin.identity.clear();
    try {
        const auto& part = origin.metadata_part;
        if (part && !repository.has_part(*part)) {
            origin.basis = IdentityBasis::elsewhere;
            return;
        }
        origin.identity = read_internal_cluster_id(repository, part ? part->backup : origin.id);
        origin.basis = origin.identity.empty() ? IdentityBasis::absent : IdentityBasis::certain;
    } catch (const Error&) {
        throw_if_interrupted();
        origin.basis = IdentityBasis::damaged;
    }
}

void visit_recent_backups(const Repository& repository, const std::vector<std::string>& manifests,
                          std::string_view node,
                          const std::function<bool(const BackupOrigin&)>& visit) {
    constexpr std::size_t most_manifests = 100;
    for (const std::string& id :
         manifests | std::views::reverse | std::views::take(most_manifests)) {
        std::optional<BackupOrigin> origin;
        try {
            if (repository.node_of(id) == node) {
                origin = origin_in_manifest(repository, repository.cluster_of(id).value_or(id));
            }
        } catch (const Error&) {
            throw_if_interrupted();  // otherwise it is corrupt, deleted, or a part in doubt
        }
        if (origin && !visit(*origin)) {
            return;
        }
    }
}

std::string source_name(const BackupOrigin& origin) {
    return (origin.of_cluster ? "cluster " : "") + origin.name;
}

}  // namespace hot_backup
