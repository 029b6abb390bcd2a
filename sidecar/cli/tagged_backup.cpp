#include "sidecar/cli/tagged_backup.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/backup_choice.hpp"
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

}  // namespace

const BackupOrigin& last_tagged(const Repository& repository, const RepositoryOrigins& origins,
                                const BackupArguments& wanted,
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

}  // namespace hot_backup
