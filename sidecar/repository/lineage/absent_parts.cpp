#include "sidecar/repository/lineage/absent_parts.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/lineage/lineage.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The members of one cluster that are known to copy to a repository.
class CopyingMembers {
public:
    void learn_from(const BackupOrigin& copy) {
        const bool has_all_members = copy.parts_not_here.empty() && copy.missing_nodes().empty();
        are_all_ = are_all_ || (has_all_members && copy.parts.size() > 1);
        for (const PartOrigin& part : copy.parts) {
            if (copy.has_part_here(part.node)) {
                nodes_.insert(part.node);
                repositories_.insert(part.repository);
            }
        }
    }

    bool include(const PartOrigin& part) const {
        return are_all_ || nodes_.contains(part.node) || repositories_.contains(part.repository);
    }

private:
    bool are_all_ = false;
    std::set<std::string> nodes_;
    std::set<std::string> repositories_;
};

std::vector<std::string> absent_parts_of(const Repository& repository, const BackupOrigin& origin,
                                         const CopyingMembers& members) {
    const bool is_copy = origin.is_cluster_copy_in(repository);
    std::vector<std::string> nodes;
    for (const PartOrigin& part : origin.parts) {
        const bool belongs = is_copy ? members.include(part) : part.repository == repository.id();
        if (belongs && !origin.has_part_here(part.node)) {
            nodes.push_back(part.node);
        }
    }
    return nodes;
}

}  // namespace

void mark_absent_parts(const Repository& repository, std::vector<BackupOrigin>& origins) {
    std::map<std::size_t, CopyingMembers> by_lineage;
    for (const BackupOrigin& origin : origins) {
        if (origin.is_cluster_copy_in(repository)) {
            by_lineage[origin.lineage].learn_from(origin);
        }
    }
    for (BackupOrigin& origin : origins) {
        origin.absent_parts = absent_parts_of(repository, origin, by_lineage[origin.lineage]);
    }
}

std::vector<std::string> AbsentPartFinder::find(const BackupOrigin& origin) {
    if (origin.parts_not_here.empty() || !origin.is_cluster_copy_in(repository_)) {
        return absent_parts_of(repository_, origin, {});
    }
    if (origins_.empty()) {
        origins_ = read_origins_of(repository_, repository_.clusters(), 0).readable;
    }
    const auto found = std::ranges::find(origins_, origin.id, &BackupOrigin::id);
    return found != origins_.end() ? found->absent_parts : std::vector<std::string>();
}

std::set<std::string> listed_parts(const std::vector<Repository>& repositories,
                                   const BackupOrigin& origin) {
    std::set<std::string> nodes;
    for (const PartOrigin& part : origin.parts) {
        const auto has_it = [&](const Repository& one) { return lists_part(one, part); };
        if (std::ranges::any_of(repositories, has_it)) {
            nodes.insert(part.node);
        }
    }
    return nodes;
}

std::string describe_absent_parts(const std::vector<std::string>& nodes) {
    return (nodes.size() == 1 ? "lacks the part of " : "lacks the parts of ") +
           joined(nodes, ", ") + " here";
}

}  // namespace hot_backup
