// Local copy: a repository on the standby's machine with the backups that a promotion needs.
//
// A follower applies only what is in here, and deletes a backup only after the next one is applied.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/repository/repository.hpp"
#include "sidecar/standby/standby_state.hpp"

namespace hot_backup {

class LocalCopy {
public:
    // A promotion also accepts another node's copy on this machine.
    enum class Use { follow, promote };

    // An empty `parent` defaults to the location in the state, then the node's own disk, then the
    // user's temporary directory. Creates nothing. `standby` must outlive the object.
    LocalCopy(Broker& standby, const Path& parent, const std::optional<StandbyState>& state,
              Use use);

    const Path& directory() const noexcept { return directory_; }
    // One repository, or none if it does not exist or cannot be opened.
    const std::vector<Repository>& repositories() const noexcept { return repositories_; }
    // The error, if the local copy exists but cannot be opened.
    const std::optional<Error>& failure() const noexcept { return failure_; }
    // Whether the copy contains the backup with all of its parts.
    bool has(const std::string& backup) const;

    // Creates the repository for a follower. An existing one that the source's key does not open is
    // set aside until keep_only().
    void prepare(const Repository& source);
    // Transfers what is missing. Throws NotCopied if the backup is corrupt or gone, and Error
    // failed before the copy could raise the node's disk alarm.
    void fetch(const std::vector<Repository>& sources, const std::string& backup);
    // Verifies the backup, and repairs it from the sources. Error damaged: that was not possible.
    void verify(const std::vector<Repository>& sources, const std::string& backup);
    // Deletes all other backups. Does nothing unless the copy contains one of `backups`.
    void keep_only(const std::set<std::string>& backups);

private:
    std::unique_ptr<Lock> lock() const;
    Path set_aside() const { return directory_.string() + ".old"; }

    Broker& standby_;
    Path directory_;
    std::vector<Repository> repositories_;
    std::optional<Error> failure_;
};

}  // namespace hot_backup
