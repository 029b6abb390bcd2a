#include "sidecar/diagnostics/backup_places.hpp"

namespace hot_backup {
namespace {

bool survives_machine(const BackupPlace& place) {
    return place.is_off_site && place.facts.is_listed && is_restorable(place.facts) &&
           place.facts.last_complete();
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

}  // namespace

std::optional<OffsiteBackup> find_offsite_backup(const BackupPlaces& places) {
    const auto* place = surviving_place(places);
    if (place == nullptr) {
        return std::nullopt;
    }
    return OffsiteBackup{place->facts.last_complete().instant, volume_of_place(*place)};
}

MemberFacts gather_member_facts(const std::string& node, const BackupPlaces& places) {
    const auto& copy = places.copy.facts;
    const auto* surviving = surviving_place(places);
    MemberFacts facts;
    facts.backups = places.repository.facts;
    facts.copied = parts_known_to(node, copy);
    facts.appended = copy.appended;
    if (copy.is_listed && copy.last_good) {
        // With a shared repository, the last copy may be that of a backup without this node.
        const bool has_all_nodes =
            facts.backups.last_good.flaws.empty() && copy.last_good.flaws.empty();
        facts.own_copy = has_all_nodes ? copy.last_good.id : "";
        facts.overrules_peers = !is_restorable(copy) || !copy.failure.empty();
        facts.is_exposed = !places.copy.is_off_site && surviving == nullptr;
    }
    if (surviving != nullptr) {
        facts.off_site = parts_known_to(node, surviving->facts);
        facts.volume = volume_of_place(*surviving);
    }
    return facts;
}

PartBackups parts_known_to(const std::string& node, const BackupFacts& facts) {
    if (facts.parts.newest.empty() && facts.last_complete()) {
        return {{node, facts.last_complete()}};
    }
    return facts.parts.newest;
}

}  // namespace hot_backup
