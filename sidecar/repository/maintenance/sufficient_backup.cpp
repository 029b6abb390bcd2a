#include "sidecar/repository/maintenance/sufficient_backup.hpp"

#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/lineage/timeline.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

enum class Sufficiency { sufficient, lacks_part, unusable };

Sufficiency sufficiency_of(const std::vector<Repository>& repositories, const std::string& id,
                           const PartsSuffice& suffice) {
    try {
        return suffice(find_backup_set(repositories, id)) ? Sufficiency::sufficient
                                                          : Sufficiency::lacks_part;
    } catch (const Error& error) {
        if (error.code() == ErrorCode::not_found) {
            return Sufficiency::lacks_part;  // the only one with the metadata
        }
        if (error.code() != ErrorCode::usage && error.code() != ErrorCode::damaged) {
            throw;
        }
        return Sufficiency::unusable;
    }
}

bool may_stand_in(const BackupOrigin& earlier, const BackupOrigin& newest,
                  const BackupSelector& wanted) {
    const bool is_wanted = earlier.matches(wanted.source) &&
                           earlier.instant <= wanted.moment.value_or(earlier.instant);
    return earlier.position < newest.position && earlier.of_cluster &&
           earlier.skipped_because.empty() && is_in_history_of(earlier, newest) && is_wanted;
}

}  // namespace

bool has_all_parts(const BackupSet& backup) {
    return backup.unavailable.empty();
}

const BackupOrigin& find_sufficient_backup(const std::vector<Repository>& repositories,
                                           const BackupSelection& selection,
                                           const BackupSelector& wanted,
                                           const PartsSuffice& suffice) {
    const BackupOrigin& newest = *selection.chosen;
    // A part that is gone from where it was created is corruption, which the request reports.
    if (newest.absent_parts.empty() || !newest.is_cluster_copy_in(repositories.front())) {
        return newest;
    }
    const BackupOrigin* best = &newest;
    auto best_parts = listed_parts(repositories, newest);
    const bool is_completed = std::ranges::includes(best_parts, newest.absent_parts);
    if (is_completed ||
        sufficiency_of(repositories, newest.id, suffice) != Sufficiency::lacks_part) {
        return newest;
    }
    // A node may have failed to copy thousands of backups, so each set of parts is tried once.
    std::vector<std::set<std::string>> tried{best_parts};
    for (const BackupOrigin& earlier : selection.origins->readable | std::views::reverse) {
        if (!may_stand_in(earlier, newest, wanted)) {
            continue;
        }
        const auto parts = listed_parts(repositories, earlier);
        const auto has_these = [&](const auto& other) {
            return std::ranges::includes(other, parts);
        };
        if (std::ranges::none_of(tried, has_these)) {
            tried.push_back(parts);
            const auto result = sufficiency_of(repositories, earlier.id, suffice);
            if (result == Sufficiency::sufficient) {
                return earlier;
            }
            if (result == Sufficiency::lacks_part && std::ranges::includes(parts, best_parts)) {
                best = &earlier;
                best_parts = parts;
            }
        }
        if (earlier.absent_parts.empty()) {
            break;
        }
    }
    return *best;
}

}  // namespace hot_backup
