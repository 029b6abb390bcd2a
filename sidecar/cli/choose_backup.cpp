#include "sidecar/cli/choose_backup.hpp"

#include "sidecar/cli/moment.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace hot_backup {
namespace {

// A warning needs no more than the oldest and the newest backup without a recorded identity.
constexpr std::size_t samples_for_warnings = 1;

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

// Says which backup stands for the moment, and warns of unreadable ones that may be closer to it.
// `found` may be null: Error not_found.
const BackupOrigin& report_found_at(const Repository& repository, const RepositoryOrigins& origins,
                                    const BackupOrigin* found, Timestamp moment, Output& output) {
    const auto id_then = next_backup_id(moment, {});
    auto unreadable = origins.unreadable;
    std::erase_if(unreadable, [&](const UnreadableBackup& backup) {
        return backup.id > id_then || (found && backup.id < found->id);
    });
    report_passed_over(unreadable, "also from that time", output);
    if (!found) {
        throw nothing_so_old(repository, moment, origins.readable);
    }
    const auto before = moment - found->instant;
    output.note("backup " + found->id + " is from " + moment_text(found->instant) + ", " +
                span_text(before) + " before " + moment_text(moment) +
                (has_several_sources(origins.readable) ? ", of " + source_name(*found) : ""));
    output.message({{"message_type", "chosen"},
                    {"backup", found->id},
                    {found->of_cluster ? "cluster" : "node", found->name},
                    {"instant", to_text(found->instant)},
                    {"moment", to_text(moment)},
                    {"seconds_before", std::chrono::duration<double>(before).count()}});
    return *found;
}

void warn_of_other_identities(const std::vector<BackupOrigin>& origins, const BackupOrigin& chosen,
                              Output& output) {
    for (const BackupOrigin* other : other_identities(origins, chosen)) {
        output.warning(source_name(chosen) + " was also backed up with other data (identity " +
                       other->identity + "), last in " + describe_origin(*other) + ". This is " +
                       describe_origin(chosen));
        OrderedJson json{{"message_type", "other_identity"}};
        json.update(to_json(*other));
        output.message(json);
    }
}

Error ambiguous_choice(const std::vector<const BackupOrigin*>& candidates, Output& output) {
    std::string hint = "Choose one with --source NODE, --source IDENTITY or its ID:";
    for (const BackupOrigin* candidate : candidates) {
        hint += ' ' + describe_origin(*candidate) +
                (candidate->identity.empty() ? "" : " (identity " + candidate->identity + ')') +
                (candidate == candidates.back() ? '.' : ';');
        OrderedJson json{{"message_type", "candidate"}};
        json.update(to_json(*candidate));
        output.message(json);
    }
    return {ErrorCode::usage,
            "the choice of a backup is ambiguous: the repository has backups of " +
                std::to_string(candidates.size()) + " matching brokers or identities",
            hint};
}

Error no_such_source(const Repository& repository, const std::string& source) {
    return {ErrorCode::not_found,
            "repository " + repository.directory().string() + " has no backup of " + source,
            "See `rabbitmq-hot-backup list` for the nodes in this repository."};
}

void require_source(const Repository& repository, const std::vector<BackupOrigin>& origins,
                    const std::string& source) {
    if (!source.empty() && std::ranges::none_of(origins, [&](const BackupOrigin& origin) {
            return origin.matches(source);
        })) {
        throw no_such_source(repository, source);
    }
}

// An ID, or `latest` where no backup can be read: reading it says why.
BackupOrigin named_backup(const Repository& repository, const Arguments& arguments) {
    auto origin = read_origin(repository, repository.resolve(arguments.backups.front()));
    if (!origin.matches(arguments.source)) {
        throw Error(ErrorCode::usage,
                    "backup " + origin.id + " is of " + source_name(origin) + ", not of " +
                        arguments.source,
                    "Omit --source, or use `latest` instead of the ID.");
    }
    return origin;
}

}  // namespace

ChosenBackup find_backup(const Repository& repository, const std::string& text) {
    const auto newest = repository.resolve(text);
    if (text != "latest") {
        return {newest, {}};
    }
    std::vector<UnreadableBackup> passed_over;
    const auto ids = repository.list();
    for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
        try {
            try_to_read(repository, *id);
            return {*id, std::move(passed_over)};
        } catch (const Error& error) {
            passed_over.push_back({*id, error.what()});
        }
    }
    return {newest, {}};
}

std::string choose_backup(const Repository& repository, const std::string& text, Output& output) {
    const auto chosen = find_backup(repository, text);
    report_passed_over(chosen.passed_over, "newer", output);
    if (text == "latest") {
        name_source(repository, chosen.id, output);
    }
    return chosen.id;
}

