#include "sidecar/cli/transfer/log_catch_up.hpp"

#include "sidecar/backup/delegated_backup.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>
#include <filesystem>

namespace hot_backup {
namespace {

// A node whose logs have messages of the period that the repository lacks.
struct LogBacklog {
    erlang::NodeOptions node;
    Repository repository;
    Timestamp last_backup;
    std::optional<std::string> pattern;  // of the message log; none: it is off
};

std::optional<BackupOrigin> newest_backup_of(const Repository& repository,
                                             const std::string& node) {
    const auto ids = repository.list();
    for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
        throw_if_interrupted();
        try {
            if (auto origin = origin_in_manifest(repository, *id); origin.is_of(node)) {
                return origin;
            }
        } catch (const Error&) {
            continue;  // the reader reports it
        }
    }
    return std::nullopt;
}

std::optional<LogBacklog> find_log_backlog(const erlang::NodeOptions& node,
                                           const std::string& location,
                                           const PeriodArguments& period, const std::string& source,
                                           bool reads_all_logs = false) {
    NodeInquiry inquiry(node);
    const auto spool = inquiry.status().spool;
    if (!(spool || reads_all_logs) || !backs_up_into(inquiry, location)) {
        return std::nullopt;
    }
    auto repository = open_repository(location);
    const auto newest = newest_backup_of(repository, inquiry.name());
    if (!newest || !newest->matches(source) || (period.until && *period.until <= newest->instant)) {
        return std::nullopt;
    }
    return LogBacklog{node, std::move(repository), newest->instant,
                      spool ? std::optional(spool->pattern) : std::nullopt};
}

void warn_of_failed_catch_up(const Error& error, Output& output) {
    output.warning("cannot back up the newest messages of the message log: " +
                   printable(error.what()));
}

PeriodArguments ending_now(PeriodArguments period) {
    period.until = period.until.value_or(now());
    return period;
}

PeriodArguments store_log_backlog(const LogBacklog& backlog, PeriodArguments period,
                                  Output& output) {
    output.note("creating a backup, because the last one is from " +
                moment_text(backlog.last_backup));
    const auto started = now();
    try {
        const auto instant = back_up_now(backlog.node, backlog.repository.directory(), {}, output);
        period.until = period.until.value_or(std::max(instant, period.since.value_or(instant)));
    } catch (const Error& error) {
        throw_if_interrupted();
        warn_of_failed_catch_up(error, output);
        period.until = period.until.value_or(started);
    }
    period.live_pattern = backlog.pattern;
    return period;
}

// What the real run will store is neither a gap nor an error.
PeriodArguments announce_log_backlog(const LogBacklog& backlog, PeriodArguments period,
                                     Output& output) {
    output.note(
        "the restore will first create a backup, to include the newest messages. "
        "This dry run ends at the last backup, " +
        moment_text(backlog.last_backup));
    output.message(
        {{"message_type", "log_backup_needed"}, {"instant", to_text(backlog.last_backup)}});
    period.until = backlog.last_backup;
    period.since = std::min(period.since, period.until);
    return period;
}

}  // namespace

PeriodArguments catch_up_for_reading(const RepositoryArguments& repository,
                                     const LogNodeArguments& node, const PeriodArguments& period,
                                     const std::string& source, Output& output) {
    if (repository.given && !node.given) {
        return period;
    }
    std::optional<LogBacklog> backlog;
    try {
        if (const auto access = node.given ? node_access(node.credentials, node.name)
                                           : local_node_access(node.credentials, node.name)) {
            backlog = find_log_backlog(*access, repository.path, period, source);
        }
    } catch (const Error& error) {
        throw_if_interrupted();
        const bool is_absent_node = error.code() == ErrorCode::unreachable;
        const bool is_reported_by_reader = error.code() == ErrorCode::not_found;
        if (node.given || !(is_absent_node || is_reported_by_reader)) {
            warn_of_failed_catch_up(error, output);
            return ending_now(period);
        }
    }
    return backlog ? store_log_backlog(*backlog, period, output) : period;
}

PeriodArguments catch_up_for_restore(const RestoreArguments& arguments,
                                     const RestoreRequest& request, Output& output) {
    const auto& period = arguments.period;
    const auto& target = arguments.target;
    // --at replays a quorum queue from the Raft log of the next backup.
    const bool replays_moment =
        request.moment && *request.moment < now() && !request.definitions_only && !request.dry_run;
    if (!(request.period || replays_moment) || target.amqp) {
        return period;
    }
    auto needed = period;
    needed.until = replays_moment ? request.moment : period.until;
    std::optional<LogBacklog> backlog;
    try {
        backlog = find_log_backlog(node_access(target.credentials, target.node().name),
                                   arguments.repository.path, needed, arguments.backup.source,
                                   period.consumed || replays_moment);
    } catch (const Error& error) {
        throw_if_interrupted();
        // The restore itself reports a node or repository that is unusable, but no failed call.
        if (error.code() == ErrorCode::failed) {
            throw;
        }
        // If the node returns meanwhile, what its logs still hold is a gap.
        if (request.period) {
            return ending_now(period);
        }
    }
    if (backlog && replays_moment) {
        store_log_backlog(*backlog, needed, output);
        return period;
    }
    if (!backlog || find_interrupted_period(request, backlog->repository,
                                            connect_to_target(target)->identity().cluster,
                                            [](const std::string&) {})) {
        return period;
    }
    return arguments.dry_run ? announce_log_backlog(*backlog, period, output)
                             : store_log_backlog(*backlog, period, output);
}

Timestamp back_up_now(const erlang::NodeOptions& node, const std::string& location,
                      const std::vector<std::string>& tags, Output& output) {
    const auto id = request_configured_backup(
        node, tags, [&](std::string_view phase, std::uint64_t done, std::uint64_t total) {
            output.progress("backup: " + std::string(phase), done, total);
        });
    const auto repository = open_repository(location);
    refresh_listing(repository.file_system(), repository.directory());
    const auto instant = repository.read_summary(id).instant;
    output.message({{"message_type", "log_backup"}, {"backup", id}, {"instant", to_text(instant)}});
    return instant;
}

}  // namespace hot_backup
