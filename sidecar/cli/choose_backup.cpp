#include "sidecar/cli/choose_backup.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/cli/acting_node.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/lineage/predecessor_backups.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace hot_backup {
namespace {

void report_passed_over(const std::vector<UnreadableBackup>& backups, const std::string& relation,
                        Output& output) {
    for (const auto& [id, reason] : backups) {
        output.warning("backup " + id + " is " + relation + " and cannot be read: " + reason);
        output.message({{"message_type", "passed_over"}, {"backup", id}, {"reason", reason}});
    }
}

Error nothing_so_old(const Repository& repository, Timestamp moment,
                     const std::vector<BackupOrigin>& origins) {
    const auto oldest = std::ranges::min_element(origins, {}, &BackupOrigin::instant);
    const bool are_all_later = oldest != origins.end() && oldest->instant > moment;
    return {ErrorCode::not_found,
            "there is no backup of " + moment_text(moment) + " or earlier in " +
                repository.directory().string() +
                (are_all_later || origins.empty() ? "" : ", except for other nodes"),
            are_all_later
                ? "The oldest, " + oldest->id + ", is from " + moment_text(oldest->instant) + '.'
                : "See `rabbitmq-hot-backup list`."};
}

void report_found_at(const Repository& repository, const BackupSelection& selection,
                     Timestamp moment, Output& output) {
    const auto& origins = *selection.origins;
    const auto* found = selection.chosen;
    report_passed_over(selection.passed_over, "also from that time", output);
    if (!found) {
        throw nothing_so_old(repository, moment, origins.readable);
    }
    const auto before = moment - found->instant;
    output.note("backup " + found->id + " is from " + moment_text(found->instant) + ", " +
                span_text(before) + " before " + moment_text(moment) +
                (has_several_sources(origins.readable) ? ", of " + source_name(*found) : ""));
    // Lists hide the fraction of a second.
    for (const auto& origin : origins.readable) {
        if (origin.lineage == found->lineage && origin.instant > moment &&
            std::chrono::floor<std::chrono::seconds>(origin.instant) == moment) {
            output.warning("backup " + origin.id + " is from later in the same second, " +
                           to_text(origin.instant) + ". To select it, give its ID");
        }
    }
    output.message({{"message_type", "chosen"},
                    {"backup", found->id},
                    {found->of_cluster ? "cluster" : "node", found->name},
                    {"instant", to_text(found->instant)},
                    {"moment", to_text(moment)},
                    {"seconds_before", std::chrono::duration<double>(before).count()}});
}

void report_incomplete(const BackupOrigin& skipped, const BackupOrigin& chosen, Output& output) {
    output.warning("backup " + skipped.id + " is " + span_text(skipped.instant - chosen.instant) +
                   " newer than " + chosen.id + ", but " +
                   printable(describe_absent_parts(skipped.absent_parts)) +
                   ". To use its other parts, give its ID");
    output.message({{"message_type", "skipped_backup"},
                    {"backup", skipped.id},
                    {"absent_parts", skipped.absent_parts}});
}

void warn_of_move(const Repository& repository, const std::vector<BackupOrigin>& origins,
                  const BackupOrigin& chosen, Output& output) {
    const auto move = find_move(repository, origins, chosen);
    if (!move) {
        return;
    }
    output.warning(printable(source_name(chosen) + " stopped using this location at " +
                             moment_text(move->time) + ". Its newer backups are in " +
                             move->destination));
    output.message({{"message_type", "moved"},
                    {"time", to_text(move->time)},
                    {"destination", move->destination}});
}

void name_unread_predecessors(const std::vector<BackupOrigin>& origins, const BackupOrigin& chosen,
                              const Period& period, Output& output) {
    for (const auto& [count, last] :
         backups_of_predecessors(origins, chosen, period.since.value_or(Timestamp::min()),
                                 period.until.value_or(Timestamp::max()))) {
        output.warning("not read: " + plural(count, "backup", "backups") +
                       " of a broker that this one has replaced, up to " +
                       moment_text(last->instant) + "; see --source " + printable(last->identity));
    }
}

}  // namespace

void warn_of_skipped(const std::vector<BackupOrigin>& origins, const BackupOrigin& chosen,
                     std::optional<Timestamp> moment, Output& output) {
    const auto newest =
        std::find_if(origins.rbegin(), origins.rend(), [&](const BackupOrigin& origin) {
            return !origin.skipped_because.empty() && origin.lineage == chosen.lineage &&
                   origin.instant <= moment.value_or(origin.instant);
        });
    if (newest != origins.rend() && newest->position > chosen.position) {
        output.warning("backup " + newest->id + " is newer, but " +
                       std::string(newest->skipped_because) + ". To use it, give its ID");
    }
}

