#include "sidecar/repository/lineage/select_backup.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/repository/tags.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

Error undecidable_tag(const std::string& id, const std::string& reason) {
    return {ErrorCode::damaged,
            "--tag may select backup " + id + ", which cannot be read: " + reason,
            "Specify a backup ID."};
}

bool has_all_tags(const Repository& repository, const std::string& id,
                  const std::vector<std::string>& wanted) {
    try {
        const auto tags = read_tags(repository, id);
        return std::ranges::all_of(
            wanted, [&](const std::string& tag) { return std::ranges::binary_search(tags, tag); });
    } catch (const std::runtime_error& error) {
        throw_if_interrupted();
        if (!repository.has_backup(id)) {
            return false;  // it was deleted since it was listed
        }
        throw undecidable_tag(id, error.what());
    }
}

const BackupOrigin& last_tagged(const Repository& repository, const RepositoryOrigins& origins,
                                const BackupSelector& wanted,
                                const std::function<bool(const BackupOrigin&)>& is_eligible) {
    const auto tagged = AnnotationIndex(repository).subjects_of(tags_annotation);
    std::vector<const BackupOrigin*> candidates;
    for (const auto& origin : origins.readable) {
        if (std::ranges::binary_search(tagged, origin.id) && origin.matches(wanted.source) &&
            is_eligible(origin)) {
            candidates.push_back(&origin);
        }
    }
    const BackupOrigin* found = nullptr;
    while (!candidates.empty()) {
        const auto* last =
            wanted.moment ? last_before(candidates, *wanted.moment) : candidates.back();
        if (last == nullptr || has_all_tags(repository, last->id, wanted.tags)) {
            found = last;
            break;
        }
        std::erase(candidates, last);
    }
    for (const auto& [id, reason] : found ? origins.unreadable_after(*found) : origins.unreadable) {
        if (time_of_backup(id) <= wanted.moment.value_or(Timestamp::max()) &&
            std::ranges::binary_search(tagged, id) && has_all_tags(repository, id, wanted.tags)) {
            throw undecidable_tag(id, reason);
        }
    }
    if (found == nullptr) {
        throw Error(
            ErrorCode::not_found,
            "no matching backup" +
                (wanted.moment ? " of " + moment_text(*wanted.moment) + " or earlier" : "") +
                " is tagged " + joined(wanted.tags, " and "),
            "See `rabbitmq-hot-backup list --tag TAG`. For a backup of another broker or timeline, "
            "specify its ID.");
    }
    return *found;
}

Error no_such_source(const Repository& repository, const std::string& source) {
    return {ErrorCode::not_found,
            "repository " + repository.directory().string() + " has no backup of " + source,
            "See `rabbitmq-hot-backup list` for the nodes in this repository."};
}

std::string resolve_in_source(const Repository& repository, const BackupSelector& wanted) {
    auto id = repository.resolve(wanted.id);
    if (!wanted.source.empty()) {
        if (const auto origin = read_origin(repository, id); !origin.matches(wanted.source)) {
            throw Error(
                ErrorCode::usage,
                "backup " + id + " is of " + source_name(origin) + ", not of " + wanted.source,
                "Omit --source, or use `latest` instead of the ID.");
        }
    }
    return id;
}

BackupChoice choose_without_tags(const std::vector<BackupOrigin>& origins,
                                 const BackupSelector& wanted, BackupPurpose purpose,
                                 const NodeState& node) {
    if (purpose == BackupPurpose::read) {
        std::vector<const BackupOrigin*> all(origins.size());
        std::ranges::transform(origins, all.begin(), [](const auto& origin) { return &origin; });
        std::erase_if(all, [](const auto* origin) { return !origin->skipped_because.empty(); });
        return {wanted.moment ? last_before(all, *wanted.moment)
                : all.empty() ? nullptr
                              : all.back()};
    }
    if (purpose == BackupPurpose::restore) {
        return choose_for_restore(
            origins, {wanted.moment, wanted.source,
                      has_several_sources(origins) ? wanted.destination() : RestoreDestination()});
    }
    return choose_to_change(origins, {wanted.moment, wanted.source}, node, purpose);
}

