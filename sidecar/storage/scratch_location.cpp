#include "sidecar/storage/scratch_location.hpp"

#include "sidecar/base/environment.hpp"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>

namespace hot_backup {
namespace {

// In the order of preference; never empty.
std::vector<Path> default_scratch_parents() {
    std::vector<Path> parents;
    if (const auto chosen = environment_value("TMPDIR")) {
        parents.emplace_back(*chosen);
    }
    const Path mnesia_base = environment_value("RABBITMQ_MNESIA_BASE").value_or("");
    for (const Path& parent : {Path("/var/tmp"), mnesia_base, Path("/var/lib/rabbitmq/mnesia")}) {
        if (::access(parent.c_str(), W_OK | X_OK) == 0) {
            parents.push_back(parent);
        }
    }
    if (parents.empty()) {
        parents.emplace_back("/var/tmp");
    }
    return parents;
}

}  // namespace

Path default_scratch_parent() {
    return default_scratch_parents().front();
}

Path scratch_directory_on_disk(const std::optional<std::string>& chosen) {
    const auto candidates = chosen ? std::vector{Path(*chosen)} : default_scratch_parents();
    const auto on_disk = std::ranges::find_if_not(candidates, is_in_memory);
    if (on_disk == candidates.end()) {
        throw Error(ErrorCode::failed, candidates.front().string() + " is in memory",
                    "Specify a directory on a disk with --scratch or TMPDIR.");
    }
    return *on_disk;
}

bool is_in_memory(const Path& directory) {
    struct statfs status {};
    return ::statfs(directory.c_str(), &status) == 0 &&
           (status.f_type == TMPFS_MAGIC || status.f_type == RAMFS_MAGIC);
}

}  // namespace hot_backup
