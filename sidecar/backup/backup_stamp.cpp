#include "sidecar/backup/backup_stamp.hpp"

#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/timeline.hpp"

#include <algorithm>
#include <random>

namespace hot_backup {

StampProposal propose_stamp(const Repository& repository, const BackupWriter& writer,
                            const NodeState& node) {
    StampProposal proposal;
    auto highest = std::max(sequence_at(time_of_backup(writer.id())),
                            node.issued.empty() ? node.forgotten : node.issued.front());
    for (const Succession& succession : node.data.succeeds) {
        highest = std::max(highest, succession.through);
    }
    visit_recent_backups(repository, writer.collected().manifests, node.node,
                         [&](const BackupOrigin& origin) {
                             highest = std::max(highest, origin.sequence);
                             if (foreign_sequence(origin, node)) {
                                 proposal.foreign_backup = origin.id;
                             }
                             return origin.offline || origin.timeline != node.data.timeline ||
                                    (!origin.identity.empty() && origin.identity != node.data.id);
                         });
    // Clones run the same schedule, so they may start in the same millisecond.
    constexpr unsigned spread = 999;
    proposal.sequence = highest + 1 + std::random_device()() % spread;
    return proposal;
}

}  // namespace hot_backup