void name_source(const Repository& repository, const std::string& backup_id, Output& output) {
    const auto origins = read_origins(repository, samples_for_warnings).readable;
    const auto origin = std::ranges::find(origins, backup_id, &BackupOrigin::id);
    if (origin != origins.end() && has_several_sources(origins)) {
        output.note("latest is " + describe_origin(*origin));
        warn_of_other_identities(origins, *origin, output);
    }
}

std::string choose_backup_at(const Repository& repository, Timestamp moment, Output& output) {
    const auto origins = read_origins(repository, samples_for_warnings);
    std::vector<const BackupOrigin*> all;
    for (const BackupOrigin& origin : origins.readable) {
        all.push_back(&origin);
    }
    const auto& found =
        report_found_at(repository, origins, last_before(all, moment), moment, output);
    warn_of_other_identities(origins.readable, found, output);
    return found.id;
}

BackupOrigin choose_backup_to_restore(const Repository& repository, const Arguments& arguments,
                                      const std::function<RestoreDestination()>& destination,
                                      Output& output) {
    if (arguments.backups.front() != "latest") {
        return named_backup(repository, arguments);
    }
    auto origins = read_origins(repository);
    const auto& readable = origins.readable;
    if (readable.empty() && !arguments.moment) {
        return named_backup(repository, arguments);
    }
    require_source(repository, readable, arguments.source);
    const auto choice = choose_for_restore(
        readable, {arguments.moment, arguments.source,
                   has_several_sources(readable) ? destination() : RestoreDestination()});
    if (!choice.candidates.empty()) {
        throw ambiguous_choice(choice.candidates, output);
    }
    if (arguments.moment) {
        report_found_at(repository, origins, choice.chosen, *arguments.moment, output);
    } else {
        std::erase_if(origins.unreadable, [&](const UnreadableBackup& backup) {
            return backup.id < choice.chosen->id;
        });
        std::ranges::reverse(origins.unreadable);
        report_passed_over(origins.unreadable, "newer", output);
    }
    warn_of_other_identities(readable, *choice.chosen, output);
    return *choice.chosen;
}

Period choose_period(const Repository& repository, const Arguments& arguments,
                     const std::function<RestoreDestination()>& destination, Output& output) {
    const auto origins = read_origins(repository);
    const auto& readable = origins.readable;
    require_source(repository, readable, arguments.source);
    Period period{arguments.period.since, arguments.period.until};
    const bool several = has_several_sources(readable);
    ChoiceRequest request{period.until, arguments.source,
                          several ? destination() : RestoreDestination()};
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
        if (choice.chosen != nullptr && origin.lineage == choice.chosen->lineage &&
            origin.matches(arguments.source)) {
            instants[origin.id] = origin.instant;
        }
    }
    for (const auto& backup : origins.unreadable) {
        instants[backup.id] = time_of_backup(backup.id);
    }
    for (const auto& [id, instant] : instants) {
        if (instant >= period.since.value_or(instant)) {
            (instant <= period.until.value_or(instant) ? period.backups : period.later)
                .push_back(id);
        }
    }
    if (period.backups.empty() && period.later.empty()) {
        throw Error(ErrorCode::not_found,
                    "there is no backup" +
                        (several && choice.chosen ? " of " + source_name(*choice.chosen) : "") +
                        (period.since ? " since " + moment_text(*period.since) : "") + " in " +
                        repository.directory().string(),
                    "See `rabbitmq-hot-backup list`.");
    }
    if (several && choice.chosen != nullptr) {
        output.note("only backups of " + printable(source_name(*choice.chosen)) + " are read");
        warn_of_other_identities(readable, *choice.chosen, output);
    }
    return period;
}

std::vector<Repository> open_repositories(const Arguments& arguments) {
    std::vector<Repository> repositories{open_repository(arguments.repository)};
    for (const auto& path : arguments.cluster.with) {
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

std::string resolve_whole(const Repository& repository, const std::string& text) {
    auto id = repository.resolve(text);
    if (const auto whole = repository.cluster_of(id)) {
        throw Error(ErrorCode::usage, id + " is a part of cluster backup " + *whole,
                    "Specify the ID of the cluster backup.");
    }
    return id;
}

Timestamp instant_of(const Repository& repository, const std::string& backup_id) {
    return repository.has_cluster(backup_id)
               ? repository.read_cluster(backup_id).summary.instant
               : repository.read_manifest(backup_id).summary().instant;
}

void try_to_read(const Repository& repository, const std::string& backup_id) {
    if (repository.has_cluster(backup_id)) {
        repository.read_cluster(backup_id);
    } else {
        repository.read_manifest(backup_id);
    }
}

}  // namespace hot_backup
