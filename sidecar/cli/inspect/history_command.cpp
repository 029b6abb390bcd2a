#include "sidecar/cli/inspect/history_command.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/inspect/history_output.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/storage/object/object_cache.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

void bind_history(CLI::App& command, HistoryArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* queue =
        add_value(command, "--queue", "QUEUE", arguments.queue, "The queue: NAME or VHOST/NAME.");
    auto* deleted =
        command.add_flag("--deleted", arguments.deleted,
                         "List the queues that are in earlier backups but not in the newest.");
    deleted->excludes(queue);
    auto* name = command.add_option("QUEUE", arguments.queue, "The same as --queue.")
                     ->excludes(queue, deleted);
    command.add_flag("--all", arguments.all, "Also list the queues of the newest backup.")
        ->needs(deleted);
    add_value(command, "--vhost", "NAME", arguments.vhost,
              "The vhost of the queue, or of the deleted queues.");
    add_time(command, "--since", arguments.since,
             "Use only backups from this time on, such as 14:05 or \"2 hours ago\".");
    add_time(command, "--until", arguments.until, "Use only backups up to this time.");
    add_value(command, "--source", "NODE", arguments.source,
              "Use the backups of this node, cluster, identity or timeline. Default: the source of "
              "the newest backup that contains the queue.");
    add_value(command, "--identity", "IDENTITY", arguments.identity,
              "Use only backups with this identity.");
    add_value(command, "--with", "DIR", arguments.repository.with,
              "Additional repositories that hold parts of cluster backups.");
    command.add_flag("--exact", arguments.exact,
                     "Read every backup and count exactly, without a time limit. Implies --deleted "
                     "unless --queue is given.");
    command.add_option("--samples", arguments.samples)->group("");
    command.add_flag("--backlogs", arguments.backlogs)->group("");
    add_node_state(command, arguments.node_state);
    command.callback([&arguments, queue, name, deleted] {
        const bool has_queue = queue->count() + name->count() > 0;
        if (const auto& node = arguments.node_state) {
            arguments.source = node->node;
            arguments.identity = node->data.id;
        }
        if (!has_queue && arguments.exact) {
            arguments.deleted = true;
        } else if (!has_queue && deleted->count() == 0) {
            throw Error(ErrorCode::usage, "history needs --queue or --deleted",
                        "Name a queue with --queue, or list the deleted ones with --deleted.");
        }
    });
}

// Leaves the history of the plugin's timeline, or else of the newest backup. Returns the rest.
Lineage split_off_concurrent(Lineage& lineage, const HistoryArguments& arguments) {
    const BackupOrigin* last = &lineage.newest();
    for (const BackupOrigin* origin : lineage.backups) {
        if (!origin->is_fenced) {
            last = origin;
        }
    }
    for (const BackupOrigin* origin : lineage.backups) {
        if (arguments.node_state && origin->timeline == arguments.node_state->data.timeline) {
            last = origin;
        }
    }
    Lineage others;
    for (const Lineage all = std::exchange(lineage, {}); const BackupOrigin* origin : all.backups) {
        (is_in_history_of(*origin, *last) ? lineage : others).add(*origin);
    }
    return others;
}

// The wanted backups by lineage, the lineage with the newest backup first.
std::vector<Lineage> wanted_lineages(const std::vector<BackupOrigin>& origins,
                                     const HistoryArguments& arguments) {
    std::vector<Lineage> lineages;
    for (const auto& origin : origins) {
        if (origin.matches(arguments.source) &&
            (arguments.identity.empty() || origin.identity == arguments.identity) &&
            origin.instant >= arguments.since.value_or(Timestamp::min()) &&
            origin.instant <= arguments.until.value_or(Timestamp::max())) {
            lineages.resize(std::max(lineages.size(), origin.lineage + 1));
            lineages[origin.lineage].add(origin);
        }
    }
    std::erase_if(lineages, [](const Lineage& lineage) { return lineage.backups.empty(); });
    for (std::size_t index = 0; index < lineages.size(); ++index) {
        if (auto others = split_off_concurrent(lineages[index], arguments);
            !others.backups.empty() && !arguments.node_state) {
            lineages.push_back(std::move(others));
        }
    }
    std::ranges::sort(lineages, std::greater{},
                      [](const Lineage& lineage) { return lineage.newest().position; });
    return lineages;
}

// Without a manifest, only the ID tells a backup's time.
std::vector<UnreadableBackup> unreadable_in_period(std::vector<UnreadableBackup> backups,
                                                   const HistoryArguments& wanted) {
    std::erase_if(backups, [&](const UnreadableBackup& backup) {
        return (wanted.since && backup.id < next_backup_id(*wanted.since, {})) ||
               (wanted.until && backup.id > next_backup_id(*wanted.until, {}));
    });
    return backups;
}

std::string period_words(const HistoryArguments& arguments) {
    return (arguments.source.empty() ? "" : " of " + arguments.source) +
           (arguments.identity.empty() ? "" : " with identity " + arguments.identity) +
           (arguments.since ? " since " + moment_text(*arguments.since) : "") +
           (arguments.until ? " until " + moment_text(*arguments.until) : "");
}

void name_other_lineages(const std::vector<Lineage>& lineages, const Lineage& shown,
                         Output& output) {
    for (const auto& other : lineages) {
        if (&other != &shown) {
            const auto& newest = other.newest();
            output.note("not shown: " + plural(other.backups.size(), "backup", "backups") + " of " +
                        source_name(newest) + ", up to " + newest.id + "; see --source " +
                        (!other.shares_name_with(shown)         ? newest.name
                         : other.identity() == shown.identity() ? newest.timeline
                                                                : other.identity()));
        }
    }
}

