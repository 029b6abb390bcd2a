#include "sidecar/storage/file_server.hpp"

#include <algorithm>
#include <array>
#include <cerrno>

namespace hot_backup {
namespace {

constexpr auto server_names = std::to_array<std::string_view>(
    {// Local file systems.
     "lost+found", "aquota.user", "aquota.group", "quota.user", "quota.group", ".zfs", ".snapshots",
     // NetApp, Isilon, Dell, CephFS, GlusterFS, Samba.
     ".snapshot", "~snapshot", ".ckpt", ".etc", ".snap", ".trashcan", ".glusterfs", ".recycle",
     // Synology, QNAP.
     "@eaDir", "@tmp", "@sharebin", "#recycle", "#snapshot", "@Recycle", "@Recently-Snapshot",
     ".streams",
     // Windows.
     "$RECYCLE.BIN", "System Volume Information", "Thumbs.db", "desktop.ini", "Desktop.ini",
     // macOS.
     ".DS_Store", ".fseventsd", ".Spotlight-V100", ".TemporaryItems", ".DocumentRevisions-V100",
     "Network Trash Folder", "Temporary Items",
     // KDE, Syncthing.
     ".directory", ".stfolder", ".stversions", ".stignore"});

// The first three are files that were deleted while open.
constexpr auto server_prefixes = std::to_array<std::string_view>(
    {".nfs", ".smb", ".fuse_hidden", "._", ".Apple", ".Trash", ".@", ".Syno"});

}  // namespace

bool is_file_server_entry(std::string_view name) noexcept {
    return name == restore_work_directory || std::ranges::contains(server_names, name) ||
           (name.starts_with('.') &&
            std::ranges::any_of(server_prefixes,
                                [&](std::string_view prefix) { return name.starts_with(prefix); }));
}

bool is_attribute_refused(int error_number) noexcept {
    return error_number == EPERM || error_number == EACCES || error_number == EOPNOTSUPP ||
           error_number == ENOSYS || error_number == EINVAL;
}

}  // namespace hot_backup
