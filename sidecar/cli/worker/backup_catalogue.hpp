// Backup catalogue: the list of one repository's backups, which a worker keeps for the plugin.
//
// It follows the repository with `list --changes`, so it describes each backup only when that has
// changed. The broker gets a summary of a fixed size, and the answers to its queries.
#pragma once

#include "sidecar/cli/worker/listed_backup.hpp"

#include <chrono>
#include <functional>

namespace hot_backup {

class BackupCatalogue {
public:
    // Runs `list --json --changes --unless STAMP`, and passes each line to the sink.
    using Lister = std::function<void(const std::string& stamp,
                                      const std::function<void(std::string_view)>& sink)>;

    void refresh(const Lister& list);
    // The repository's space if its list still has this stamp. That needs no catalogue.
    static std::optional<Json> space_if_unchanged(const Lister& list, const std::string& stamp);

    // Oldest first.
    const std::vector<ListedBackup>& backups() const { return backups_; }
    const ListedBackup* find(const std::string& id) const;
    // It changes with the list. `no_stamp`: the repository could not be read.
    const std::string& stamp() const { return stamp_; }
    bool has_error() const { return !error_.is_null(); }
    // rabbit_hot_backup_catalogue:summary().
    Json summary() const;

    static constexpr const char* no_stamp = "none";

private:
    struct Lines;

    // False if the changes do not suffice, and all backups must be listed.
    bool apply(Lines lines);
    bool merge(Lines& lines);
    void relate_backups();

    std::vector<ListedBackup> backups_;
    std::string stamp_ = no_stamp;
    Json error_;
    Json repository_ = Json::object();  // its space, and whether it is encrypted
    Json assessment_ = Json::object();
    Json totals_ = Json::object();
    std::chrono::steady_clock::time_point listed_;
};

}  // namespace hot_backup
