#include "sidecar/contents/replay/backup_chain.hpp"

#include "sidecar/repository/maintenance/undo_window.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A backup's log says whether the node's undo log was on.
bool misses_undo_log(LoggedBackup& backup, const std::string& node) {
    const auto* part = backup.node(node);
    return part == nullptr ||
           (undo_content_of(*part) == UndoContent::needed && !backup.undo_logs().contains(node));
}

}  // namespace

std::shared_ptr<LoggedBackup> BackupChain::open(std::size_t index) {
    if (const auto found = std::ranges::find(open_, index, &decltype(open_)::value_type::first);
        found != open_.end()) {
        std::rotate(open_.begin(), found, found + 1);
    } else {
        before_read_(0);
        const LoggedBackup::Options options{
            .before_read = [this](std::uint64_t size) { before_read_(size); }, .shared = &shared_};
        open_.emplace_front(index, std::make_shared<LoggedBackup>(
                                       find_backup_set(repositories_, ids_.at(index)), options));
        open_.resize(std::min(open_.size(), most_open_));
    }
    return open_.front().second;
}

std::optional<std::size_t> BackupChain::late_undo_log(std::size_t index, const std::string& node) {
    const std::pair key(index, node);
    if (const auto known = late_undo_logs_.find(key); known != late_undo_logs_.end()) {
        return known->second;
    }
    if (!misses_undo_log(*open(index), node)) {
        return std::nullopt;
    }
    return late_undo_logs_.emplace(key, next_undo_log(index, node)).first->second;
}

// An unreadable backup is skipped. If it has the node's table, the next table begins after it.
std::optional<std::size_t> BackupChain::next_undo_log(std::size_t index, const std::string& node) {
    for (auto next = index + 1; next < ids_.size(); ++next) {
        try {
            if (const auto backup = open(next); !misses_undo_log(*backup, node)) {
                return backup->undo_logs().contains(node) ? std::optional(next) : std::nullopt;
            }
        } catch (const Error& error) {
            if (!is_about_backup(error)) {
                throw;
            }
        }
    }
    return std::nullopt;
}

}  // namespace hot_backup
