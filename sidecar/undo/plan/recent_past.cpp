#include "sidecar/undo/plan/recent_past.hpp"

#include "sidecar/definitions/backup_diff.hpp"
#include "sidecar/undo/events/gone_messages.hpp"
#include "sidecar/undo/events/removal_search.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class LeadDeadline {
public:
    bool has_passed() const { return std::chrono::steady_clock::now() > end_; }

private:
    std::chrono::steady_clock::time_point end_ =
        std::chrono::steady_clock::now() + lead_search_time;
};

// Only its retention shortens a stream.
bool has_stored_backlog(BackupQueues& files, const QueueName& queue) {
    return files.is_durable(queue) && !files.is_stream(queue) && files.has_members(queue);
}

// From the files, because recorded counts may lag behind an accident.
std::optional<ShrunkenQueue> loss_after(BackupChain& chain, std::size_t backup,
                                        const QueueName& queue) {
    const auto earlier = chain.open(backup);
    const auto later = chain.open(backup + 1);
    if (!has_stored_backlog(earlier->files(), queue) ||
        !has_stored_backlog(later->files(), queue)) {
        return std::nullopt;
    }
    const auto before = earlier->files().open(queue);
    if (before->counts().messages == 0) {
        return std::nullopt;
    }
    const auto after = later->files().open(queue);
    auto gone = gone_positions(*before, *after, KeySampling::ends);
    if (gone.empty()) {
        return std::nullopt;
    }
    return ShrunkenQueue{
        {backup, queue, before->counts().messages}, after->counts().messages, std::move(gone)};
}

// From the weakest lead to the strongest.
enum class LossWeight { few_gone, many_replaced, depth_fell };

LossWeight weight_of_loss(const ShrunkenQueue& loss) {
    if (loss.has_fallen()) {
        return LossWeight::depth_fell;
    }
    return loss.gone.size() >= smallest_notable_loss ? LossWeight::many_replaced
                                                     : LossWeight::few_gone;
}

}  // namespace

void RecentPast::search_back(const std::function<bool(std::size_t, LoggedBackup&)>& is_found) const
    try {
    const LeadDeadline deadline;
    const auto count = chain_.ids().size();
    for (auto index = count; index-- > 0;) {
        const auto backup = chain_.open(index);
        if (is_found(index, *backup) || backup->set().instant <= since_) {
            return;
        }
        const bool has_compared = index + 1 < count;
        if (has_compared && deadline.has_passed()) {
            return;
        }
    }
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
}

std::set<QueueName> RecentPast::queues() const {
    std::set<QueueName> names;
    search_back([&](std::size_t, LoggedBackup& backup) {
        names.merge(backup.logged_queues());
        for (const auto& [name, definition] : backup.files().definitions()) {
            names.insert(name);
        }
        return false;
    });
    return names;
}

std::set<QueueName> RecentPast::exchanges() const {
    std::set<QueueName> names;
    search_back([&](std::size_t, LoggedBackup& backup) {
        names.merge(vhosts_and_exchanges(backup));
        return false;
    });
    return names;
}

std::optional<CountedQueue> RecentPast::last_omitted_transient(const QueueName& queue) const {
    std::optional<CountedQueue> found;
    search_back([&](std::size_t index, LoggedBackup& backup) {
        const auto omitted = backup.recorded().of(queue).transient_omitted.value_or(0);
        if (omitted > 0) {
            found = CountedQueue{index, queue, omitted};
        }
        return found.has_value();
    });
    return found;
}

std::optional<ShrunkenQueue> RecentPast::last_shrunken(const std::vector<QueueName>& queues) const {
    const LeadDeadline deadline;
    std::optional<ShrunkenQueue> found;
    search_back([&](std::size_t index, LoggedBackup&) {
        if (index + 1 == chain_.ids().size()) {
            return false;
        }
        for (const auto& queue : queues) {
            auto loss = loss_after(chain_, index, queue);
            if (loss && (!found || weight_of_loss(*loss) > weight_of_loss(*found))) {
                found = std::move(loss);
            }
            if ((found && found->has_fallen()) || deadline.has_passed()) {
                return true;
            }
        }
        return false;
    });
    return found;
}

std::vector<Withdrawal> RecentPast::withdrawals(const QueueName& queue) const {
    std::vector<Withdrawal> found;
    search_back([&](std::size_t index, LoggedBackup& backup) {
        if (backup.set().instant <= since_) {
            return true;
        }
        for (auto& withdrawal : find_withdrawals(chain_, index, queue)) {
            if (withdrawal.event.to >= since_) {
                withdrawal.event.locate = {};
                found.push_back(std::move(withdrawal));
            }
        }
        return false;
    });
    return found;
}

std::optional<std::size_t> RecentPast::last_with_removed_definitions(
    const std::function<bool(std::size_t)>& is_wanted) const {
    const auto last = chain_.ids().size() - 1;
    std::optional<std::size_t> found;
    search_back([&](std::size_t index, LoggedBackup& backup) {
        // Metadata that was derived from a stopped node's files has only the queues.
        if (index == last) {
            return static_cast<bool>(backup.set().with_metadata().summary.not_bootable);
        }
        const auto newest = chain_.open(last);
        auto before = backup.files().metadata();
        auto after = newest->files().metadata();
        const auto differences = diff_definitions(before, after, backup.set().rabbitmq_version);
        const auto is_removal = [](const Difference& difference) {
            return difference.found.is_null() && difference.excuse.empty();
        };
        if (std::ranges::any_of(differences, is_removal) && is_wanted(index)) {
            found = index;
        }
        return found.has_value();
    });
    return found;
}

std::optional<FormerDataLead> find_former_data(const std::vector<BackupOrigin>& origins,
                                               const std::string& own) {
    const auto own_origin = std::ranges::find(origins, own, &BackupOrigin::id);
    if (own_origin == origins.end()) {
        return std::nullopt;
    }
    const auto lineages = lineages_of(origins);
    const auto& ours = lineages[own_origin->lineage];
    const auto found = std::find_if(origins.rbegin(), origins.rend(), [&](const BackupOrigin& one) {
        const auto& theirs = lineages[one.lineage];
        const bool had_ended = theirs.newest().position < ours.oldest().position;
        const bool is_acknowledged = std::ranges::contains(ours.newest().supersedes, one.identity);
        return one.queues > 0 && had_ended && !is_acknowledged;
    });
    if (found == origins.rend()) {
        return std::nullopt;
    }
    return FormerDataLead{*found, lineages[found->lineage].shares_name_with(ours)};
}

}  // namespace hot_backup
