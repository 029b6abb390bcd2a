#include "sidecar/cli/inspect/history_output.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/inspect/message_log_output.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/output/verdict_output.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::size_t id_column = 22;
constexpr std::size_t time_column = 28;
// Output to a pipe is folded only in a longer table.
constexpr std::size_t longest_full_table = 50;
constexpr std::size_t most_commands = 5;

std::string depth_text(const StoredQueue& queue) {
    const auto messages = messages_of(queue);
    return messages ? (queue.exact ? "" : "~") + std::to_string(*messages) : "?";
}

std::string backup_columns(const BackupOrigin& backup) {
    return pad(backup.id, id_column) + pad(moment_text(backup.instant), time_column);
}

OrderedJson depth_json(const char* message_type, const BackupOrigin& backup,
                       const StoredQueue* queue) {
    OrderedJson json{{"message_type", message_type},
                     {"backup", backup.id},
                     {"instant", to_text(backup.instant)}};
    if (queue != nullptr) {
        const auto messages = messages_of(*queue);
        json["type"] = queue->type.name();
        json["messages"] = messages ? OrderedJson(*messages) : OrderedJson();
        json["estimated"] = !queue->exact;
    }
    return json;
}

// The target is a node of the `newest` backup: others may have left since. The local one is
// preferred, because another may have just been lost.
std::string target_node(const BackupOrigin& newest) {
    const auto local = default_node();
    return newest.nodes.contains(local) ? local : newest.nodes.begin()->first;
}

std::string restore_command_line(const BackupOrigin& backup, const HistoryTarget& target,
                                 const StoredQueue& queue, const HistoryArguments& arguments) {
    return "rabbitmq-hot-backup restore " + backup.id + into_options(target.node) + " --queue " +
           shell_word(queue_argument({queue.statistics.vhost, queue.statistics.name})) +
           " --missing" + repository_options(arguments.repository);
}

// Returns the command.
std::string print_undo_advice(const QueueName& queue, const HistoryTarget& target,
                              const HistoryArguments& arguments, Output& output) {
    auto command = undo_command_line(queue, target.node, arguments.repository, target.replaced);
    output.line("");
    output.paragraph(
        "To undo its last purge or deletion, with the messages that arrived after the backup if a "
        "log has them:");
    output.command(command);
    return command;
}

// The last column of each row.
std::vector<std::string> depth_cells(const QueueHistory& history) {
    std::vector<std::string> cells;
    for (const auto& depth : history.depths) {
        cells.push_back((depth.queue            ? depth_text(*depth.queue)
                         : depth.is_node_absent ? "node absent"
                                                : "-") +
                        (depth.damaged ? "  corrupt" : "") +
                        (depth.backup->absent_parts.empty() ? "" : "  incomplete"));
    }
    for (const auto& fall : history.falls) {
        cells[fall.after] += history.depths[fall.after].queue ? "  <- dropped" : "  <- deleted";
    }
    return cells;
}

// A run of backups with the same depth shows only its ends. On a terminal, an estimate equals an
// exact count.
std::vector<bool> folded_rows(const QueueHistory& history, std::vector<std::string> cells,
                              bool on_terminal) {
    std::vector<bool> folded(cells.size());
    if (on_terminal) {
        for (auto& cell : cells) {
            std::erase(cell, '~');
        }
    } else if (cells.size() <= longest_full_table) {
        return folded;
    }
    for (std::size_t row = 1; row + 1 < cells.size(); ++row) {
        folded[row] = !history.depths[row].damaged && cells[row] == cells[row - 1] &&
                      cells[row] == cells[row + 1];
    }
    // Folding a single row saves no line.
    for (std::size_t row = 1; on_terminal && row + 1 < cells.size(); ++row) {
        folded[row] = folded[row] && (folded[row - 1] || folded[row + 1]);
    }
    return folded;
}

