// Copy ledger: records in a destination which backups of one source repository it has received.
// With it, `copy --newer` distinguishes a backup that was missed from a copy that was deleted,
// without comparing IDs or clocks. docs/internals/format.md, "Copies".
#pragma once

#include "sidecar/repository/repository.hpp"

#include <set>

namespace hot_backup {

class CopyLedger {
public:
    // Both repositories outlive it. `source_ids`: the source's list().
    CopyLedger(const Repository& source, const Repository& target,
               std::vector<std::string> source_ids);

    // Whether the target had a manifest with this ID when the ledger was read.
    bool is_present(const std::string& id) const { return present_.contains(id); }
    // The same for the backup and for each part of it that the source has.
    bool has_manifests_of(const std::string& id) const;
    // Where copies were made without a ledger: the absent backups that preceded the last copy of
    // their node or cluster. They count as received from now on.
    const std::vector<std::string>& presumed_deleted() const noexcept { return presumed_; }
    // Those of `ids` that `copy --newer` copies: backups that were never received, and protected
    // ones that are absent. If there are none, the newest backup if it is absent.
    std::vector<std::string> outstanding(const std::vector<std::string>& ids);

    void record(const std::string& id) { received_.insert(id); }
    // Writes nothing if the stored ledger is up to date.
    void save(const Lock& lock);

private:
    std::string file_name() const { return "copied_" + checksum(source_.id()).hex(); }
    void load();
    void presume_deleted();

    const Repository& source_;
    const Repository& target_;
    std::vector<std::string> source_ids_;
    std::set<std::string> present_;
    std::set<std::string> received_;
    std::vector<std::string> presumed_;
    std::optional<std::vector<std::string>> stored_;  // least recently seen in a source first
};

}  // namespace hot_backup
