#include "sidecar/repository/maintenance/lineage.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/repository/format/message_estimate.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <algorithm>
#include <map>
#include <span>

namespace hot_backup {
namespace {

// `summary`: of a node or of a cluster.
BackupOrigin common_origin(const std::string& backup_id, const auto& summary) {
    BackupOrigin origin;
    origin.id = backup_id;
    origin.instant = summary.instant;
    origin.identity = summary.identity.id;
    origin.supersedes = summary.identity.supersedes;
    origin.basis = origin.identity.empty() ? IdentityBasis::unread : IdentityBasis::certain;
    origin.queues = summary.counts.queues;
    origin.messages = estimate_messages(summary);
    return origin;
}

BackupOrigin origin_in_manifest(const Repository& repository, const std::string& backup_id) {
    return repository.has_cluster(backup_id)
               ? origin_of(backup_id, repository.read_cluster(backup_id))
               : origin_of(backup_id, repository.read_manifest(backup_id).summary());
}

// Empty when the metadata has none.
std::string read_internal_cluster_id(const Repository& repository, const std::string& manifest_id) {
    StoredSnapshot stored(repository, manifest_id);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    std::string found;
    snapshot.for_each(Category::global_parameters, [&](const erlang::Term& record) {
        const auto parameter = global_parameter_of(record);
        const auto* value = parameter.value->as<erlang::Binary>();
        if (parameter.name == "internal_cluster_id" && value != nullptr) {
            found = value->bytes;
        }
    });
    return found;
}

// The identities of the first and the last backup are known. Where they agree and are at most
// `stride` apart, those between them are not read.
void sample_between(const Repository& repository, std::span<BackupOrigin* const> run,
                    std::size_t stride) {
    if (run.size() <= 2) {
        return;
    }
    const BackupOrigin& first = *run.front();
    const BackupOrigin& last = *run.back();
    const auto was_read = [](const BackupOrigin& origin) {
        return origin.basis == IdentityBasis::certain || origin.basis == IdentityBasis::absent;
    };
    if (was_read(first) && was_read(last) && first.identity == last.identity &&
        run.size() - 1 <= stride) {
        for (BackupOrigin* origin : run.subspan(1, run.size() - 2)) {
            if (origin->basis == IdentityBasis::unread) {
                origin->identity = first.identity;
                origin->basis = IdentityBasis::sampled;
            }
        }
        return;
    }
    const std::size_t middle = run.size() / 2;
    derive_identity(repository, *run[middle]);
    sample_between(repository, run.first(middle + 1), stride);
    sample_between(repository, run.subspan(middle), stride);
}

void sample_identities(const Repository& repository, std::vector<BackupOrigin>& origins,
                       std::size_t samples) {
    std::map<std::string_view, std::vector<BackupOrigin*>> unread;
    for (BackupOrigin& origin : origins) {
        if (origin.basis == IdentityBasis::unread) {
            unread[origin.name].push_back(&origin);
        }
    }
    for (const auto& [name, run] : unread) {
        derive_identity(repository, *run.front());
        derive_identity(repository, *run.back());
        sample_between(repository, run, run.size() / samples);
    }
}

// A backup that cannot tell its identity has that of the next one under its name, unless that one
// has lost all queues. Failing that, metadata without any identity continues the previous backup.
void inherit_identities(std::vector<BackupOrigin>& origins) {
    std::map<std::string_view, const BackupOrigin*> next;
    for (auto origin = origins.rbegin(); origin != origins.rend(); ++origin) {
        if (origin->basis == IdentityBasis::damaged) {
            continue;
        }
        const BackupOrigin*& newer = next[origin->name];
        if (origin->identity.empty() && newer != nullptr &&
            (origin->basis != IdentityBasis::elsewhere || newer->queues > 0 ||
             origin->queues == 0)) {
            origin->identity = newer->identity;
        }
        newer = &*origin;
    }
    std::map<std::string_view, std::string_view> previous;
    for (BackupOrigin& origin : origins) {
        if (origin.lacks_identity()) {
            origin.identity = previous[origin.name];
        }
        previous[origin.name] = origin.identity;
    }
}

// Disjoint sets of the names under which each identity was backed up.
class ConnectedNames {
public:
    void connect(const BackupOrigin& origin) {
        const std::size_t set = find(origin.identity, origin.name);
        for (const std::string& member : origin.members) {
            const std::size_t other = find(origin.identity, member);
            parents_[other] = set;
        }
    }

