#include "sidecar/undo/plan/unrecorded_discard.hpp"

#include "sidecar/definitions/records.hpp"
#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/plan/discard_cause.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Reads the definitions again only if the policies differ.
class PastLimits {
public:
    explicit PastLimits(const QueueName& queue) : queue_(as_exported(queue_key(queue))) {}

    DiscardLimits in(LoggedBackup& backup) {
        auto metadata = backup.files().metadata();
        const auto policies = metadata.digest_of(Category::policies).hex() +
                              metadata.digest_of(Category::parameters).hex();
        const auto [known, is_new] = by_policies_.try_emplace(policies);
        if (is_new) {
            const auto set =
                read_definitions(metadata, backup.set().rabbitmq_version, {{queue_.vhost}});
            if (set.contains(queue_)) {
                known->second = discard_limits_of(
                    QueuePolicies(set).settings_of(queue_.resource(), set.at(queue_)));
            }
        }
        return known->second;
    }

private:
    DefinitionKey queue_;
    std::map<std::string, DiscardLimits> by_policies_;
};

std::uint64_t policy_version_in(LoggedBackup& backup, const QueueName& name) {
    std::uint64_t version = 0;
    backup.files().metadata().for_each(Category::queues, [&](const erlang::Term& record) {
        const auto queue = queue_of(record);
        if (queue.resource.vhost == name.vhost && queue.resource.name == name.name) {
            version = queue.policy_version;
        }
    });
    return version;
}

bool is_hit_by_new_limit(const DiscardSigns& signs) {
    const auto unexplained = unexplained_departures(signs.traffic);
    const bool is_full = signs.present.max_length && signs.depth >= *signs.present.max_length;
    return opens_discard_window(signs.usual, signs.present) && unexplained != 0U &&
           (is_full || unexplained >= smallest_notable_loss);
}

// Rejections, the TTLs of messages and consumers of other protocols also cause these.
bool has_unusual_departures(const DiscardSigns& signs) {
    const auto unexplained = unexplained_departures(signs.traffic);
    if (!unexplained || !signs.traffic.channels) {
        return false;
    }
    const auto [published, consumed] = *signs.traffic.channels;
    const bool has_uncounted_clients =
        (signs.has_consumers && consumed == 0) || published < signs.traffic.own->arrived;
    return signs.usual == DiscardLimits() && !has_uncounted_clients &&
           unexplained >= std::max(smallest_notable_loss, consumed);
}

}  // namespace

std::string explain_discard_signs(const DiscardSigns& signs) {
    if (is_hit_by_new_limit(signs)) {
        return "its limits had changed, and have probably discarded messages";
    }
    const bool had_passing_policy = signs.policy_changes >= 2;
    if (had_passing_policy && has_unusual_departures(signs)) {
        return std::to_string(*unexplained_departures(signs.traffic)) +
               " messages left it that no consumer acknowledged";
    }
    return {};
}

std::optional<ResultGap> find_unrecorded_discard(BackupChain& chain, const RemovalEvent& purge,
                                                 const std::vector<std::size_t>& backups) {
    PastLimits limits(purge.name);
    std::optional<DiscardLimits> usual;
    for (const auto index : backups) {
        const auto earlier = index > purge.after ? open_if_readable(chain, index - 1) : nullptr;
        if (!earlier) {
            continue;
        }
        const auto later = chain.open(index);
        const BackupInterval interval{chain, purge.name, index - 1, index, earlier, later};
        if (!usual) {
            usual = limits.in(*chain.open(purge.after));
        }
        DiscardSigns signs{
            .usual = *usual, .present = limits.in(*later), .traffic = interval.traffic()};
        for (const auto& backup : {earlier, later}) {
            const auto& counts = backup->recorded().of(purge.name);
            signs.depth = std::max(signs.depth, counts.ready.value_or(0));
            signs.has_consumers = signs.has_consumers || counts.unacknowledged > 0U;
        }
        // This reads the records of all queues, so it is done only where it matters.
        if (has_unusual_departures(signs)) {
            const auto first = policy_version_in(*chain.open(purge.after), purge.name);
            signs.policy_changes = std::max(policy_version_in(*later, purge.name), first) - first;
        }
        if (auto cause = explain_discard_signs(signs); !cause.empty()) {
            return ResultGap{interval.from(), interval.to(), std::move(cause)};
        }
    }
    return std::nullopt;
}

}  // namespace hot_backup
