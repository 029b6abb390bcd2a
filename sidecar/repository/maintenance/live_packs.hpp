// Which packs the backups that are left need, of those whose own backup is gone.
//
// A backup takes extents only from the newest one of its node that was there when it began. So
// those that need a pack of a backup that is gone are a run of the node's backups, from the next
// one on: that one is asked, and no other. Where a node has more than one history, all are.
#pragma once

#include "sidecar/repository/format/byte_ranges.hpp"
#include "sidecar/repository/repository.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

class LivePacks {
public:
    enum class Answer { no, yes, unknown };  // unknown: a manifest that cannot be read may need it

    // `manifests`: all that there are, the oldest first.
    LivePacks(const Repository& repository, std::vector<std::string> manifests);

    Answer ask(const std::string& pack);
    // No less than this is needed of it; with one history exactly this.
    std::uint64_t bytes_of(const std::string& pack);
    // What is needed of these packs, joined(). Without those of which nobody can tell.
    RangesByPack ranges_of(const std::vector<std::string>& packs);

private:
    using Ids = std::vector<std::string>;
    using Uses = std::map<std::string, std::uint64_t>;

    Ids::const_iterator first_after(const std::string& pack) const;
    // The first manifest after the pack's own of each node, and all that cannot be read; of
    // several histories all after it.
    const Ids& next_of_each(const std::string& pack);
    // Null: it cannot be read.
    const Uses* uses_of(const std::string& id);

    const Repository& repository_;
    const Ids manifests_;
    const bool one_history_;
    // The rest is read when it is first needed.
    std::vector<std::string> nodes_;  // of each manifest; empty where it cannot be read
    std::set<std::string> all_nodes_;
    std::map<Ids::const_iterator, Ids> next_;
    std::map<std::string, std::optional<Uses>> uses_;
};

}  // namespace hot_backup
