// Copy run: one run of `copy`. It decides which backups to copy, continues after one that fails,
// and keeps the target's ledger.
//
//     CopyRun run(source, target, request, pins, listener);
//     const CopyResult& result = run.copy();
//     run.conclude();
#pragma once

#include "sidecar/base/work_done.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/copy/copy_ledger.hpp"
#include "sidecar/repository/pin_set.hpp"

namespace hot_backup {

struct CopyRequest {
    std::vector<std::string> listed;     // all backups of the source
    std::vector<std::string> requested;  // sorted
    bool all = false;                    // none was requested by name
    bool newer = false;                  // only those that were never copied
    bool records_evidence = true;        // in the source, for its verdict
    bool follows_appends = false;        // append_copy() writes to the target between such runs
    bool defers_recent = false;          // routine backups, until retention has thinned them
    std::vector<std::string> unchanged;  // they restore what a copied one does, and count as copied
    std::function<std::unique_ptr<Lock>()> lock_target;
};

// Events in their usual order. An exception interrupts the run.
class CopyListener {
public:
    virtual ~CopyListener() = default;

    // The requested ones among CopyLedger::presumed_deleted(), if there are any. They are skipped.
    virtual void presumed_deleted(const std::vector<std::string>& ids) = 0;
    // The copies whose protection or tags were updated.
    virtual void updated(const std::vector<std::string>& ids) = 0;
    // `done` and `total` are those of CopyCallbacks. `phase` names the current backup.
    virtual void progress(const WorkDone& backups, const std::string& phase, std::uint64_t done,
                          std::uint64_t total) = 0;
    virtual void copied(const std::string& id, std::uint64_t bytes) = 0;
    virtual void vanished(const std::string& id) = 0;
    // Another broker's backup has its ID, and a later backup stands in for it.
    virtual void passed_over(const std::string& id) = 0;
    virtual void not_copied(const std::string& id, const NotCopied& error) = 0;
};

struct CopyResult {
    std::vector<std::string> copied;
    std::vector<std::string> not_copied;
    std::vector<std::string> vanished;  // deleted from the source before they could be copied
    std::vector<std::string> id_taken;  // passed over, or among `not_copied`
    std::vector<std::string> updated;
    std::size_t present = 0;
    std::size_t skipped = 0;  // by `newer`, because their copies were deleted
    std::uint64_t bytes = 0;
    // As in BackupCopy.
    std::map<std::string, RepairResult> repairs;
    std::optional<std::string> cleanup_warning;
};

class CopyRun {
public:
    // The repositories, the pins and the listener outlive it.
    CopyRun(const Repository& source, const Repository& target, CopyRequest request, PinSet& pins,
            CopyListener& listener);

    // Call it once. It locks the target for the life of this object. A backup that cannot be copied
    // is part of the result; any other error is thrown.
    const CopyResult& copy();
    // Call it after the result is reported. It records corruption that the run has met, and throws
    // if a backup was not copied, or if all that were to be copied have vanished.
    void conclude() const;

private:
    void record_appends();
    void repair_earlier_copies(BackupCopy& backups) const;
    std::set<std::string> incomplete_copies() const;
    std::vector<std::string> choose_outstanding();
    void save_progress();
    void pin_absent(std::vector<std::string> ids);
    void copy_each(BackupCopy& backups, const std::vector<std::string>& ids);
    void copy_one(BackupCopy& backups, const std::string& id);
    void copy_successors(BackupCopy& backups);
    void settle_taken_ids();
    bool has_copied_successor(const std::string& id) const;
    void note_not_copied(const std::string& id, const NotCopied& error);
    bool lost_all() const { return !result_.vanished.empty() && result_.copied.empty(); }
    void throw_unless_complete() const;
    void record_copy(const std::string& id) const;

    const Repository& source_;
    const Repository& target_;
    CopyRequest request_;
    PinSet& pins_;
    CopyListener& listener_;
    CopyLedger ledger_;
    std::unique_ptr<Lock> lock_;
    WorkDone series_ = WorkDone::backups(0, 0);
    std::string phase_;
    CopyResult result_;
    std::map<std::string, IdTaken> taken_;
    std::optional<Error> first_error_;
    std::string last_damaged_;
};

}  // namespace hot_backup
