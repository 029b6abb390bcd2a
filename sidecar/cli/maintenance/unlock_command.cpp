#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"

#include <set>

namespace hot_backup {
namespace {

struct UnlockArguments {
    RepositoryArguments repository;
};

void bind_unlock(CLI::App& command, UnlockArguments& arguments) {
    add_repository(command, arguments.repository);
}

// Taking the lock removes exactly those that are provably stale, and fails on any other.
ExitCode unlock_command(const UnlockArguments& arguments, Output& output) {
    const auto directory = absolute_directory(arguments.repository.path);
    auto& file_system = storage_of(directory);
    try {
        Repository::open(file_system, directory, KeySource{});
    } catch (const NoKey&) {
        // Locks are not encrypted.
    }
    const auto found = list_locks(file_system, directory);
    auto removed = found.size();
    // An idle repository is not locked even briefly: that could make a backup fail.
    if (!found.empty()) {
        NodeAudit audit(directory, {}, output);
        const Lock lock(file_system, directory, "unlock");
        audit.add("unlock");
        for (const Path& path : found) {
            if (path != lock.path() && file_system.probe(path)) {
                output.warning("cannot remove the stale lock " + path.string() +
                               "; it does not block backups");
                --removed;
            }
        }
    }
    output.line(found.empty() ? "the repository is not locked"
                              : "removed " + plural(removed, "stale lock", "stale locks"));
    output.summary({{"removed", removed}});
    return exit_done;
}

}  // namespace

void define_unlock(Commands& commands) {
    commands.add<UnlockArguments>({
        .name = "unlock",
        .description = "Remove stale locks. Never removes a lock that may be in use.",
        .examples = "  sudo rabbitmq-hot-backup unlock\n",
        .bind = bind_unlock,
        .run = unlock_command,
    });
}

}  // namespace hot_backup
