#include "sidecar/repository/lineage/lineage.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/lineage/backup_order.hpp"
#include "sidecar/repository/lineage/skipped_backups.hpp"
#include "sidecar/repository/lineage/timeline.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <span>

namespace hot_backup {
namespace {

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
        const std::size_t renamed = find(origin.identity, origin.head_name);
        parents_[renamed] = set;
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

bool is_written_before(const UnreadableBackup& backup, const BackupOrigin& origin) {
    return backup.id < origin.id && sequence_at(time_of_backup(backup.id)) <= origin.sequence;
}

std::optional<BackupOrigin> origin_unless_part(const Repository& repository,
                                               const std::string& id) {
    if (repository.has_cluster(id)) {
        return origin_in_manifest(repository, id);
    }
    const auto manifest = repository.read_manifest(id);
    return manifest.summary().part ? std::nullopt
                                   : std::optional(origin_of(id, manifest.summary()));
}

}  // namespace

void assign_lineages(const Repository& repository, std::vector<BackupOrigin>& origins,
                     std::size_t samples, const NodeState& node) {
    sort_by_data(origins);
    if (samples > 0) {
        sample_identities(repository, origins, samples);
    }
    inherit_identities(origins);
    separate_fenced(origins);
    follow_successions(origins, node);
    skip_partitioned(origins);
    skip_recovery_backups(repository, origins);
    ConnectedNames names;
    for (const BackupOrigin& origin : origins) {
        names.connect(origin);
    }
    std::map<std::size_t, std::size_t> numbers;
    for (BackupOrigin& origin : origins) {
        origin.position = static_cast<std::size_t>(&origin - origins.data());
        origin.lineage =
            numbers.try_emplace(names.find(origin.identity, origin.name), numbers.size())
                .first->second;
    }
    mark_absent_parts(repository, origins);
    mark_incidental(repository, origins);
}

std::vector<std::string> RepositoryOrigins::ids() const {
    std::vector<std::string> all;
    auto next = unreadable.begin();
    for (const BackupOrigin& origin : readable) {
        for (; next != unreadable.end() && is_written_before(*next, origin); ++next) {
            all.push_back(next->id);
        }
        all.push_back(origin.id);
    }
    std::ranges::transform(next, unreadable.end(), std::back_inserter(all), &UnreadableBackup::id);
    return all;
}

std::vector<UnreadableBackup> RepositoryOrigins::unreadable_after(
    const BackupOrigin& origin) const {
    std::vector<UnreadableBackup> later(unreadable.rbegin(), unreadable.rend());
    std::erase_if(
        later, [&](const UnreadableBackup& backup) { return is_written_before(backup, origin); });
    return later;
}

RepositoryOrigins read_origins(const Repository& repository, std::size_t samples,
                               const NodeState& node) {
    // list() opens every manifest to leave out the parts, which pays only if there are many.
    const auto ids =
        repository.clusters().empty() ? repository.list_manifests() : repository.list();
    return read_origins_of(repository, ids, samples, node);
}

RepositoryOrigins read_origins_of(const Repository& repository, const std::vector<std::string>& ids,
                                  std::size_t samples, const NodeState& node) {
    std::vector<std::optional<BackupOrigin>> read(ids.size());
    std::vector<std::string> problems(ids.size());
    for_each_index(ids.size(), repository.file_system().reads_at_once(), [&](std::size_t index) {
        throw_if_interrupted();
        try {
            read[index] = origin_unless_part(repository, ids[index]);
        } catch (const Error& error) {
            // not_found: it was deleted since it was listed.
            if (error.code() != ErrorCode::not_found && !repository.cluster_of(ids[index])) {
                problems[index] = error.what();
            }
        }
    });
    RepositoryOrigins origins;
    origins.readable.reserve(ids.size());
    for (std::size_t index = 0; index < ids.size(); ++index) {
        if (read[index]) {
            origins.readable.push_back(std::move(*read[index]));
        } else if (!problems[index].empty()) {
            origins.unreadable.push_back({ids[index], problems[index]});
        }
    }
    assign_lineages(repository, origins.readable, samples, node);
    return origins;
}

void Lineage::add(const BackupOrigin& origin) {
    backups.push_back(&origin);
    names.insert(origin.name);
    names.insert(origin.members.begin(), origin.members.end());
    for (const auto& [node, stamp] : origin.nodes) {
        if (origin.is_fenced && !stamp.instance.empty()) {
            fenced.insert(stamp.instance);
        } else {
            fenced.erase(stamp.instance);
        }
    }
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

std::vector<Lineage> branches_of(const std::vector<BackupOrigin>& origins,
                                 const std::function<bool(const BackupOrigin&)>& is_wanted) {
    std::map<std::pair<std::size_t, std::string_view>, std::size_t> numbers;
    std::vector<Lineage> branches;
    for (const BackupOrigin& origin : origins) {
        if (!is_wanted || is_wanted(origin)) {
            const auto number = numbers.try_emplace({origin.lineage, origin.head}, numbers.size());
            branches.resize(numbers.size());
            branches[number.first->second].add(origin);
        }
    }
    return branches;
}

std::string_view name_of(BackupRelation relation) {
    constexpr std::array names{"own", "without_node", "other_node", "other_identity",
                               "other_timeline"};
    return names.at(static_cast<std::size_t>(relation));
}

BackupRelation relation_of(const BackupOrigin& origin, const Lineage& lineage,
                           const NodeState& node) {
    const bool is_named = !node.node.empty();
    const bool has_node = !is_named || origin.nodes.contains(node.node) ||
                          (!origin.of_cluster && origin.head_name == node.node);
    // The members of a cluster change, so any backup of its lineage may name the node.
    if (!has_node && !(origin.of_cluster && lineage.names.contains(node.node))) {
        return BackupRelation::other_node;
    }
    const DataIdentity& data = node.data;
    if (!data.id.empty() && origin.identity != data.id && !(origin.lacks_identity() && is_named)) {
        return BackupRelation::other_identity;
    }
    if (!data.timeline.empty() && origin.head != data.timeline &&
        origin.timeline != data.timeline) {
        return BackupRelation::other_timeline;
    }
    // A fenced node takes the survivors' timeline for its own, and must delete nothing of it.
    if (lineage.fenced.contains(node.instance)) {
        return BackupRelation::other_timeline;
    }
    return has_node ? BackupRelation::own : BackupRelation::without_node;
}

}  // namespace hot_backup
