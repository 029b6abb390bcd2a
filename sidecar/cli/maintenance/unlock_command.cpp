#include "sidecar/cli/commands.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {
namespace {

// The lock, the leases of a cluster backup, and the claims that are the lock in object storage.
std::size_t count_locks(FileSystem& file_system, const Path& directory) {
    std::size_t count = file_system.probe(directory / "lock") ? 1 : 0;
    for (const char* name : {"writers", "lock.claims"}) {
        if (is_in_store(directory) || file_system.status(directory / name)) {
            count += file_system.list(directory / name).size();
        }
    }
    return count;
}

}  // namespace

// Taking the lock removes exactly those that are provably stale, and fails on any other.
ExitCode unlock_command(const Arguments& arguments, Output& output) {
    const auto directory = absolute_directory(arguments.repository);
    auto& file_system = storage_of(directory);
    try {
        Repository::open(file_system, directory, KeySource{});
    } catch (const NoKey&) {
        // Locks are not encrypted.
    }
    const auto found = count_locks(file_system, directory);
    // An idle repository is not locked even briefly: that could make a backup fail.
    if (found > 0) {
        const Lock lock(file_system, directory, "unlock");
    }
    output.line(found == 0 ? "the repository is not locked"
                           : "removed " + plural(found, "stale lock", "stale locks"));
    output.summary({{"removed", found}});
    return exit_done;
}

}  // namespace hot_backup
