#include "sidecar/repository/lineage/backup_choice.hpp"

#include "sidecar/repository/lineage/timeline.hpp"

#include <algorithm>
#include <map>
#include <ranges>

namespace hot_backup {
namespace {

// A lineage or timeline that may be meant, and the backup that would be taken from it.
struct Contender {
    Lineage lineage;
    const BackupOrigin* backup = nullptr;  // null: all are later than the moment

    bool has_queues() const { return backup != nullptr && backup->queues > 0; }
    bool has_wanted_queues() const { return has_queues() && !backup->is_incidental; }
    const std::string& timeline() const { return lineage.newest().head; }
    bool began_before(const Contender& other) const {
        return lineage.oldest().position < other.lineage.oldest().position;
    }
};
using Contenders = std::vector<Contender>;

Contenders contenders_among(const std::vector<BackupOrigin>& origins, const ChoiceRequest& request,
                            const auto& is_wanted) {
    Contenders contenders;
    for (Lineage& lineage : branches_of(origins, is_wanted)) {
        const BackupOrigin* backup =
            request.moment ? last_before(lineage.backups, *request.moment) : &lineage.newest();
        contenders.push_back({std::move(lineage), backup});
    }
    return contenders;
}

// The backups under the destination's name. Where none of them has its identity, as after a
// renaming or on a new member, also those that do.
Contenders own_contenders(const std::vector<BackupOrigin>& origins, const ChoiceRequest& request) {
    const RestoreDestination& own = request.destination;
    const auto has_identity = [&](const BackupOrigin& origin) {
        return !own.identity.id.empty() && origin.identity == own.identity.id;
    };
    const bool has_both = std::ranges::any_of(origins, [&](const BackupOrigin& origin) {
        return origin.is_of(own.node) && has_identity(origin);
    });
    return contenders_among(origins, request, [&](const BackupOrigin& origin) {
        return origin.skipped_because.empty() &&
               (origin.is_of(own.node) || (!has_both && has_identity(origin)));
    });
}

bool is_listed(const std::vector<std::string>& identities, const Contender& contender) {
    return std::ranges::contains(identities, contender.lineage.identity());
}

bool has_same_identity(const Contender& one, const Contender& other) {
    return !one.lineage.identity().empty() && one.lineage.identity() == other.lineage.identity();
}

// Whether the operator has acknowledged the change of identity from `one` to `other`.
bool is_acknowledged_by(const Contender& one, const Contender& other) {
    return one.lineage.newest().position < other.lineage.newest().position &&
           is_listed(other.lineage.newest().supersedes, one);
}

// Whether the timeline `one` has had no backup since `other` began.
bool is_rolled_back_by(const Contender& one, const Contender& other) {
    const BackupOrigin& last = one.lineage.newest();
    return has_same_identity(one, other) &&
           std::max(last.sequence, last.head_since) < other.lineage.newest().head_since;
}

// Removes each contender for which `gives_way(it, other)` holds with some other one.
void eliminate(Contenders& contenders, const auto& gives_way) {
    Contenders left;
    for (const Contender& one : contenders) {
        if (std::ranges::none_of(contenders, [&](const Contender& other) {
                return &one != &other && gives_way(one, other);
            })) {
            left.push_back(one);
        }
    }
    contenders = std::move(left);
}

// Leaves one contender, unless the backups do not say which one is meant.
void narrow_down(Contenders& contenders, const DataIdentity& own) {
    // The same broker had other data, or another name, at that moment.
    eliminate(contenders, [](const Contender& one, const Contender& other) {
        return one.backup == nullptr && other.backup != nullptr &&
               (one.lineage.shares_name_with(other.lineage) || has_same_identity(one, other));
    });
    // The destination's present data, unless it has silently replaced the other.
    eliminate(contenders, [&](const Contender& one, const Contender& other) {
        return !own.id.empty() && other.lineage.identity() == own.id &&
               one.lineage.identity() != own.id &&
               (other.began_before(one) || is_listed(own.supersedes, one));
    });
    eliminate(contenders, is_acknowledged_by);
    // The destination's own timeline.
    eliminate(contenders, [&](const Contender& one, const Contender& other) {
        return has_same_identity(one, other) && other.lineage.identity() == own.id &&
               other.timeline() == own.timeline && one.timeline() != own.timeline;
    });
    eliminate(contenders, is_rolled_back_by);
    // An empty successor, one that only `undo` has backed up, or a node that was backed up empty
    // before it joined its cluster.
    eliminate(contenders, [](const Contender& one, const Contender& other) {
        return !one.has_wanted_queues() && other.has_wanted_queues() &&
               !has_same_identity(one, other) && one.lineage.shares_name_with(other.lineage);
    });
    // A former name, from a version without timelines.
    eliminate(contenders, [](const Contender& one, const Contender& other) {
        return has_same_identity(one, other) && one.timeline() == other.timeline() &&
               one.lineage.newest().position < other.lineage.oldest().position;
    });
}

BackupChoice choice_among(const Contenders& contenders) {
    if (std::ranges::none_of(contenders, [](const Contender& one) { return one.backup; })) {
        return {};
    }
    if (contenders.size() == 1) {
        return {.chosen = contenders.front().backup};
    }
    BackupChoice choice;
    for (const Contender& one : contenders) {
        choice.candidates.push_back(one.backup != nullptr ? one.backup : &one.lineage.oldest());
    }
    return choice;
}

// A new broker that shares the repository has backed itself up while it waits for the queues of the
// old one. Its empty backup stays a candidate unless a newer one has queues.
void add_brokers_with_queues(Contenders& own, const Contenders& all) {
    const BackupOrigin& empty = *own.front().backup;
    bool newer = false;
    for (const Contender& other : all) {
        if (other.has_queues() && !other.lineage.shares_name_with(own.front().lineage)) {
            newer = newer || other.backup->position > empty.position;
            own.push_back(other);
        }
    }
    if (newer) {
        own.erase(own.begin());
    }
}

}  // namespace

BackupChoice choose_for_restore(const std::vector<BackupOrigin>& origins,
                                const ChoiceRequest& request) {
    const auto& destination = request.destination;
    auto wanted = contenders_among(origins, request, [&](const BackupOrigin& origin) {
        return origin.skipped_because.empty() && origin.matches(request.source);
    });
    narrow_down(wanted, request.source.empty() ? DataIdentity() : destination.identity);
    auto own = request.source.empty() ? own_contenders(origins, request) : Contenders();
    if (own.empty()) {
        return choice_among(wanted);
    }
    narrow_down(own, destination.identity);
    if (destination.running && own.size() == 1 && own.front().backup != nullptr &&
        !own.front().has_queues()) {
        add_brokers_with_queues(own, wanted);
    }
    return choice_among(own);
}

BackupChoice choose_to_change(const std::vector<BackupOrigin>& origins,
                              const ChoiceRequest& request, const NodeState& node,
                              BackupPurpose purpose) {
    const auto lineages = lineages_of(origins);
    auto contenders = contenders_among(origins, request, [&](const BackupOrigin& origin) {
        return origin.matches(request.source) && !foreign_sequence(origin, node) &&
               is_managed(relation_of(origin, lineages[origin.lineage], node));
    });
    const bool is_harmless = purpose == BackupPurpose::annotate;
    if (is_harmless && contenders.empty()) {
        contenders = contenders_among(origins, request, [&](const BackupOrigin& origin) {
            return origin.matches(request.source) &&
                   relation_of(origin, lineages[origin.lineage], node) ==
                       BackupRelation::other_timeline;
        });
    }
    eliminate(contenders, [&](const Contender& one, const Contender& other) {
        return other.backup != nullptr &&
               (is_acknowledged_by(one, other) || (is_harmless && is_rolled_back_by(one, other)));
    });
    return choice_among(contenders);
}

bool has_several_sources(const std::vector<BackupOrigin>& origins) {
    return std::ranges::any_of(origins, [&](const BackupOrigin& origin) {
        return origin.lineage != origins.front().lineage || origin.name != origins.front().name ||
               origin.head != origins.front().head;
    });
}

const BackupOrigin* last_before(const std::vector<const BackupOrigin*>& backups, Timestamp moment) {
    // A succeeded timeline does not stand for a time at which its successor was running.
    const auto rank = [](const BackupOrigin& origin) {
        return std::pair(origin.head == origin.timeline || origin.sequence < origin.head_since,
                         origin.instant);
    };
    const BackupOrigin* found = nullptr;
    for (const BackupOrigin* backup : backups) {
        if (backup->instant <= moment && (found == nullptr || rank(*backup) >= rank(*found))) {
            found = backup;
        }
    }
    return found;
}

std::vector<const BackupOrigin*> other_identities(const std::vector<BackupOrigin>& origins,
                                                  const BackupOrigin& origin) {
    const auto lineages = lineages_of(origins);
    std::vector<const BackupOrigin*> others;
    for (const Lineage& lineage : lineages) {
        if (!lineage.identity().empty() && lineage.identity() != origin.identity &&
            lineage.shares_name_with(lineages[origin.lineage])) {
            others.push_back(&lineage.newest());
        }
    }
    return others;
}

std::vector<const BackupOrigin*> other_timelines(const std::vector<BackupOrigin>& origins,
                                                 const BackupOrigin& origin) {
    std::map<std::string_view, const BackupOrigin*> newest;
    for (const BackupOrigin& other : origins) {
        if (other.identity == origin.identity && other.head != origin.head && !other.is_fenced) {
            newest[other.head] = &other;
        }
    }
    const auto backups = newest | std::views::values;
    return {backups.begin(), backups.end()};
}

}  // namespace hot_backup
