// Source backups: finds the backup that a standby is to apply, at the cost of a listing.
#pragma once

#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/standby/source_choice.hpp"

#include <map>

namespace hot_backup {

class SourceBackups {
public:
    // The first repository has the backups, and others may have parts. They outlive the object.
    explicit SourceBackups(const std::vector<Repository>& repositories)
        : repositories_(repositories), repository_(repositories.front()) {}

    // As choose_source_backup().
    SourceChoice choose(const StandbyState& state, std::optional<Timestamp> until);

private:
    // The ID of the cluster backup if the manifest is a part of one, otherwise `manifest_id`.
    const std::string& whole_of(const std::string& manifest_id);
    const std::optional<BackupOrigin>& origin(const std::string& id);

    const std::vector<Repository>& repositories_;
    const Repository& repository_;
    std::map<std::string, std::optional<BackupOrigin>> origins_;  // none: it cannot be followed
    std::map<std::string, std::string> wholes_;
};

}  // namespace hot_backup
