#include "sidecar/restore/staging.hpp"

#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/file_server.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view marker_name = "restore";
constexpr std::string_view publishing_name = "publishing";
constexpr std::string_view marker_content =
    "Staging directory of rabbitmq-hot-backup restore. If no restore is running, it was "
    "interrupted, and the next one removes this directory.\n";

// "20261122T073241Z": a part of a name.
std::string compact(Timestamp time) {
    std::string text = to_text(time).substr(0, 19);
    std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
    return text + "Z";
}

}  // namespace

Staging::Staging(const Target& target)
    : target_(target), directory_(target.beside(staging_suffix)) {
    const bool leftover = is_there(directory_);
    if (leftover && !is_there(directory_ / marker_name) && !is_unused_directory(directory_)) {
        throw Error(ErrorCode::failed,
                    directory_.string() + " already exists and was not created by a restore",
                    "Move it away: a restore uses this path as its staging directory.");
    }
    if (!leftover) {
        make_directory(directory_);
    }
    if (!try_lock()) {
        throw Error(ErrorCode::failed,
                    "another restore to " + target.name().string() + " is in progress",
                    "Wait until it finishes, or choose another target.");
    }
    try {
        if (leftover) {
            remove_half_published();
        }
        clear();
        write_at(marker_, marker_content, 0, directory_ / marker_name);
        make_directory(data());
    } catch (...) {
        remove_tree(directory_);
        throw;
    }
}

Staging::~Staging() {
    try {
        clear();
        fs::remove(directory_ / marker_name);
        // NFS keeps a deleted file under another name while it is open.
        marker_ = Descriptor();
        fs::remove(directory_);
    } catch (const std::exception&) {
        // The next restore removes it.
    }
}

bool Staging::try_lock() {
    marker_ = open_target(directory_ / marker_name, O_RDWR | O_CREAT);
    struct stat locked {};
    struct stat found {};
    // One that is no longer there was removed by a restore that ended just now.
    return ::flock(marker_.number(), LOCK_EX | LOCK_NB) == 0 &&
           ::fstat(marker_.number(), &locked) == 0 &&
           ::stat((directory_ / marker_name).c_str(), &found) == 0 && locked.st_ino == found.st_ino;
}

void Staging::clear() {
    for (const auto& entry : fs::directory_iterator(directory_)) {
        const std::string name = entry.path().filename();
        if (name != marker_name && !is_file_server_entry(name)) {
            remove_tree(entry.path());
        }
    }
}

// The one before ended between its renames: what it had named already is not what somebody else
// put there, unless a node has begun to work with it.
void Staging::remove_half_published() const {
    const auto occupied = target_.occupied();
    if (!is_there(directory_ / publishing_name) || !is_there(data()) ||
        std::ranges::contains(occupied, target_.data_directory())) {
        return;
    }
    for (const auto& [part, suffix] : {std::pair{feature_flags(), feature_flags_suffix},
                                       std::pair{configuration(), configuration_suffix}}) {
        if (!is_there(part)) {
            remove_tree(target_.beside(suffix));
        }
    }
}

void Staging::sync() const {
    // By a file that is open since the beginning: so no error of a write in between is missed.
    sync_file_system(marker_, directory_);
    if (!sync_file_system_reports_errors(kernel_release())) {
        sync_tree(directory_);
    }
}

std::vector<Path> Staging::publish(bool durable, const SeparateDisks& disks,
                                   const Ownership& ownership) {
    const auto synced = [&](const Path& directory) {
        if (durable) {
            sync_target(directory);
        }
    };
    Renames renames;
    std::vector<Path> moved;
    const std::string time = compact(now());
    for (const Path& path : target_.occupied()) {
        moved.push_back(name_aside(path, time));
        renames.rename(path, moved.back());
    }
    synced(target_.parent());
    // While there is no data directory: a node never finds a mix of old and restored files.
    moved.append_range(disks.publish(renames, time, ownership));
    // From here on nobody else's files are beside the target.
    open_target(directory_ / publishing_name, O_WRONLY | O_CREAT);
    synced(directory_);
    if (is_there(feature_flags())) {
        renames.rename(feature_flags(), target_.beside(feature_flags_suffix));
    }
    if (is_there(configuration())) {
        renames.rename(configuration(), target_.beside(configuration_suffix));
    }
    synced(target_.parent());
    renames.rename(data(), target_.data_directory());
    synced(target_.parent());
    renames.keep();
    return moved;
}

}  // namespace hot_backup
