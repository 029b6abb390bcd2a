#include "sidecar/cli/choose_backup.hpp"

#include "sidecar/cli/moment.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

struct DatedBackup {
    std::string id;
    Timestamp instant;
};

void report_passed_over(const std::vector<UnreadableBackup>& backups, const std::string& relation,
                        Output& output) {
    for (const auto& [id, reason] : backups) {
        output.warning("backup " + id + " is " + relation + " and cannot be read: " + reason);
        output.message({{"message_type", "passed_over"}, {"backup", id}, {"reason", reason}});
    }
}

Error nothing_so_old(const Repository& repository, Timestamp moment,
                     const std::optional<DatedBackup>& oldest) {
    return {ErrorCode::not_found,
            "there is no backup of " + moment_text(moment) + " or before in " +
                repository.directory().string(),
            oldest ? "The oldest, " + oldest->id + ", shows " + moment_text(oldest->instant) + '.'
                   : "See `rabbitmq-hot-backup list`."};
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
    return chosen.id;
}

// The instants decide, not the IDs: where a clock was set back these are ahead of it.
std::string choose_backup_at(const Repository& repository, Timestamp moment, Output& output) {
    std::optional<DatedBackup> found;
    std::optional<DatedBackup> oldest;
    std::vector<UnreadableBackup> unreadable;
    for (const auto& id : repository.list()) {
        try {
            const DatedBackup backup{id, instant_of(repository, id)};
            if (!oldest || backup.instant < oldest->instant) {
                oldest = backup;
            }
            if (backup.instant <= moment && (!found || backup.instant >= found->instant)) {
                found = backup;
            }
        } catch (const Error& error) {
            if (error.code() != ErrorCode::not_found) {  // deleted since it was listed
                unreadable.push_back({id, error.what()});
            }
        }
    }
    const auto id_then = next_backup_id(moment, {});
    std::erase_if(unreadable, [&](const UnreadableBackup& backup) {
        return backup.id > id_then || (found && backup.id < found->id);
    });
    report_passed_over(unreadable, "of that time, too,", output);
    if (!found) {
        throw nothing_so_old(repository, moment, oldest);
    }
    const auto before = moment - found->instant;
    output.note("backup " + found->id + " shows " + moment_text(found->instant) + ", " +
                span_text(before) + " before " + moment_text(moment));
    output.message({{"message_type", "chosen"},
                    {"backup", found->id},
                    {"instant", to_text(found->instant)},
                    {"moment", to_text(moment)},
                    {"seconds_before", std::chrono::duration<double>(before).count()}});
    return found->id;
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
            throw Error(ErrorCode::usage, "backup " + backup_id + " is not of a cluster",
                        "Leave out --part: there is nothing to choose from.");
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
                    "It was made in " + part.path + " on host " + part.host +
                        ": do this there, or name that repository.");
    }
    return part.backup;
}

std::string resolve_whole(const Repository& repository, const std::string& text) {
    auto id = repository.resolve(text);
    if (const auto whole = repository.cluster_of(id)) {
        throw Error(ErrorCode::usage, id + " is a part of cluster backup " + *whole,
                    "Name the whole.");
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
