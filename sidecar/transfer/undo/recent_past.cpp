#include "sidecar/transfer/undo/recent_past.hpp"

#include "sidecar/contents/removals/removal_search.hpp"
#include "sidecar/definitions/backup_diff.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class LeadDeadline {
public:
    bool has_passed() const { return std::chrono::steady_clock::now() > end_; }

private:
    std::chrono::steady_clock::time_point end_ =
        std::chrono::steady_clock::now() + std::chrono::seconds(2);
};

// From the files, because recorded counts may lag behind an accident. Nothing if it is unknown, or
// for a stream, which only its retention shortens.
std::optional<std::uint64_t> stored_depth(BackupQueues& files, const QueueName& queue) {
    if (!files.is_durable(queue) || files.is_stream(queue) || !files.has_members(queue)) {
        return std::nullopt;
    }
    return files.open(queue)->counts().messages;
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
    constexpr std::uint64_t notable_loss = 10;
    const LeadDeadline deadline;
    std::optional<ShrunkenQueue> found;
    search_back([&](std::size_t index, LoggedBackup& backup) {
        if (index + 1 == chain_.ids().size()) {
            return false;
        }
        const auto later = chain_.open(index + 1);
        for (const auto& queue : queues) {
            const auto before = stored_depth(backup.files(), queue).value_or(0);
            const auto after =
                before == 0 ? 0 : stored_depth(later->files(), queue).value_or(before);
            const bool is_notable = before >= after + notable_loss;
            if (is_notable || (before > after && !found)) {
                found = ShrunkenQueue{{index, queue, before}, after};
            }
            if (is_notable || deadline.has_passed()) {
                return true;
            }
        }
        return false;
    });
    return found;
}

std::optional<RemovedDefinitions> RecentPast::last_removed_definitions(
    const std::function<bool(const RemovedDefinitions&)>& is_wanted) const {
    const auto last = chain_.ids().size() - 1;
    std::optional<RemovedDefinitions> found;
    search_back([&](std::size_t index, LoggedBackup& backup) {
        // Metadata that was derived from a stopped node's files has only the queues.
        if (index == last) {
            return static_cast<bool>(backup.set().with_metadata().summary.not_bootable);
        }
        const auto newest = chain_.open(last);
        auto before = backup.files().metadata();
        auto after = newest->files().metadata();
        RemovedDefinitions removed{index,
                                   diff_definitions(before, after, backup.set().rabbitmq_version)};
        std::erase_if(removed.definitions, [](const Difference& difference) {
            return !difference.found.is_null() || !difference.excuse.empty();
        });
        if (!removed.definitions.empty() && is_wanted(removed)) {
            found = std::move(removed);
        }
        return found.has_value();
    });
    return found;
}

const BackupOrigin* last_backup_of_former_host(const std::vector<BackupOrigin>& origins,
                                               const std::string& own) {
    const auto own_origin = std::ranges::find(origins, own, &BackupOrigin::id);
    if (own_origin == origins.end()) {
        return nullptr;
    }
    const auto lineages = lineages_of(origins);
    const auto& ours = lineages[own_origin->lineage];
    const auto found = std::find_if(origins.rbegin(), origins.rend(), [&](const BackupOrigin& one) {
        const auto& theirs = lineages[one.lineage];
        const bool had_ended = theirs.newest().position < ours.oldest().position;
        return one.queues > 0 && had_ended && !theirs.shares_name_with(ours);
    });
    return found == origins.rend() ? nullptr : &*found;
}

}  // namespace hot_backup
