#include "sidecar/backup/node_files.hpp"

#include "sidecar/base/process_identity.hpp"
#include "sidecar/repository/format/names.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <system_error>

namespace hot_backup {
namespace {

// Of a path that may not exist as a whole yet.
std::filesystem::path resolved(const std::filesystem::path& path) {
    std::error_code error;
    const auto canonical = std::filesystem::weakly_canonical(path, error);
    return error ? path.lexically_normal() : canonical;
}

// A directory with the right path may be that of another node: one on this machine, when the node
// runs on another one, or one of this container, when it runs in another one.
void throw_unless_here(const NodeDescription& description) {
    struct stat status {};
    const bool seen = ::stat(description.data_dir.c_str(), &status) == 0;
    if (seen && status.st_ino == description.data_dir_inode &&
        this_process().boot_id == description.boot_id) {
        return;
    }
    throw Error(ErrorCode::failed,
                "the node's data directory " + description.data_dir +
                    " is not accessible from here" +
                    (seen ? ": that path is a different directory"
                          : ": " + std::system_category().message(errno)),
                "Run this on the node's host or in its container, as the node's user or as root. "
                "Or let the plugin create the backup.");
}

void throw_if_within(const Path& repository, const std::vector<CaptureRoot>& roots) {
    if (is_in_store(repository)) {
        return;
    }
    for (const auto& root : roots) {
        if (is_within(resolved(repository).native(), root.path.native())) {
            throw Error(ErrorCode::failed,
                        "the repository " + repository.string() +
                            " is inside the node's directory " + root.path.string(),
                        "Choose another location, preferably on another disk.");
        }
    }
}

}  // namespace

std::vector<CaptureRoot> roots_of(const NodeDescription& description, const Path& repository) {
    throw_unless_here(description);
    std::vector<CaptureRoot> roots{{"data", resolved(description.data_dir)}};
    for (const auto& directory : description.directories) {
        const auto path = resolved(directory.path);
        if (!is_within(path.native(), roots.front().path.native())) {
            roots.push_back({directory.role, path});
        }
    }
    throw_if_within(repository, roots);
    return roots;
}

std::vector<CaptureRoot> single_files_of(const NodeDescription& description) {
    const auto data_dir = resolved(description.data_dir);
    std::vector<CaptureRoot> files;
    for (const auto& file : description.files) {
        const auto path = resolved(file.path);
        if (!is_within(path.native(), data_dir.native())) {
            files.push_back({file.role, path});
        }
    }
    return files;
}

}  // namespace hot_backup
