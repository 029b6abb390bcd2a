#include "sidecar/restore/separate_disks.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/restore/running_node.hpp"
#include "sidecar/restore/startup_paths.hpp"
#include "sidecar/storage/file_server.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <fcntl.h>

#include <algorithm>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;

constexpr const char* single_directory_hint =
    "add --single-directory to restore everything into the data directory, and then change the "
    "node's configuration.";

bool is_flags_part(const MovedPart& part) {
    return part.role == "feature_flags";
}

Path disk_directory(const MovedPart& part) {
    return is_flags_part(part) ? part.to.parent_path() : part.to;
}

Path disk_staging(const MovedPart& part) {
    return disk_directory(part) / restore_work_directory / (part.role + ".restoring~");
}

std::string describe_disk(const MovedPart& part) {
    return part.to.string() + " (" + std::string(storage_setting(part.role)) + ")";
}

// The file is beside the target in any case, so a path that is unusable or implausible is skipped.
bool can_return_flags(const Path& file, const Target& target) {
    return file != target.beside(feature_flags_suffix) && is_there(file.parent_path()) &&
           Pattern("feature.?flags", {.any_case = true}).matches(file.filename().native());
}

}  // namespace

SeparateDisks::SeparateDisks(const Layout& layout, const Target& target, bool single_directory)
    : layout_(layout), target_(target) {
    if (single_directory ||
        !(layout.is_original(target.name()) || layout.is_original(target.data_directory()))) {
        return;
    }
    for (const auto& part : layout.moved_parts(target.name())) {
        if (!is_flags_part(part) || can_return_flags(part.from, target)) {
            parts_.push_back({part.role, part.from, part.from});
        }
    }
}

SeparateDisks::~SeparateDisks() {
    for (const Path& directory : staged_) {
        std::error_code ignored;  // the next restore removes what is left
        fs::remove_all(directory, ignored);
        fs::remove(directory.parent_path(), ignored);  // only if it is empty
    }
}

bool SeparateDisks::has(const std::string& role) const {
    return std::ranges::contains(parts_, role, &MovedPart::role);
}

bool SeparateDisks::owns(const MovedPart& part, const std::string& name) const {
    if (is_flags_part(part)) {
        return name == part.to.filename();
    }
    if (part.role == "stream") {
        // The name of a stream's directory ends with the time of its declaration.
        return Pattern(R"(_\d{13,}$)", {}).matches(name);
    }
    // The log is in the directory "quorum" itself if `wal_data_dir` names that.
    return (name == layout_.summary().node && name.contains('@')) ||
           Pattern(R"(^\d+\.(wal|tmp)$)", {}).matches(name);
}

std::vector<Path> SeparateDisks::owned_entries(const MovedPart& part, const Path& directory) const {
    std::vector<Path> entries;
    for (const auto& name : list_noatime(fs::canonical(directory))) {
        if (owns(part, name)) {
            entries.push_back(directory / name);
        }
    }
    return entries;
}

std::vector<Path> SeparateDisks::occupied() const {
    std::vector<Path> entries;
    for (const auto& part : parts_) {
        entries.append_range(owned_entries(part, disk_directory(part)));
    }
    return entries;
}

void SeparateDisks::throw_unless_available(bool force) const {
    for (const auto& part : parts_) {
        std::error_code error;
        const Path directory = fs::canonical(disk_directory(part), error);
        if (error) {
            throw Error(ErrorCode::usage,
                        "cannot restore to " + describe_disk(part) + ": " + error.message(),
                        std::string("The node kept data there. Mount that disk or create the "
                                    "directory, owned by RabbitMQ's user. Or ") +
                            single_directory_hint);
        }
        if (directory == target_.parent() && owns(part, target_.data_directory().filename())) {
            throw Error(
                ErrorCode::usage,
                "cannot restore to " + describe_disk(part) + ": it contains the data directory",
                std::string("Instead, ") + single_directory_hint);
        }
        if (const auto evidence = is_flags_part(part) ? std::nullopt : node_that_uses(directory)) {
            throw Error(ErrorCode::failed,
                        "a running node uses " + describe_disk(part) + ": " + *evidence,
                        "Stop that node first, or choose another target.");
        }
        if (!force && !owned_entries(part, directory).empty()) {
            throw Error(ErrorCode::usage, describe_disk(part) + " already has a node's data",
                        "Add --force, which moves that data aside without deleting it.");
        }
    }
}

void SeparateDisks::throw_unless_fits() const {
    const auto device_of = [](const Path& path) { return posix_file_system().space(path).device; };
    const auto target_device = device_of(target_.parent());
    std::map<std::uint64_t, std::uint64_t> needed{{target_device, layout_.space()}};
    for (const auto& part : parts_) {
        needed[target_device] -= layout_.space_of(part.role);
        needed[device_of(disk_directory(part))] += layout_.space_of(part.role);
    }
    throw_unless_space(target_.parent(), needed[target_device], target_.name());
    for (const auto& part : parts_) {
        throw_unless_space(disk_directory(part), needed[device_of(disk_directory(part))], part.to);
    }
}

void SeparateDisks::stage(const Path& staged_data, const Ownership& ownership) {
    for (const auto& part : parts_) {
        const Path directory = disk_staging(part);
        if (!fs::is_directory(fs::symlink_status(directory.parent_path()))) {
            make_directory(directory.parent_path());
            ownership.give(directory.parent_path());
        }
        staged_.push_back(directory);
        remove_tree(directory);
        make_directory(directory);
        if (!is_flags_part(part)) {
            make_link(staged_data / part.role, directory);
        }
    }
}

std::vector<Path> SeparateDisks::finish(const Path& staged_data, const Path& staged_feature_flags,
                                        const Ownership& ownership) {
    if (!is_there(staged_feature_flags)) {
        std::erase_if(parts_, is_flags_part);  // a salvage has skipped it
    }
    std::vector<Path> foreign;
    for (const auto& part : parts_) {
        const Path directory = disk_staging(part);
        if (is_flags_part(part)) {
            const Path file = directory / part.to.filename();
            write_at(open_target(file, O_WRONLY | O_CREAT | O_EXCL),
                     read_target(staged_feature_flags), 0, file);
            ownership.give(file);
        } else {
            remove_tree(staged_data / part.role);
            make_link(staged_data / part.role, part.to);
            ownership.give(staged_data / part.role);
        }
        for (const auto& name : list_noatime(directory)) {
            const Path path = disk_directory(part) / name;
            // The directories may be the same, or nested.
            const auto restores_it = [&](const MovedPart& other) {
                return other.to == path || (other.to == part.to && owns(other, name));
            };
            if (std::ranges::none_of(parts_, restores_it)) {
                foreign.push_back(path);
            }
        }
        sync_tree(directory);
    }
    return foreign;
}

std::vector<Path> SeparateDisks::publish(Renames& renames, const std::string& time,
                                         const Ownership& ownership) const {
    std::vector<Path> moved;
    for (const auto& part : parts_) {
        const Path directory = disk_directory(part);
        if (const auto replaced = owned_entries(part, directory); !replaced.empty()) {
            moved.push_back(name_aside(directory / restore_work_directory / part.role, time));
            make_directory(moved.back());
            ownership.give(moved.back());
            for (const Path& entry : replaced) {
                renames.rename(entry, moved.back() / entry.filename());
            }
            sync_target(moved.back());
            sync_target(moved.back().parent_path());
        }
        for (const Path& entry : owned_entries(part, disk_staging(part))) {
            renames.rename(entry, directory / entry.filename());
        }
        sync_target(fs::canonical(directory));
    }
    return moved;
}

}  // namespace hot_backup