void print_depths(const QueueHistory& history, Output& output) {
    const auto cells = depth_cells(history);
    output.line(pad("BACKUP", id_column) + pad("TIME", time_column) + "MESSAGES");
    const auto is_folded = folded_rows(history, cells, output.width().has_value());
    std::size_t folded = 0;
    for (std::size_t row = 0; row < cells.size(); ++row) {
        const auto& depth = history.depths[row];
        if (output.json()) {
            auto json = depth_json("depth", *depth.backup, depth.queue ? &*depth.queue : nullptr);
            json["present"] = depth.queue.has_value();
            json["damaged"] = depth.damaged;
            json["node_absent"] = depth.is_node_absent;
            add_absent_parts(json, depth.backup->absent_parts);
            output.message(json);
            continue;
        }
        if (is_folded[row]) {
            ++folded;
            continue;
        }
        if (folded > 0) {
            output.line("  ... the same in " + plural(folded, "more backup", "more backups"));
            folded = 0;
        }
        output.line(backup_columns(*depth.backup) + cells[row]);
    }
}

// Publishers may have refilled the queue.
std::string fall_text(const QueueDepth& before, const QueueDepth& after) {
    if (!after.queue) {
        return "Deleted";
    }
    if (messages_of(*after.queue) >= messages_of(*before.queue)) {
        return "Lost messages";
    }
    return "Dropped from " + depth_text(*before.queue) + " to " + depth_text(*after.queue);
}

void print_fall(const QueueHistory& history, const QueueFall& fall, bool with_text,
                const HistoryTarget& target, const HistoryArguments& arguments, Output& output) {
    const auto& before = history.depths[fall.before];
    const auto& after = history.depths[fall.after];
    const auto& source = history.depths[fall.restore_from];
    const auto command = restore_command_line(*source.backup, target, *source.queue, arguments);
    output.message({{"message_type", "fall"},
                    {"kind", after.queue ? "fell" : "deleted"},
                    {"before", before.backup->id},
                    {"after", after.backup->id},
                    {"restore_from", source.backup->id},
                    {"command", replace_invalid_utf8(command)}});
    if (!with_text) {
        return;
    }
    output.line("");
    output.paragraph(fall_text(before, after) + " between " + moment_text(before.backup->instant) +
                     " and " + moment_text(after.backup->instant) + ". To restore its messages (" +
                     depth_text(*source.queue) + ')' +
                     (source.damaged ? " from a corrupt backup:" : ":"));
    output.command(command);
}

void explain_last_unknown_count(const QueueHistory& history, Output& output) {
    const auto last =
        std::find_if(history.depths.rbegin(), history.depths.rend(), [](const QueueDepth& depth) {
            return depth.queue && !messages_of(*depth.queue) &&
                   !depth.queue->estimate_reason.empty();
        });
    if (last != history.depths.rend()) {
        output.line("The last unknown count: " + printable(last->queue->estimate_reason));
        const auto& backup = *last->backup;
        if (backup.parts_not_here.size() > backup.absent_parts.size()) {
            output.paragraph(
                "If a node is lost, repeat this with its off-site copy as --repository.");
        }
    }
}

void print_limits(std::size_t estimated, std::size_t unread, Output& output) {
    if (estimated > 0) {
        output.line("");
        output.paragraph(
            plural(estimated, "count is", "counts are") +
            " as reported by the broker (~) or unknown (?). --exact counts the messages in "
            "every backup.");
    }
    if (unread > 0) {
        output.warning(plural(unread, "backup was", "backups were") +
                       " not read in the time limit: narrow the period with --since and --until, "
                       "or add --exact");
    }
}

}  // namespace

HistoryTarget HistoryTarget::of(const std::vector<BackupOrigin>& origins,
                                const BackupOrigin& newest) {
    const auto successors = std::ranges::find_last_if(origins, [&](const BackupOrigin& one) {
        return one.position > newest.position &&
               std::ranges::contains(one.supersedes, newest.identity);
    });
    if (successors.empty()) {
        return {target_node(newest)};
    }
    return {target_node(successors.front()), newest.identity};
}

void print_unreadable_backups(std::vector<UnreadableBackup> backups, Output& output) {
    std::ranges::sort(backups, {}, &UnreadableBackup::id);
    for (const auto& [id, reason] : backups) {
        output.warning("backup " + id + " cannot be read: " + reason);
        output.message({{"message_type", "passed_over"},
                        {"backup", id},
                        {"reason", replace_invalid_utf8(reason)}});
    }
}