BackupSeries series_of(const std::vector<Repository>& repositories, const Lineage& lineage,
                       const HistoryArguments& wanted, Output& output) {
    const auto progress = [&output](const char* task, const WorkDone& work) {
        output.show_work(task, work);
    };
    if (wanted.exact) {
        return {repositories, lineage.backups, std::nullopt, std::nullopt, progress};
    }
    return {repositories,
            lineage.backups,
            default_read_budget(repositories.front()),
            configured_cache_directory(),
            progress,
            wanted.samples};
}

void show_deleted_queues(const std::vector<Repository>& repositories,
                         const std::vector<BackupOrigin>& origins,
                         const std::vector<Lineage>& lineages, const HistoryArguments& arguments,
                         Output& output) {
    const auto& lineage = lineages.front();
    auto deleted =
        find_deleted_queues(series_of(repositories, lineage, arguments, output), arguments.all);
    std::erase_if(deleted.queues, [&](const LastSeenQueue& seen) {
        return arguments.vhost && seen.queue.statistics.vhost != *arguments.vhost;
    });
    name_other_lineages(lineages, lineage, output);
    print_unreadable_backups(deleted.unreadable, output);
    if (deleted.queues.empty() && deleted.unreadable.size() == lineage.backups.size()) {
        throw Error(
            ErrorCode::not_found, "no backup of " + source_name(lineage.newest()) + " can be read",
            "See the warnings. For cluster backups, add the other repositories with --with.");
    }
    if (arguments.backlogs) {
        print_backlogs(find_queue_backlogs(series_of(repositories, lineage, arguments, output)),
                       output);
    }
    print_deleted_queues(deleted, lineage.newest(), HistoryTarget::of(origins, lineage.newest()),
                         arguments, output);
}

std::optional<LoggedPeriod> logged_period_of(const QueueName& queue,
                                             const std::vector<QueueDepth>& depths,
                                             const Lineage& lineage) {
    const auto was = [&](QueueType type) {
        return std::ranges::any_of(depths, [&](const QueueDepth& depth) {
            return depth.queue && depth.queue->type == type;
        });
    };
    const bool is_classic = was(QueueType::classic);
    if (!is_classic && !was(QueueType::quorum)) {
        return std::nullopt;
    }
    return find_logged_period(lineage.backups, now(), {{queue, is_classic}});
}

void show_queue_history(const std::vector<Repository>& repositories,
                        const std::vector<BackupOrigin>& origins,
                        const std::vector<Lineage>& lineages, const HistoryArguments& arguments,
                        Output& output) {
    std::size_t unread = 0;
    std::string similar;
    for (const auto& lineage : lineages) {
        const auto history =
            read_queue_history(series_of(repositories, lineage, arguments, output),
                               possible_queue_names(arguments.queue, arguments.vhost));
        print_unreadable_backups(history.unreadable, output);
        if (history.queue) {
            name_other_lineages(lineages, lineage, output);
            print_history(history, logged_period_of(*history.queue, history.depths, lineage),
                          HistoryTarget::of(origins, lineage.newest()), arguments, output);
            return;
        }
        unread += history.unread;
        similar = similar.empty() ? history.similar : similar;
    }
    throw Error(ErrorCode::not_found,
                "no backup" + period_words(arguments) + " that was read has a durable queue " +
                    arguments.queue + (arguments.vhost ? " in vhost " + *arguments.vhost : ""),
                (similar.empty() ? "" : "Did you mean " + similar + "? ") +
                    (unread > 0 ? plural(unread, "backup was", "backups were") +
                                      " not read in the time limit: add --exact."
                                : "`history --deleted --all` lists the queues of all backups."));
}

ExitCode history_command(const HistoryArguments& arguments, Output& output) {
    if (arguments.since && arguments.until && *arguments.since > *arguments.until) {
        throw Error(ErrorCode::usage,
                    "--since " + moment_text(*arguments.since) + " is after --until " +
                        moment_text(*arguments.until),
                    "Swap them.");
    }
    const auto repositories = open_cluster_repositories(arguments.repository, {}, output);
    const auto origins = read_origins(repositories.front());
    print_unreadable_backups(unreadable_in_period(origins.unreadable, arguments), output);
    const auto lineages = wanted_lineages(origins.readable, arguments);
    if (lineages.empty()) {
        throw Error(ErrorCode::not_found,
                    "repository " + repositories.front().directory().string() + " has no backup" +
                        period_words(arguments),
                    "See `rabbitmq-hot-backup list`.");
    }
    if (arguments.deleted) {
        show_deleted_queues(repositories, origins.readable, lineages, arguments, output);
    } else {
        show_queue_history(repositories, origins.readable, lineages, arguments, output);
    }
    return exit_done;
}

}  // namespace

void define_history(Commands& commands) {
    commands.add<HistoryArguments>({
        .name = "history",
        .description = "List a queue's depth across backups, or the deleted queues.",
        .examples = "  sudo rabbitmq-hot-backup history --queue orders --since \"2 hours ago\"\n"
                    "  sudo rabbitmq-hot-backup history --deleted\n",
        .bind = bind_history,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = true,
                    .cache = arguments.exact ? CacheUse::none : CacheUse::routine,
                    .scratch = {ScratchUse::after_rereading}};
        },
        .run = history_command,
    });
}

}  // namespace hot_backup
