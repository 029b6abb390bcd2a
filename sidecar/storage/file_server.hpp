// File server quirks: file systems and file servers add entries to directories, and some refuse to
// change modes and owners.
#pragma once

#include <string_view>

namespace hot_backup {

// On a node's separate disk: the files that a restore stages or has replaced. It counts as an entry
// of the file server, so that it is not mistaken for the node's data.
inline constexpr std::string_view restore_work_directory = ".hot-backup-restore";

// Whether a directory entry of this name was made by the file system, a file server or its clients:
// lost+found, .snapshot, @eaDir, .nfs0001, .DS_Store. Neither RabbitMQ nor this program uses such a
// name, so these are never read, backed up, counted or deleted.
bool is_file_server_entry(std::string_view name) noexcept;

// Whether chmod or chown failed with this errno because the file system does not do that, as SMB,
// WebDAV and some NFS exports do not.
bool is_attribute_refused(int error_number) noexcept;

}  // namespace hot_backup
