#include "sidecar/standby/local_copy.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"
#include "sidecar/storage/disk_guard.hpp"

#include <sys/stat.h>
#include <unistd.h>

namespace hot_backup {
namespace {

constexpr std::string_view local_copy_suffix = "-backup_standby_copy";

bool is_writable_directory(const Path& path) {
    return ::access(path.c_str(), W_OK | X_OK) == 0;
}

Path locate_local_copy(Broker& standby, const Path& parent,
                       const std::optional<StandbyState>& state, LocalCopy::Use use) {
    const auto name = standby.identity().node + std::string(local_copy_suffix);
    if (!parent.empty()) {
        return std::filesystem::absolute(parent) / name;
    }
    const Path recorded = state ? state->local_copy : "";
    const std::array candidates{
        recorded.parent_path() / name, Path(standby.describe("/").data_dir).parent_path() / name,
        use == LocalCopy::Use::promote ? recorded : Path(), default_scratch_parent() / name};
    // A policymaker can edit the state, and must not direct the pruning at another repository.
    const auto is_valid = [](const Path& path) {
        return path.is_absolute() && path.string().ends_with(local_copy_suffix);
    };
    for (const auto& path : candidates) {
        if (is_valid(path) && is_writable_directory(path)) {
            return path;
        }
    }
    return is_writable_directory(candidates[1].parent_path()) ? candidates[1] : candidates[3];
}

// The name is predictable, and anybody can create it in a temporary directory.
void throw_if_planted(const Path& directory) {
    struct stat own {};
    struct stat parent {};
    if (::lstat(directory.c_str(), &own) == 0 &&
        ::stat(directory.parent_path().c_str(), &parent) == 0 &&
        (!S_ISDIR(own.st_mode) || ((parent.st_mode & S_ISVTX) != 0 && own.st_uid != ::geteuid()))) {
        throw Error(ErrorCode::failed,
                    "the local copy " + directory.string() +
                        " is a link or a file, or belongs to another user",
                    "Run the command as that user, or choose another location with --local-copy.");
    }
}

}  // namespace

LocalCopy::LocalCopy(Broker& standby, const Path& parent, const std::optional<StandbyState>& state,
                     Use use)
    : standby_(standby), directory_(locate_local_copy(standby, parent, state, use)) {
    throw_if_planted(directory_);
    try {
        repositories_.push_back(open_repository(directory_));
    } catch (const Error& error) {
        throw_if_interrupted();
        if (error.code() != ErrorCode::not_found) {
            failure_ = error;
        }
    }
}

bool LocalCopy::has(const std::string& backup) const {
    if (backup.empty() || repositories_.empty() || !repositories_.front().has_backup(backup)) {
        return false;
    }
    const auto& copy = repositories_.front();
    return !copy.has_cluster(backup) ||
           std::ranges::all_of(copy.read_cluster(backup).parts, [&](const ClusterPart& part) {
               return copy.has_manifest(part.backup);
           });
}

void LocalCopy::prepare(const Repository& source) {
    const bool is_encrypted = source.master_keys() != nullptr;
    if (failure_ ||
        (!repositories_.empty() && is_encrypted && !repositories_.front().master_keys())) {
        std::error_code error;
        std::filesystem::remove_all(set_aside(), error);
        std::filesystem::rename(directory_, set_aside(), error);
        if (error) {
            throw Error(
                ErrorCode::failed,
                "cannot replace the local copy " + directory_.string() + ": " + error.message(),
                "Move it away, or choose another location with --local-copy.");
        }
        repositories_.clear();
        failure_.reset();
    }
    if (repositories_.empty()) {
        auto keys = keys_at_hand();
        if (is_encrypted && !keys.is_given()) {
            keys.password = [typed = keys.ask(source.directory()).value_or("")] { return typed; };
        }
        auto& disk = storage_of(directory_);
        disk.make_directory(directory_);
        throw_if_planted(directory_);
        disk.inherit_owner(directory_);
        repositories_.push_back(Repository::open_or_create(disk, directory_, {}, keys));
    }
}

std::unique_ptr<Lock> LocalCopy::lock() const {
    using namespace std::chrono_literals;
    const auto deadline = std::chrono::steady_clock::now() + 30s;
    // wait_for_lock() pauses for seconds, which a promotion cannot spare.
    for (;; standby_.wait(20ms)) {
        try {
            return std::make_unique<Lock>(repositories_.front().file_system(), directory_,
                                          "standby");
        } catch (const Error& error) {
            if (error.code() != ErrorCode::locked || std::chrono::steady_clock::now() > deadline) {
                throw;
            }
        }
    }
}

void LocalCopy::fetch(const std::vector<Repository>& sources, const std::string& backup) {
    if (has(backup)) {
        return;
    }
    find_backup_set(sources, backup, WantedParts::all);
    const auto& target = repositories_.at(0);
    disk_guard().protect(standby_.describe("/").limits);
    const auto held = lock();
    for (const auto& source : sources) {
        if (source.has_backup(backup) && !has_copy(source, target, backup)) {
            try {
                BackupCopy(source, target, *held, {{}, [&] { standby_.poll(); }}).add(backup);
            } catch (const SystemError& error) {
                if (!error.no_space()) {
                    throw;
                }
                throw Error(error, error.what(),
                            "Free space, or move the local copy to another disk with --local-copy "
                            "or hot_backup.standby.local_copy.");
            }
        }
    }
    if (!has(backup)) {
        throw NotCopied(ErrorCode::not_found,
                        "backup " + backup + " was deleted while it was copied");
    }
}

void LocalCopy::verify(const std::vector<Repository>& sources, const std::string& backup) {
    const auto poll = [&] { standby_.poll(); };
    const auto is_intact = [&] {
        return verify_and_record(repositories_, backup, {},
                                 [&](const std::string&) {
                                     return VerifyCallbacks{{}, poll};
                                 })
            .findings.empty();
    };
    if (is_intact()) {
        return;
    }
    for (const auto& source : sources) {
        const auto held = lock();
        BackupCopy copy(source, repositories_.front(), *held, {{}, poll});
        copy.repair();
        copy.repair_missing(backup);
    }
    if (!is_intact()) {
        throw Error(ErrorCode::damaged, "the local copy " + directory_.string() + " is corrupt",
                    "Run `verify` on the source. If that is intact, move this directory away; the "
                    "follower then copies the backup again.");
    }
}

void LocalCopy::keep_only(const std::set<std::string>& backups) {
    if (std::ranges::none_of(backups, [&](const auto& id) { return has(id); })) {
        return;
    }
    std::error_code ignored;
    std::filesystem::remove_all(set_aside(), ignored);
    const auto& copy = repositories_.front();
    auto surplus = copy.list();
    std::erase_if(surplus, [&](const auto& id) { return backups.contains(id); });
    if (surplus.empty()) {
        return;
    }
    const auto held = lock();
    for (const auto& id : surplus) {
        unprotect(copy, id);  // the protection was copied from the source
    }
    Removal removal(copy, *held);
    removal.delete_manifests(surplus);
    removal.finish();
}

}  // namespace hot_backup
