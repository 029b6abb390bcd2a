#include "sidecar/repository/copy/copy_run.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/repository/copy/annotation_sync.hpp"
#include "sidecar/repository/copy/append_copy.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/repository/maintenance/missing_data.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace hot_backup {

CopyRun::CopyRun(const Repository& source, const Repository& target, CopyRequest request,
                 PinSet& pins, CopyListener& listener)
    : source_(source),
      target_(target),
      request_(std::move(request)),
      pins_(pins),
      listener_(listener),
      ledger_(source, target, request_.listed) {}

const CopyResult& CopyRun::copy() {
    record_appends();
    const auto ids = request_.newer ? choose_outstanding() : request_.requested;
    pin_absent(ids);
    result_.updated = sync_annotations(source_, target_);
    listener_.updated(result_.updated);
    lock_ = request_.lock_target();
    // First too: without a ledger, the gaps of an interrupted run would look like deletions.
    ledger_.save(*lock_);
    const auto progress = [&](std::uint64_t done, std::uint64_t total) {
        listener_.progress(series_, phase_, done, total);
    };
    BackupCopy backups(source_, target_, *lock_, {progress, throw_if_interrupted});
    if (request_.follows_appends) {
        backups.forgo_relocation();
    }
    backups.repair();
    try {
        if (request_.follows_appends && request_.newer) {
            repair_earlier_copies(backups);
        }
        copy_each(backups, ids);
        copy_successors(backups);
        settle_taken_ids();
    } catch (const Error&) {
        save_progress();
        throw;
    }
    // Otherwise the next run can reuse what was uploaded.
    if (!lost_all() && (!first_error_ || first_error_->code() == ErrorCode::damaged)) {
        backups.finish();
    }
    ledger_.save(*lock_);
    pins_.complete();
    result_.repairs = backups.repairs();
    result_.cleanup_warning = backups.cleanup_warning();
    return result_;
}

void CopyRun::conclude() const {
    if (!result_.copied.empty()) {
        record_destination(source_,
                           {result_.copied.back(), now(), true, target_.directory().string()});
    }
    if (!last_damaged_.empty()) {
        locate_damage({source_}, last_damaged_);
    }
    throw_unless_complete();
    if (!result_.copied.empty() && request_.records_evidence) {
        record_copy(result_.copied.back());
    }
}

// An append keeps no ledger.
void CopyRun::record_appends() {
    for (const std::string& id : request_.unchanged) {
        ledger_.record(id);
    }
    for (const std::string& id : request_.listed) {
        if (request_.follows_appends && ledger_.has_manifests_of(id)) {
            ledger_.record(id);
        }
    }
}

// An append does not notice packs that were deleted from the target. The next one waits for the
// lock, so only those copies are read that a listing shows to be incomplete.
void CopyRun::repair_earlier_copies(BackupCopy& backups) const {
    for (const std::string& id : incomplete_copies()) {
        throw_if_interrupted();
        try {
            if (std::ranges::contains(request_.listed, id) && has_copy(source_, target_, id)) {
                backups.repair_missing(id);
            }
        } catch (const Error& error) {
            // The source's retention is running, or the manifest is corrupt, which `verify`
            // reports.
            if (error.code() != ErrorCode::not_found && !is_damage(error)) {
                throw;
            }
        }
    }
}

std::set<std::string> CopyRun::incomplete_copies() const {
    const HeldListing held(target_.file_system());
    return backups_with_missing_packs(target_);
}

std::vector<std::string> CopyRun::choose_outstanding() {
    auto ids = ledger_.outstanding(request_.requested);
    std::vector<std::string> presumed;
    for (const std::string& id : request_.requested) {
        if (!ledger_.is_present(id) && !std::ranges::binary_search(ids, id)) {
            ++result_.skipped;
            if (std::ranges::binary_search(ledger_.presumed_deleted(), id)) {
                presumed.push_back(id);
            }
        }
    }
    if (!presumed.empty()) {
        listener_.presumed_deleted(presumed);
    }
    if (request_.defers_recent) {
        // Catching up holds the lock, for which the newest backups of all members wait.
        constexpr std::chrono::minutes thinning_age{20};
        std::erase_if(ids, [&](const std::string& id) {
            return now() - time_of_backup(id) < thinning_age && is_routine_backup(source_, id);
        });
    }
    return ids;
}

void CopyRun::save_progress() {
    try {
        ledger_.save(*lock_);
    } catch (const Error&) {
        // The next run records the copies that it finds.
    }
}

