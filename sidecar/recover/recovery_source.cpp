#include "sidecar/recover/recovery_source.hpp"

#include "sidecar/repository/lineage/backup_choice.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

class RecoverySourceChooser {
public:
    RecoverySourceChooser(const std::vector<BackupOrigin>& origins,
                          const std::vector<BrokerSuccession>& successions,
                          const RecoveryTarget& target)
        : origins_(origins),
          successions_(successions),
          history_(origins, successions),
          target_(target) {}

    RecoverySource choose(const std::string& source) const {
        if (const auto named = std::ranges::find(origins_, source, &BackupOrigin::id);
            named != origins_.end()) {
            return begun_before({named->identity}).value_or(relate_to_target(*named));
        }
        const auto family = family_of(source);
        if (const auto* replacement = history_.newer_successor(own());
            replacement != nullptr && family.contains(own())) {
            return {Kind::outdated, replacement};
        }
        if (auto begun = begun_before(family)) {
            return *begun;
        }
        const auto last = last_brokers(family);
        std::vector<BackupOrigin> backups;
        std::ranges::copy_if(origins_, std::back_inserter(backups), [&](const auto& origin) {
            return last.contains(origin.identity) && history_.counts(origin);
        });
        const auto choice =
            choose_for_restore(backups, {.destination = {target_.node, true, target_.data}});
        if (choice.chosen == nullptr) {
            return among(choice.candidates);
        }
        const auto& chosen = origins_.at(choice.chosen->position);
        auto rivals = chosen.identity == own() ? Backups() : rivals_of(chosen, last);
        if (rivals.empty()) {
            return relate_to_target(chosen);
        }
        rivals.insert(rivals.begin(), &chosen);
        return among(rivals);
    }

private:
    using Kind = RecoverySource::Kind;
    using Identities = std::set<std::string>;
    using Backups = std::vector<const BackupOrigin*>;

    const std::string& own() const { return target_.data.id; }

    // The source's own backups may have aged out.
    Identities family_of(const std::string& source) const {
        Identities named;
        if (!source.empty()) {
            named.insert(source);
        }
        for (const auto& origin : origins_) {
            if (origin.matches(source)) {
                named.insert(origin.identity);
            }
        }
        auto family = named;
        for (const auto& identity : named) {
            family.merge(history_.successors_of(identity));
        }
        return family;
    }

    std::optional<RecoverySource> begun_before(const Identities& family) const {
        for (const auto& succession : successions_ | std::views::reverse) {
            const bool is_own = succession.successor == own() &&
                                succession.successor_timeline == target_.data.timeline;
            if (is_own && (family.contains(succession.predecessor) || family.contains(own()))) {
                return RecoverySource{.kind = Kind::replaced, .succession = &succession};
            }
        }
        // A node restore brings back the state of an earlier promotion.
        const bool is_restored =
            target_.data.timeline != initial_timeline && history_.newest_of(own()) != nullptr;
        const bool is_promoted =
            !target_.promoted_from.empty() && family.contains(target_.promoted_from);
        if (is_promoted && !is_restored) {
            return RecoverySource{.kind = Kind::promoted};
        }
        return std::nullopt;
    }

    // Those that no successor has outlived.
    Identities last_brokers(Identities family) const {
        std::erase_if(family, [&](const std::string& identity) {
            return history_.newest_of(identity) == nullptr ||
                   history_.newer_successor(identity) != nullptr;
        });
        if (family.contains(own())) {
            // A replacement with a schedule backs itself up while it waits for its data.
            const bool is_replacement = std::ranges::any_of(family, [&](const std::string& other) {
                return history_.began_after(own(), other) && has_queues(other);
            });
            if (!is_replacement || target_.data.timeline != initial_timeline) {
                return {own()};
            }
            family.erase(own());
        }
        if (std::ranges::any_of(family, [&](const auto& one) { return has_queues(one); })) {
            std::erase_if(family, [&](const auto& one) { return !has_queues(one); });
        }
        return family;
    }

    bool has_queues(const std::string& identity) const {
        return history_.newest_of(identity)->queues > 0;
    }

    // The target's name must not decide between a broker and one that may have replaced it.
    Backups rivals_of(const BackupOrigin& chosen, const Identities& last) const {
        auto rivals = history_.later_brokers(chosen.identity);
        auto relatives = history_.successors_of(chosen.identity);
        relatives.merge(history_.predecessors_of(chosen.identity));
        for (const auto& relative : relatives) {
            if (last.contains(relative)) {
                rivals.push_back(history_.newest_of(relative));
            }
        }
        std::erase_if(rivals, [&](const auto* rival) { return rival->identity == own(); });
        return rivals;
    }

    RecoverySource relate_to_target(const BackupOrigin& backup) const {
        if (backup.identity.empty() || backup.identity != own()) {
            return {Kind::lost, &backup};
        }
        const bool is_restored = target_.data.timeline != initial_timeline;
        return {is_restored ? Kind::restored : Kind::itself, &backup};
    }

    RecoverySource among(const Backups& candidates) const {
        RecoverySource source{.kind = candidates.empty() ? Kind::none : Kind::ambiguous};
        for (const auto* candidate : candidates) {
            source.candidates.push_back(&origins_.at(candidate->position));
        }
        return source;
    }

    const std::vector<BackupOrigin>& origins_;
    const std::vector<BrokerSuccession>& successions_;
    BrokerHistory history_;
    const RecoveryTarget& target_;
};

}  // namespace

RecoverySource choose_recovery_source(const std::vector<BackupOrigin>& origins,
                                      const std::vector<BrokerSuccession>& successions,
                                      const std::string& source, const RecoveryTarget& target) {
    return RecoverySourceChooser(origins, successions, target).choose(source);
}

}  // namespace hot_backup
