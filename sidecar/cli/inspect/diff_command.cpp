#include "sidecar/base/moment.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/inspect/show_list.hpp"
#include "sidecar/cli/inspect/show_queues.hpp"
#include "sidecar/cli/output/skipped_records_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/definitions/backup_diff.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <algorithm>
#include <map>

namespace hot_backup {
namespace {

struct DiffArguments {
    RepositoryArguments repository;
    BackupArguments backup;  // two IDs; --at selects the first
    bool all = false;
    bool exact = false;
};

void bind_diff(CLI::App& command, DiffArguments& arguments) {
    add_repository(command, arguments.repository);
    auto* ids = command
                    .add_option("ID", arguments.backup.ids,
                                "Two backups, each as an ID, an ID prefix or latest. The second "
                                "defaults to latest.")
                    ->expected(1, 2);
    add_backup_criteria(command, arguments.backup);
    command.add_flag("--all", arguments.all,
                     "Show every changed queue, not only the 50 that changed most.");
    add_exact(command, arguments.exact);
    command.callback([&arguments, ids] {
        auto& backups = arguments.backup.ids;
        if (arguments.backup.has_criteria()) {
            backups.insert(backups.begin(), "");
        } else if (ids->count() == 0) {
            throw CLI::RequiredError("ID");
        } else if (backups.size() == 1) {
            backups.emplace_back("latest");
        }
    });
}

void validate_diff(const CLI::App&, DiffArguments& arguments) {
    if (arguments.backup.has_criteria() && arguments.backup.ids.size() > 2) {
        throw criteria_and_id_error(arguments.backup);
    }
}

// People see the queues that changed most, unless they want all of them.
constexpr std::size_t max_changed_queues = 50;

struct Side {
    std::string id;
    std::string part;                        // with the metadata
    const Repository* repository = nullptr;  // of that part
    Timestamp instant;
    std::string rabbitmq_version;
};

Side side_of(const std::vector<Repository>& repositories, const std::string& text, Output& output) {
    Side side;
    side.id = choose_backup(repositories.front(), text, output);
    side.instant = repositories.front().read_summary(side.id).instant;
    side.repository = &repository_with_part(repositories, side.id, {});
    side.part = choose_part(*side.repository, side.id, {});
    side.rabbitmq_version = side.repository->read_manifest(side.part).summary().rabbitmq_version;
    return side;
}

// Both are read as definitions of the later release.
std::vector<Difference> diff_stored_definitions(const Side& from, const Side& to, Output& output) {
    StoredSnapshot stored_before(*from.repository, from.part);
    StoredSnapshot stored_after(*to.repository, to.part);
    Snapshot before(stored_before, SnapshotIndex::scan(stored_before));
    Snapshot after(stored_after, SnapshotIndex::scan(stored_after));
    auto differences = diff_definitions(before, after, to.rabbitmq_version);
    print_skipped(before.skipped(), from.id, "It is in " + from.id + ", and is not compared",
                  output);
    print_skipped(after.skipped(), to.id, "It is in " + to.id + ", and is not compared", output);
    return differences;
}

const char* change_of(const Difference& difference) {
    if (difference.expected.is_null()) {
        return "added";
    }
    return difference.found.is_null() ? "removed" : "changed";
}

void report(const Difference& difference, Output& output) {
    const std::string change = change_of(difference);
    const bool changed = change == "changed";
    output.line(
        std::string(change == "added" ? "+ "
                    : changed         ? "~ "
                                      : "- ") +
        difference.kind + ' ' + printable(difference.name) +
        (difference.vhost.empty() ? "" : " in " + printable(difference.vhost)) +
        (changed ? ": " + to_line(difference.expected) + " -> " + to_line(difference.found) : ""));
    output.message({{"message_type", "definition"},
                    {"change", change},
                    {"kind", difference.kind},
                    {"vhost", difference.vhost},
                    {"name", difference.name},
                    {"before", difference.expected},
                    {"after", difference.found}});
}

// ------------------------------------------------------------------
// Messages

// What a queue had that is in one of them only.
std::string content_text(const StoredQueue& queue) {
    const auto messages = messages_of(queue);
    return messages ? (queue.exact ? "" : "~") + plural(*messages, "message", "messages")
                    : "an unknown number of messages";
}

// Consumer tracking uses up offsets too.
bool has_one_message_per_offset(const StoredQueue& stream) {
    const auto& known = stream.statistics;
    return stream.exact && messages_of(stream) == *known.last_offset - *known.first_offset + 1;
}

std::string stream_text(const StoredQueue& old, const StoredQueue& now) {
    const auto& before = old.statistics;
    const auto& after = now.statistics;
    if (*after.last_offset < *before.last_offset) {
        return "offsets restarted, now up to " + std::to_string(*after.last_offset);
    }
    const auto gone = std::max(*after.first_offset, *before.first_offset) - *before.first_offset;
    if (old.exact && now.exact && gone == 0 && *after.ready >= *before.ready) {
        return plural(*after.ready - *before.ready, "message", "messages") + " written, 0 expired";
    }
    const std::string mark =
        has_one_message_per_offset(old) && has_one_message_per_offset(now) ? "" : "~";
    return mark + plural(*after.last_offset - *before.last_offset, "message", "messages") +
           " written, " + mark + std::to_string(gone) + " expired";
}

std::string change_text(const QueuePair& pair) {
    if (!pair.before) {
        return "new, with " + content_text(*pair.after);
    }
    if (!pair.after) {
        return "deleted, with " + content_text(*pair.before);
    }
    const auto& before = pair.before->statistics;
    const auto& after = pair.after->statistics;
    if (before.last_offset && after.last_offset && before.first_offset && after.first_offset) {
        return stream_text(*pair.before, *pair.after);
    }
    std::string text;
    const auto add = [&text](const std::string& old, const std::string& now, const char* what) {
        if (old != now) {
            text.append(text.empty() ? "" : ", ")
                .append(old)
                .append(" -> ")
                .append(now)
                .append(what);
        }
    };
    add(ready_text(*pair.before), ready_text(*pair.after), " ready");
    add(unacknowledged_text(*pair.before), unacknowledged_text(*pair.after), " unacknowledged");
    add(size_text(*pair.before), size_text(*pair.after), "");
    return text.empty() ? "different messages of the same size" : text;
}

OrderedJson side_json(const std::optional<StoredQueue>& queue) {
    if (!queue) {
        return nullptr;
    }
    auto json = to_json(*queue);
    json.erase("name");
    if (const auto messages = messages_of(*queue)) {
        json["messages"] = *messages;
    }
    return json;
}

void print_queues(std::vector<QueuePair> pairs, bool all, Output& output) {
    for (const auto& pair : pairs) {
        const auto& known = pair.known().statistics;
        output.message({{"message_type", "queue"},
                        {"vhost", known.vhost},
                        {"name", known.name},
                        {"before", side_json(pair.before)},
                        {"after", side_json(pair.after)}});
    }
    const auto total = pairs.size();
    if (!all && total > max_changed_queues) {
        std::ranges::stable_sort(pairs, std::ranges::greater{}, &QueuePair::distance);
        pairs.resize(max_changed_queues);
    }
    for (const auto& pair : pairs) {
        const auto& known = pair.known().statistics;
        output.line("queue " + printable(known.name) + " in " + printable(known.vhost) + ": " +
                    change_text(pair));
    }
    if (pairs.size() < total) {
        output.line(std::to_string(total - pairs.size()) +
                    " more queues with smaller or equal changes: see --all or --json");
    }
}

void print_sides(const Side& from, const Side& to, Output& output) {
    const auto later = to.instant - from.instant;
    output.line("from " + from.id + ", " + moment_text(from.instant));
    output.line("to   " + to.id + ", " + moment_text(to.instant) + ": " +
                span_text(std::chrono::abs(later)) + (later.count() < 0 ? " earlier" : " later"));
}

ExitCode diff_command(const DiffArguments& arguments, Output& output) {
    const auto repositories =
        open_cluster_repositories(arguments.repository, {arguments.backup.ids}, output);
    const auto& repository = repositories.front();
    const auto from = side_of(repositories, arguments.backup.ids.at(0), output);
    const auto to = side_of(repositories, arguments.backup.ids.at(1), output);
    print_sides(from, to, output);
    for (const auto& id : {from.id, to.id}) {
        warn_of_synthesized_metadata(id, repository.read_summary(id), output);
    }

    const auto definitions = diff_stored_definitions(from, to, output);
    std::map<std::string, std::uint64_t> counts{{"added", 0}, {"removed", 0}, {"changed", 0}};
    for (const auto& difference : definitions) {
        ++counts[change_of(difference)];
        report(difference, output);
    }
    auto before = read_vhosts(repositories, from.id, {.exact = arguments.exact}, nullptr);
    auto after = read_vhosts(repositories, to.id, {.exact = arguments.exact}, nullptr);
    // Equal estimates may hide a change, so those of unchanged queues are reported too.
    Estimates estimates;
    estimates.add(before);
    estimates.add(after);
    auto queues = diff_queues(std::move(before), std::move(after));
    const auto changed_queues = queues.size();
    print_queues(std::move(queues), arguments.all, output);
    estimates.print(output);
    output.line(plural(definitions.size(), "definition", "definitions") + " and " +
                plural(changed_queues, "queue", "queues") + " differ");
    output.summary({{"from", from.id},
                    {"to", to.id},
                    {"from_instant", to_text(from.instant)},
                    {"to_instant", to_text(to.instant)},
                    {"added", counts["added"]},
                    {"removed", counts["removed"]},
                    {"changed", counts["changed"]},
                    {"queues", changed_queues},
                    {"estimated_counts", estimates.queues()}});
    return exit_done;
}

}  // namespace

void define_diff(Commands& commands) {
    commands.add<DiffArguments>({
        .name = "diff",
        .description = "Show differences between two backups.",
        .examples = "  sudo rabbitmq-hot-backup diff 20261122T073241.512Z latest\n"
                    "  sudo rabbitmq-hot-backup diff --at \"2 hours ago\"\n",
        .bind = bind_diff,
        .validate = validate_diff,
        .traits = query_traits,
        .prepare = resolve_cluster_criteria,
        .run = diff_command,
    });
}

}  // namespace hot_backup