void print_history(const QueueHistory& history, const std::optional<LoggedPeriod>& logged,
                   const HistoryTarget& target, const HistoryArguments& arguments, Output& output) {
    const auto& newest = history.depths.back();
    output.line("queue " + printable(history.queue->name) + " in vhost " +
                printable(history.queue->vhost) + " of " + printable(source_name(*newest.backup)));
    print_depths(history, output);
    if (arguments.backlogs && newest.queue) {
        print_backlogs({{*newest.queue, newest.backup, history.limits}}, output);
    }
    const auto undo = print_undo_advice(*history.queue, target, arguments, output);
    for (std::size_t number = 0; number < history.falls.size(); ++number) {
        print_fall(history, history.falls[number], history.falls.size() - number <= most_commands,
                   target, arguments, output);
    }
    if (history.falls.empty()) {
        const auto& last = history.depths[history.last_restorable];
        output.line("");
        output.line("No drop in these backups. If the queue lost messages since the last one:");
        output.command(restore_command_line(*last.backup, target, *last.queue, arguments));
    }
    const auto estimated =
        static_cast<std::size_t>(std::ranges::count_if(history.depths, [](const QueueDepth& depth) {
            return depth.queue && !depth.queue->exact;
        }));
    print_limits(estimated, history.unread, output);
    explain_last_unknown_count(history, output);
    OrderedJson summary{
        {"vhost", history.queue->vhost},     {"name", history.queue->name},
        {"source", to_json(*newest.backup)}, {"backups", history.depths.size()},
        {"falls", history.falls.size()},     {"estimated", estimated},
        {"unread", history.unread},          {"undo_command", replace_invalid_utf8(undo)}};
    if (logged) {
        print_logged_period(*logged, output);
        summary["message_log"] = to_json(*logged);
    }
    output.summary(std::move(summary));
}

void print_deleted_queues(const DeletedQueues& deleted, const BackupOrigin& newest,
                          const HistoryTarget& target, const HistoryArguments& arguments,
                          Output& output) {
    constexpr std::size_t messages_column = 12;
    if (!deleted.queues.empty()) {
        output.line(pad("LAST BACKUP", id_column) + pad("TIME", time_column) +
                    pad("MESSAGES", messages_column) + "QUEUE");
    }
    std::size_t estimated = 0;
    for (const auto& [queue, backup] : deleted.queues) {
        const auto& names = queue.statistics;
        estimated += queue.exact ? 0U : 1U;
        output.line(backup_columns(*backup) + pad(depth_text(queue), messages_column) +
                    printable(names.vhost + '/' + names.name));
        auto json = depth_json("queue", *backup, &queue);
        json["vhost"] = names.vhost;
        json["name"] = names.name;
        output.message(json);
    }
    if (deleted.queues.empty()) {
        output.line("No queue of " + printable(source_name(newest)) +
                    " was deleted between these backups.");
    } else if (!arguments.all) {
        const auto& first = deleted.queues.front();
        output.line("");
        output.line("To restore the first of them:");
        output.command(restore_command_line(*first.backup, target, first.queue, arguments));
        print_undo_advice({first.queue.statistics.vhost, first.queue.statistics.name}, target,
                          arguments, output);
    }
    print_limits(estimated, deleted.unread, output);
    output.summary({{"source", to_json(newest)},
                    {"queues", deleted.queues.size()},
                    {"estimated", estimated},
                    {"unread", deleted.unread}});
}

void print_backlogs(const std::vector<QueueBacklog>& backlogs, Output& output) {
    for (const auto& backlog : backlogs) {
        auto json = depth_json("backlog", *backlog.backup, &backlog.queue);
        json["vhost"] = backlog.queue.statistics.vhost;
        json["name"] = backlog.queue.statistics.name;
        json["lost_below"] = backlog.limits.without_consumers;
        json["lost_below_with_consumers"] = backlog.limits.with_consumers;
        output.message(json);
    }
}

}  // namespace hot_backup