// A tag never changes whose data is restored or changed: it only selects an earlier backup than
// `last`.
const BackupOrigin& choose_by_tags(const Repository& repository, const RepositoryOrigins& origins,
                                   const BackupSelector& wanted, BackupPurpose purpose,
                                   const NodeState& node, const BackupOrigin* last) {
    const auto lineages = lineages_of(origins.readable);
    return last_tagged(repository, origins, wanted, [&](const BackupOrigin& origin) {
        if (purpose == BackupPurpose::read || last == nullptr || origin.lineage != last->lineage) {
            return purpose == BackupPurpose::read;
        }
        if (purpose == BackupPurpose::restore) {
            return is_in_history_of(origin, *last);
        }
        return origin.head == last->head &&
               (purpose == BackupPurpose::annotate ||
                (!foreign_sequence(origin, node) &&
                 is_managed(relation_of(origin, lineages[origin.lineage], node))));
    });
}

// To a change, `latest` means even an unreadable backup, provided that it cannot be another
// broker's.
std::string latest_to_change(const RepositoryOrigins& origins, const BackupOrigin& readable) {
    const auto newer = origins.unreadable_after(readable);
    if (!newer.empty() && has_several_sources(origins.readable)) {
        throw Error(ErrorCode::usage,
                    "latest is ambiguous: backup " + newer.front().id +
                        " cannot be read, and may belong to another broker",
                    "Specify a backup ID.");
    }
    return newer.empty() ? readable.id : newer.front().id;
}

}  // namespace

void require_source(const Repository& repository, const std::vector<BackupOrigin>& origins,
                    const std::string& source) {
    if (!source.empty() && std::ranges::none_of(origins, [&](const BackupOrigin& origin) {
            return origin.matches(source);
        })) {
        throw no_such_source(repository, source);
    }
}

BackupSelection select_backup(const Repository& repository, const BackupSelector& wanted,
                              BackupPurpose purpose) {
    const auto origins = std::make_shared<RepositoryOrigins>();
    if (wanted.id == "latest") {
        *origins =
            read_origins(repository, purpose == BackupPurpose::read ? few_samples : usual_samples);
    }
    auto& readable = origins->readable;
    const bool is_change = purpose == BackupPurpose::annotate || purpose == BackupPurpose::remove;
    const bool has_criteria = wanted.moment || !wanted.tags.empty();
    // If no backup is readable, reading the newest one tells the caller why.
    if (wanted.id != "latest" ||
        (readable.empty() && !has_criteria && (!is_change || wanted.source.empty()))) {
        return {{}, resolve_in_source(repository, wanted), {}, origins};
    }
    require_source(repository, readable, wanted.source);
    const auto node =
        is_change && wanted.source.empty() ? wanted.acting_node(readable) : NodeState();
    if (is_change) {
        assign_lineages(repository, readable, 0, node);
    }
    BackupSelection found{choose_without_tags(readable, wanted, purpose, node), {}, {}, origins};
    if (!found.candidates.empty()) {
        return found;
    }
    if (!wanted.tags.empty()) {
        found.chosen = &choose_by_tags(repository, *origins, wanted, purpose, node, found.chosen);
    }
    found.id = found.chosen != nullptr ? found.chosen->id : "";
    if (wanted.moment) {
        const auto id_then = next_backup_id(*wanted.moment, {});
        std::ranges::copy_if(
            origins->unreadable, std::back_inserter(found.passed_over),
            [&](const auto& other) { return other.id >= found.id && other.id <= id_then; });
    } else if (found.chosen == nullptr) {
        throw no_such_source(repository, node.node + " with its current identity and timeline");
    } else if (!has_criteria && is_change) {
        found.id = latest_to_change(*origins, *found.chosen);
    } else if (!has_criteria) {
        found.passed_over = origins->unreadable_after(*found.chosen);
    }
    return found;
}

}  // namespace hot_backup