BackupSelection find_backup(const Repository& repository, const BackupSelector& wanted,
                            BackupPurpose purpose, Output& output, const NeededParts& needed) {
    auto found = select_backup(repository, wanted, purpose);
    const auto& origins = found.origins->readable;
    if (!found.candidates.empty()) {
        throw ambiguous_choice(found.candidates, output);
    }
    if (found.chosen == nullptr && !found.id.empty()) {
        return found;
    }
    if (found.chosen != nullptr && needed.suffice && wanted.tags.empty()) {
        const auto& sufficient =
            find_sufficient_backup(needed.repositories, found, wanted, needed.suffice);
        if (&sufficient != found.chosen) {
            report_incomplete(*found.chosen, sufficient, output);
            found.chosen = &sufficient;
            found.id = sufficient.id;
        }
    }
    if (wanted.moment) {
        report_found_at(repository, found, *wanted.moment, output);
    } else if (!wanted.tags.empty()) {
        output.note("latest with that tag is " + describe_origin(*found.chosen));
    } else if (purpose == BackupPurpose::restore) {
        report_passed_over(found.passed_over, "newer", output);
    } else if (has_several_sources(origins)) {
        output.note("latest is " + describe_origin(*found.chosen));
    }
    if (purpose == BackupPurpose::read || purpose == BackupPurpose::restore) {
        warn_of_other_data(origins, *found.chosen, output);
        warn_of_skipped(origins, *found.chosen, wanted.moment, output);
    }
    if (purpose == BackupPurpose::restore) {
        warn_of_move(repository, origins, *found.chosen, output);
    }
    return found;
}

std::string choose_backup(const Repository& repository, const std::string& text, Output& output) {
    const auto chosen = find_backup(repository, {text}, BackupPurpose::read, output);
    report_passed_over(chosen.passed_over, "newer", output);
    return chosen.id;
}

std::string choose_backup_with(const NeededParts& needed, const BackupArguments& arguments,
                               Output& output) {
    const BackupSelector wanted{
        .id = arguments.id(), .moment = arguments.moment, .tags = arguments.tags};
    const auto chosen =
        find_backup(needed.repositories.front(), wanted, BackupPurpose::read, output, needed);
    if (!arguments.has_criteria()) {
        report_passed_over(chosen.passed_over, "newer", output);
    }
    return chosen.id;
}

std::string choose_backup_to_change(const Repository& repository, const std::string& text,
                                    const BackupsToChange& arguments, BackupPurpose purpose,
                                    Output& output) {
    BackupSelector wanted{text, arguments.moment, arguments.source, arguments.tags};
    wanted.acting_node = [&](const auto& origins) {
        return acting_node(repository, origins, arguments.node_state);
    };
    return find_backup(repository, wanted, purpose, output).id;
}

std::string choose_by_criteria(const Repository& repository, const BackupArguments& arguments,
                               Output& output) {
    const BackupSelector wanted{.moment = arguments.moment, .tags = arguments.tags};
    return find_backup(repository, wanted, BackupPurpose::read, output).id;
}

BackupOrigin choose_backup_to_restore(const Repository& repository,
                                      const BackupArguments& arguments,
                                      const std::function<RestoreDestination()>& destination,
                                      Output& output, const NeededParts& needed) {
    const auto found = find_backup(
        repository,
        {arguments.id(), arguments.moment, arguments.source, arguments.tags, destination},
        BackupPurpose::restore, output, needed);
    return found.chosen != nullptr ? *found.chosen : read_origin(repository, found.id);
}

