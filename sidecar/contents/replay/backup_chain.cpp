#include "sidecar/contents/replay/backup_chain.hpp"

#include <algorithm>

namespace hot_backup {

std::shared_ptr<LoggedBackup> BackupChain::open(std::size_t index) {
    if (const auto found = std::ranges::find(open_, index, &decltype(open_)::value_type::first);
        found != open_.end()) {
        std::rotate(open_.begin(), found, found + 1);
    } else {
        before_read_(0);
        const LoggedBackup::Options options{
            .before_read = [this](std::uint64_t size) { before_read_(size); },
            .shared_logs = &shared_logs_};
        open_.emplace_front(index, std::make_shared<LoggedBackup>(
                                       find_backup_set(repositories_, ids_.at(index)), options));
        open_.resize(std::min(open_.size(), most_open_));
    }
    return open_.front().second;
}

}  // namespace hot_backup
