#include "sidecar/diagnostics/backup_places.hpp"

namespace hot_backup {
namespace {

bool survives_machine(const BackupPlace& place) {
    return place.is_off_site && place.facts.is_listed && is_restorable(place.facts) &&
           place.facts.recovery_point;
}

// The repository has the newer backups, but only remote storage is certain to be elsewhere.
const BackupPlace* surviving_place(const BackupPlaces& places) {
    const auto& [repository, copy] = places;
    const bool is_copy_safer = survives_machine(copy) && copy.is_remote && !repository.is_remote;
    if (survives_machine(repository) && !is_copy_safer) {
        return &repository;
    }
    return survives_machine(copy) ? &copy : nullptr;
}

std::string volume_of_place(const BackupPlace& place) {
    return place.is_remote ? "" : place.location.string();
}

// A mere record of a copy names no parts, and vouches only for the node's own.
PartPoints points_known_to(const std::string& node, const JudgedRepository& facts) {
    const auto& recorded = facts.is_listed ? facts.appended.point : facts.recovery_point;
    return facts.part_points.empty() && recorded ? PartPoints{{node, recorded}} : facts.part_points;
}

}  // namespace

std::optional<OffsiteBackup> find_offsite_backup(const BackupPlaces& places) {
    const auto* place = surviving_place(places);
    if (place == nullptr) {
        return std::nullopt;
    }
    return OffsiteBackup{place->facts.recovery_point, volume_of_place(*place)};
}

MemberFacts gather_member_facts(const std::string& node, const BackupPlaces& places) {
    const auto& copy = places.copy.facts;
    const auto* surviving = surviving_place(places);
    MemberFacts facts;
    facts.backups = places.repository.facts;
    facts.copied = points_known_to(node, copy);
    facts.appended = copy.appended;
    facts.of_peers = copy.of_peers;
    if (copy.is_listed && copy.last_good) {
        // With a shared repository, the last copy may be that of a backup without this node.
        const bool has_all_nodes =
            facts.backups.last_good.flaws.empty() && copy.last_good.flaws.empty();
        facts.own_copy = has_all_nodes ? copy.last_good.id : "";
        facts.overrules_peers = !is_restorable(copy) || !copy.failure.empty();
        facts.is_exposed = !places.copy.is_off_site && surviving == nullptr;
    }
    if (surviving != nullptr) {
        facts.off_site = points_known_to(node, surviving->facts);
        facts.volume = volume_of_place(*surviving);
    }
    return facts;
}

Timestamp instant_of_own_part(const JudgedRepository& facts) {
    if (facts.parts.newest.empty()) {
        return facts.last_complete().instant;
    }
    const auto own = facts.parts.newest.find(facts.node.node);
    return own != facts.parts.newest.end() ? own->second.instant : Timestamp();
}

}  // namespace hot_backup
