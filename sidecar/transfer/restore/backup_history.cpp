#include "sidecar/transfer/restore/backup_history.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/contents/replay/logged_backup.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/repository/maintenance/missing_data.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// Thousands of backups may share a flaw. After this many, only those without any are opened.
constexpr std::size_t most_flawed_attempts = 20;

bool lists_majority(const std::set<std::string>& parts, const std::vector<std::string>& members) {
    const auto listed = std::ranges::count_if(
        members, [&](const std::string& member) { return parts.contains(member); });
    return 2 * static_cast<std::size_t>(listed) > members.size();
}

}  // namespace

OpenedBackup::OpenedBackup(const std::vector<Repository>& all, const std::string& id,
                           const Poll& poll)
    : repositories(all),
      set(find_backup_set(all, id)),
      files(set, [poll](std::uint64_t) { poll(); }),
      gaps(set, [](const std::string&) {}) {}

bool lacks_packs(const BackupSet& backup) {
    return std::ranges::any_of(backup.nodes, [](const BackedUpNode& node) {
        return !backups_with_missing_packs(*node.repository, node.backup).empty();
    });
}

std::optional<Error> find_missing_definitions(const std::vector<Repository>& repositories,
                                              const std::string& id) try {
    if (const auto backup = find_backup_set(repositories, id); lacks_packs(backup)) {
        BackupQueues(backup, [](std::uint64_t) { throw_if_interrupted(); }).definitions();
    }
    return std::nullopt;
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return error;
}

const std::vector<BackupHistory::Candidate>& BackupHistory::candidates() {
    if (candidates_) {
        return *candidates_;
    }
    auto& found = candidates_.emplace();
    const auto origins = read_origins(repositories_.front()).readable;
    const auto history = history_up_to(origins, chosen_);
    if (history.empty()) {
        return found;
    }
    const auto& chosen = *history.back();
    for (const auto* origin : history | std::views::reverse | std::views::drop(1)) {
        found.push_back({&repositories_, *origin});
    }
    copy_ = open_copy_ ? open_copy_() : std::vector<Repository>();
    if (!copy_.empty()) {
        for (auto& origin : read_origins(copy_.front()).readable) {
            if (origin.identity == chosen.identity && origin.timeline == chosen.timeline &&
                origin.instant <= chosen.instant) {
                found.push_back({&copy_, std::move(origin)});
            }
        }
    }
    std::erase_if(found, [](const auto& one) { return !one.origin.skipped_because.empty(); });
    std::ranges::stable_sort(found, std::greater(),
                             [](const Candidate& one) { return one.origin.sequence; });
    return found;
}

bool BackupHistory::is_flawless(const Candidate& candidate) {
    return !candidate.origin.lacks_messages &&
           std::ranges::none_of(*candidate.repositories, [&](const Repository& repository) {
               if (!without_packs_.contains(&repository)) {
                   without_packs_[&repository] = backups_with_missing_packs(repository);
               }
               return without_packs_.at(&repository).contains(candidate.origin.id);
           });
}

std::shared_ptr<OpenedBackup> BackupHistory::open(std::size_t candidate) {
    auto backup = opened_[candidate].lock();
    if (!backup) {
        const auto& [repositories, origin] = candidates().at(candidate);
        backup = std::make_shared<OpenedBackup>(*repositories, origin.id, poll_);
        opened_[candidate] = backup;
        recent_.push_back(backup);
    }
    if (recent_.size() > most_flawed_attempts + 1) {
        recent_.pop_front();
    }
    return backup;
}

std::shared_ptr<OpenedBackup> BackupHistory::find_last(
    const QueueName& queue, BackupQueues& chosen,
    const std::function<bool(OpenedBackup&)>& is_acceptable) {
    const auto& definition = chosen.definitions().at(queue);
    const auto members = definition.type.is_replicated() ? definition.placement.members
                                                         : std::vector{definition.placement.leader};
    std::size_t attempts = 0;
    for (std::size_t index = 0; index < candidates().size(); ++index) {
        poll_();
        const auto& candidate = candidates()[index];
        const bool has_nodes =
            !candidate.origin.of_cluster ||
            lists_majority(listed_parts(*candidate.repositories, candidate.origin), members);
        if (!has_nodes || (++attempts > most_flawed_attempts && !is_flawless(candidate))) {
            continue;
        }
        try {
            auto backup = open(index);
            const auto& definitions = backup->files.definitions();
            const auto earlier = definitions.find(queue);
            if (earlier == definitions.end() || earlier->second.type != definition.type) {
                return nullptr;  // the queue is younger
            }
            if (is_acceptable(*backup)) {
                return backup;
            }
        } catch (const Error& error) {
            if (!is_about_backup(error)) {
                throw;
            }
        }
    }
    return nullptr;
}

std::optional<BackupOrigin> BackupHistory::find_last_with_definitions() {
    std::size_t attempts = 0;
    for (const auto& candidate : candidates()) {
        const bool is_worth_opening =
            candidate.repositories == &repositories_ &&
            (++attempts <= most_flawed_attempts || is_flawless(candidate));
        if (is_worth_opening && !find_missing_definitions(repositories_, candidate.origin.id)) {
            return candidate.origin;
        }
    }
    return std::nullopt;
}

std::optional<Period> BackupHistory::period_at(Timestamp moment) const {
    const auto origins = read_origins(repositories_.front()).readable;
    const auto chosen = std::ranges::find(origins, chosen_, &BackupOrigin::id);
    const auto next = std::find_if(chosen, origins.end(), [&](const BackupOrigin& origin) {
        return origin.instant > moment && origin.skipped_because.empty() &&
               origin.timeline == chosen->timeline && is_in_history_of(*chosen, origin);
    });
    if (next == origins.end()) {
        return std::nullopt;
    }
    Period period{
        .since = moment, .until = moment, .later = {next->id}, .earlier = {chosen_}, .as_of = true};
    add_message_log(period, origins);
    return period;
}

}  // namespace hot_backup