// Pinning all backups would starve the retention that the schedule runs at the same time.
void CopyRun::pin_absent(std::vector<std::string> ids) {
    if (!request_.newer && request_.all) {
        std::erase_if(ids, [&](const std::string& id) { return ledger_.is_present(id); });
    }
    pins_.add({source_}, ids);
}

void CopyRun::copy_each(BackupCopy& backups, const std::vector<std::string>& ids) {
    series_.total += static_cast<std::uint64_t>(
        std::ranges::count_if(ids, [&](const std::string& id) { return !ledger_.is_present(id); }));
    for (const auto& id : ids) {
        throw_if_interrupted();
        if (has_copy(source_, target_, id)) {
            backups.repair_missing(id);
            ledger_.record(id);
            ++result_.present;
        } else if (ledger_.is_present(id) && !source_.has_backup(id)) {
            ++result_.present;
        } else {
            copy_one(backups, id);
            ++series_.done;
        }
    }
}

void CopyRun::copy_one(BackupCopy& backups, const std::string& id) {
    phase_ = "copy " + id;
    try {
        const auto bytes = backups.add(id);
        ledger_.record(id);
        listener_.copied(id, bytes);
        result_.copied.push_back(id);
        result_.bytes += bytes;
    } catch (const IdTaken& error) {
        taken_.emplace(id, error);
    } catch (const NotCopied& error) {
        if (error.code() == ErrorCode::not_found && request_.all) {
            listener_.vanished(id);
            result_.vanished.push_back(id);
        } else {
            note_not_copied(id, error);
        }
    }
}

// Backups that are not pinned may age out during the copy. Their successors share most of the
// data that was uploaded, so each pass is shorter.
void CopyRun::copy_successors(BackupCopy& backups) {
    constexpr int most_passes = 5;
    std::size_t replaced = 0;
    for (int pass = 0; pass < most_passes && result_.vanished.size() > replaced; ++pass) {
        replaced = result_.vanished.size();
        const auto known = std::exchange(request_.listed, source_.list());
        std::vector<std::string> ids;
        std::ranges::set_difference(request_.listed, known, std::back_inserter(ids));
        pin_absent(ids);
        copy_each(backups, ids);
    }
}

// A frequent schedule makes the successor within seconds.
void CopyRun::settle_taken_ids() {
    for (const auto& [id, error] : taken_) {
        result_.id_taken.push_back(id);
        const bool is_replaced =
            request_.follows_appends || (request_.newer && has_copied_successor(id));
        if (is_replaced && is_routine_backup(source_, id)) {
            listener_.passed_over(id);
        } else {
            note_not_copied(id, error);
        }
    }
}

bool CopyRun::has_copied_successor(const std::string& id) const {
    const auto is_successor = [&](const std::string& other) {
        return other > id && source_.has_cluster(other) == source_.has_cluster(id) &&
               source_.node_of(other) == source_.node_of(id) && has_copy(source_, target_, other);
    };
    return std::ranges::any_of(request_.listed | std::views::reverse, is_successor);
}

void CopyRun::note_not_copied(const std::string& id, const NotCopied& error) {
    listener_.not_copied(id, error);
    result_.not_copied.push_back(id);
    if (error.code() == ErrorCode::damaged) {
        last_damaged_ = id;
    }
    first_error_ = first_error_.value_or(error);
}

void CopyRun::throw_unless_complete() const {
    if (first_error_) {
        const auto count = result_.not_copied.size();
        throw Error(*first_error_,
                    (count == 1 ? "backup " + result_.not_copied.front() + " is"
                                : std::to_string(count) + " backups are") +
                        " not copied to " + target_.directory().string() + ": " +
                        first_error_->what(),
                    first_error_->code() == ErrorCode::damaged
                        ? "Run `verify` to list all corrupt data, and create a new backup. "
                          "Each copy retries a corrupt backup until it is repaired or deleted."
                        : first_error_->hint());
    }
    if (lost_all()) {
        throw Error(ErrorCode::not_found,
                    "nothing was copied to " + target_.directory().string() + ": " +
                        plural(result_.vanished.size(), "backup was", "backups were") +
                        " deleted from the source during the copy",
                    "Run the command again. It reuses the data that was transferred.");
    }
}

void CopyRun::record_copy(const std::string& id) const {
    const HeldListing held(target_.file_system());
    record_evidence(source_, EvidenceKind::copy,
                    {id, target_.read_summary(id).instant, incomplete_copies().empty(),
                     target_.directory().string()});
}

}  // namespace hot_backup