Period choose_period(const Repository& repository, const PeriodArguments& arguments,
                     const std::string& source,
                     const std::function<RestoreDestination()>& destination, Output& output) {
    const auto origins = read_origins(repository);
    const auto& readable = origins.readable;
    require_source(repository, readable, source);
    Period period{.since = arguments.since,
                  .until = arguments.until,
                  .consumed = arguments.consumed,
                  .as_of = arguments.as_of,
                  .entered_only = arguments.entered_only,
                  .skips_retries = arguments.skips_retries && !arguments.as_of,
                  .warns_of_classic = arguments.typed.contains(" --consumed")};
    const bool several = has_several_sources(readable);
    ChoiceRequest request{period.until, source, several ? destination() : RestoreDestination()};
    auto choice = choose_for_restore(readable, request);
    if (choice.chosen == nullptr && choice.candidates.empty()) {
        request.moment.reset();
        choice = choose_for_restore(readable, request);
    }
    if (!choice.candidates.empty()) {
        throw ambiguous_choice(choice.candidates, output);
    }
    std::map<std::string, Timestamp> instants;
    for (const auto& origin : readable) {
        // A queue that only the other side of a partition knows would seem to have been deleted.
        const bool is_other_side = arguments.is_whole_history && origin.is_of_minority() &&
                                   !origin.skipped_because.empty() &&
                                   !origin.nodes.contains(destination().node);
        if (!is_other_side && choice.chosen != nullptr &&
            is_in_history_of(origin, *choice.chosen) && origin.matches(source)) {
            instants[origin.id] = origin.instant;
        }
    }
    for (const auto& backup : origins.unreadable) {
        instants[backup.id] = time_of_backup(backup.id);
    }
    for (const std::string& id : origins.ids()) {
        if (!instants.contains(id)) {
            continue;
        }
        const Timestamp instant = instants.at(id);
        if (instant >= period.since.value_or(instant)) {
            (instant <= period.until.value_or(instant) ? period.backups : period.later)
                .push_back(id);
        } else {
            period.older.append_range(std::exchange(period.earlier, {id}));
        }
    }
    if (period.backups.empty() && period.later.empty()) {
        throw Error(ErrorCode::not_found,
                    "there is no backup" +
                        (several && choice.chosen ? " of " + source_name(*choice.chosen) : "") +
                        (period.since ? " since " + moment_text(*period.since) : "") + " in " +
                        repository.directory().string(),
                    period.as_of ? "--as-of needs a backup after that time. Create one first."
                                 : "See `rabbitmq-hot-backup list`.");
    }
    if (arguments.live_pattern) {
        period.patterns.insert(*arguments.live_pattern);
    }
    add_message_log(period, readable);
    if (period.reads_logs() && !period.as_of && !arguments.is_whole_history &&
        period.later.empty() && period.until != instants.at(period.backups.back())) {
        output.warning("messages that arrived after the last backup, at " +
                       moment_text(instants.at(period.backups.back())) +
                       ", are not included. To include them, create a backup first");
    }
    if (several && choice.chosen != nullptr) {
        output.note("only backups of " + printable(source_name(*choice.chosen)) + " are read");
        warn_of_other_data(readable, *choice.chosen, output);
        if (!arguments.is_whole_history) {
            name_unread_predecessors(readable, *choice.chosen, period, output);
        }
    }
    return period;
}

void configure_object_storage(const RepositoryArguments& repository,
                              const std::string& copy_destination) {
    if (is_in_store(repository.path) || is_in_store(copy_destination) ||
        std::ranges::any_of(repository.with, is_in_store)) {
        adopt_store_variables(configured_repository().store, program_store_config());
    }
}

std::vector<Repository> open_repositories(const RepositoryArguments& arguments) {
    std::vector<Repository> repositories{open_repository(arguments.path)};
    for (const auto& path : arguments.with) {
        repositories.push_back(open_repository(path));
    }
    return repositories;
}

std::string choose_part(const Repository& repository, const std::string& backup_id,
                        const std::string& node) {
    if (!repository.has_cluster(backup_id)) {
        if (!node.empty()) {
            throw Error(ErrorCode::usage, "backup " + backup_id + " is not a cluster backup",
                        "Omit --part.");
        }
        return backup_id;
    }
    if (const auto holder =
            node.empty() ? find_metadata_part(repository, backup_id) : std::nullopt) {
        return *holder;
    }
    const std::vector<Repository> at_hand{repository};
    const auto parts = place_parts(at_hand, backup_id, repository.read_cluster(backup_id));
    const auto found = std::find_if(parts.begin(), parts.end(), [&](const PlacedPart& one) {
        return node.empty() ? one.part.metadata : one.part.node == node;
    });
    if (found == parts.end()) {
        throw Error(ErrorCode::usage, "backup " + backup_id + " has no part of " + node,
                    "See `show` for its parts.");
    }
    const auto& part = found->part;
    if (found->state != PartState::here) {
        throw Error(ErrorCode::not_found,
                    "the part of " + part.node + ", " + part.backup + ", is not in repository " +
                        repository.directory().string(),
                    "It was created in " + part.path + " on host " + part.host +
                        ": run the command there, or specify that repository.");
    }
    return part.backup;
}

const Repository& repository_with_part(const std::vector<Repository>& repositories,
                                       const std::string& backup_id, std::string_view node) {
    const auto has_part = [&](const Repository& repository) {
        try {
            return repository.has_cluster(backup_id) &&
                   !choose_part(repository, backup_id, std::string(node)).empty();
        } catch (const Error& error) {
            if (error.code() != ErrorCode::not_found) {
                throw;
            }
            return false;
        }
    };
    if (repositories.size() == 1 || !repositories.front().has_cluster(backup_id)) {
        return repositories.front();
    }
    const auto found = std::ranges::find_if(repositories, has_part);
    return found == repositories.end() ? repositories.front() : *found;
}

std::string resolve_whole(const Repository& repository, const std::string& text) {
    auto id = repository.resolve(text);
    if (const auto whole = repository.cluster_of(id)) {
        throw Error(ErrorCode::usage, id + " is a part of cluster backup " + *whole,
                    "Specify the ID of the cluster backup.");
    }
    return id;
}

}  // namespace hot_backup