    std::size_t find(std::string_view identity, std::string_view name) {
        const auto [entry, is_new] = sets_.try_emplace({identity, name}, parents_.size());
        if (is_new) {
            parents_.push_back(parents_.size());
        }
        std::size_t set = entry->second;
        while (parents_[set] != set) {
            set = parents_[set];
        }
        return set;
    }

private:
    std::map<std::pair<std::string_view, std::string_view>, std::size_t> sets_;
    std::vector<std::size_t> parents_;
};

}  // namespace

bool BackupOrigin::is_of(std::string_view node) const {
    return name == node || std::ranges::find(members, node) != members.end();
}

bool BackupOrigin::lacks_identity() const {
    return identity.empty() && (basis == IdentityBasis::absent || basis == IdentityBasis::sampled);
}

bool BackupOrigin::matches(std::string_view source) const {
    return source.empty() || is_of(source) || identity == source;
}

BackupOrigin origin_of(const std::string& backup_id, const Summary& summary) {
    BackupOrigin origin = common_origin(backup_id, summary);
    origin.name = summary.node;
    origin.bootable = !summary.not_bootable;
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
        if (part.metadata && origin.identity.empty()) {
            origin.metadata_part = part;
        }
    }
    for (const MissingNode& missing : manifest.missing) {
        origin.members.push_back(missing.node);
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

void assign_lineages(const Repository& repository, std::vector<BackupOrigin>& origins,
                     std::size_t samples) {
    sample_identities(repository, origins, samples);
    inherit_identities(origins);
    ConnectedNames names;
    for (const BackupOrigin& origin : origins) {
        names.connect(origin);
    }
    std::map<std::size_t, std::size_t> numbers;
    for (BackupOrigin& origin : origins) {
        origin.lineage =
            numbers.try_emplace(names.find(origin.identity, origin.name), numbers.size())
                .first->second;
    }
}

RepositoryOrigins read_origins(const Repository& repository, std::size_t samples) {
    const auto ids = repository.list();
    std::vector<std::optional<BackupOrigin>> read(ids.size());
    std::vector<std::string> problems(ids.size());
    for_each_index(ids.size(), repository.file_system().reads_at_once(), [&](std::size_t index) {
        throw_if_interrupted();
        try {
            read[index] = origin_in_manifest(repository, ids[index]);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::not_found) {  // deleted since it was listed
                problems[index] = error.what();
            }
        }
    });
    RepositoryOrigins origins;
    for (std::size_t index = 0; index < ids.size(); ++index) {
        if (read[index]) {
            origins.readable.push_back(std::move(*read[index]));
        } else if (!problems[index].empty()) {
            origins.unreadable.push_back({ids[index], problems[index]});
        }
    }
    assign_lineages(repository, origins.readable, samples);
    return origins;
}

void Lineage::add(const BackupOrigin& origin) {
    backups.push_back(&origin);
    names.insert(origin.name);
    names.insert(origin.members.begin(), origin.members.end());
}

bool Lineage::shares_name_with(const Lineage& other) const {
    return std::ranges::any_of(names,
                               [&](std::string_view name) { return other.names.contains(name); });
}

std::vector<Lineage> lineages_of(const std::vector<BackupOrigin>& origins) {
    std::vector<Lineage> lineages;
    for (const BackupOrigin& origin : origins) {
        lineages.resize(std::max(lineages.size(), origin.lineage + 1));
        lineages[origin.lineage].add(origin);
    }
    return lineages;
}

}  // namespace hot_backup
