#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/maintenance/verify_command.hpp"
#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/cli/output/skipped_records_output.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/drill/restore_drill.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"

namespace hot_backup {
namespace {

// Returns it as it is for programs.
OrderedJson report_difference(const std::string& id, const Difference& difference, Output& output) {
    const bool finding = difference.excuse.empty();
    output.line((finding ? "  DIFFERENT " : "  not proven: ") + printable(to_text(difference)));
    OrderedJson json{{"message_type", finding ? "difference" : "note"},
                     {"backup", id},
                     {"kind", difference.kind},
                     {"vhost", difference.vhost},
                     {"name", difference.name},
                     {"aspect", difference.aspect},
                     {"expected", difference.expected},
                     {"found", difference.found}};
    if (!finding) {
        json["reason"] = difference.excuse;
    }
    if (!difference.node.empty()) {
        json["node"] = difference.node;
    }
    output.message(json);
    return json;
}

void print_uncompared(const std::string& id, const DrillReport& drill, Output& output) {
    for (const auto& [queue, reason] : drill.uncompared) {
        output.line("  contents not compared: " + printable(describe(queue) + ": " + reason));
        output.message({{"message_type", "not_compared"},
                        {"backup", id},
                        {"vhost", queue.vhost},
                        {"queue", queue.name},
                        {"reason", reason}});
    }
}

NodeTotals totals_of(const DrillReport& drill, const std::string& node) {
    const auto found = drill.queues.nodes.find(node);
    return found == drill.queues.nodes.end() ? NodeTotals{} : found->second;
}

// Of a cluster's backup.
OrderedJson nodes_of(const DrillReport& drill) {
    auto nodes = OrderedJson::array();
    for (const auto& node : drill.nodes) {
        const auto totals = totals_of(drill, node.node);
        nodes.push_back({{"node", node.node},
                         {"backup", node.backup},
                         {"files", node.files},
                         {"bytes", node.bytes},
                         {"queues", totals.queues},
                         {"messages", totals.messages},
                         {"replicas", totals.replicas}});
    }
    return nodes;
}

OrderedJson summary_of(const BackupSet& backup, const DrillReport& drill,
                       const SandboxOptions& options) {
    OrderedJson counts{{"queues_checked", drill.queues.queues},
                       {"messages", drill.queues.messages},
                       {"streams", drill.queues.streams},
                       {"queues_without_count", drill.queues.uncounted},
                       {"queues_out_of_reach", drill.queues.out_of_reach},
                       {"queues_compared", drill.compared_queues},
                       {"messages_compared", drill.compared_messages},
                       {"queues_not_compared", drill.uncompared.size()}};
    for (const auto& [section, count] : drill.definitions) {
        counts[section] = count;
    }
    OrderedJson json{{"backup", backup.id},
                     {"booted", true},
                     {"rabbitmq_version", options.rabbitmq.version},
                     {"differences", drill.findings},
                     {"not_proven", drill.not_proven},
                     {"files", drill.files},
                     {"bytes", drill.bytes},
                     {"counts", counts},
                     {"restore_seconds", drill.restore_time.count()},
                     {"boot_seconds", drill.boot_time.count()},
                     {"check_seconds", drill.check_time.count()}};
    if (backup.of_cluster) {
        json["nodes"] = nodes_of(drill);
        json["missing"] = OrderedJson::array();
        for (const auto& missing : backup.missing) {
            json["missing"].push_back(missing.node);
        }
        json["unavailable"] = OrderedJson::array();
        for (const auto& part : backup.unavailable) {
            json["unavailable"].push_back(part.node);
        }
    }
    return json;
}

const char* verdict_on(const DrillReport& drill) {
    if (drill.findings > 0) {
        return ", but its contents differ: ";
    }
    if (drill.not_proven > 0) {
        return ", with inconclusive counts: ";
    }
    return drill.queues.out_of_reach > 0 ? " and matches, except for queues on missing nodes: "
                                         : " and matches the backup: ";
}

void print_nodes(const BackupSet& backup, const DrillReport& drill, Output& output) {
    for (const auto& node : drill.nodes) {
        const auto totals = totals_of(drill, node.node);
        output.line("  " + printable(node.node) + ": " + format_bytes(node.bytes) + " in " +
                    plural(node.files, "file", "files") + "; " +
                    plural(totals.queues, "queue", "queues") + " with " +
                    plural(totals.messages, "message", "messages") + ", " +
                    plural(totals.replicas, "stream replica", "stream replicas"));
    }
    for (const auto& missing : backup.missing) {
        output.line("  " + printable(missing.node) + " is not in the backup");
    }
    for (const auto& part : backup.unavailable) {
        output.line("  " + printable(part.node) + " was not booted: its part is unavailable");
    }
}

// They are part of the backup's message count, but not of the booted broker's.
void print_unbooted_messages(const BackupSet& backup, Output& output) {
    std::uint64_t transient = 0;
    for (const auto& node : backup.nodes) {
        transient += node.summary.coverage ? node.summary.coverage->transient_included : 0;
    }
    if (transient > 0) {
        output.line("  the backup also has " +
                    plural(transient, "transient message", "transient messages") +
                    ", which a boot does not load");
    }
}

void print(const BackupSet& backup, const DrillReport& drill, Output& output) {
    // This total omits the messages of streams, so a person gets only that of the comparison.
    const bool is_for_person = output.width().has_value();
    const auto served = " with " + plural(drill.queues.messages, "message", "messages");
    output.line(
        backup.id + "  boots" +
        (backup.of_cluster ? " as a cluster of " + std::to_string(drill.nodes.size()) : "") +
        verdict_on(drill) + plural(drill.queues.queues, "queue", "queues") +
        (is_for_person ? "" : served) + ", including " +
        plural(drill.queues.streams, "stream", "streams"));
    if (backup.of_cluster) {
        print_nodes(backup, drill, output);
    }
    output.line("  " + plural(drill.compared_messages, "message", "messages") + " in " +
                plural(drill.compared_queues, "queue", "queues") + " matched the backup's files");
    if (is_for_person) {
        print_unbooted_messages(backup, output);
    }
    output.line("  " + format_bytes(drill.bytes) + " in " + plural(drill.files, "file", "files") +
                " restored in " + format_duration(drill.restore_time.count()) + ", booted in " +
                format_duration(drill.boot_time.count()) + ", checked in " +
                format_duration(drill.check_time.count()));
    if (drill.not_proven > 0) {
        output.line(
            "  " + plural(drill.not_proven, "queue has", "queues have") +
            " a different message count than the node's statistics of a few seconds earlier");
    }
    if (drill.queues.out_of_reach > 0) {
        output.line("  " +
                    plural(drill.queues.out_of_reach, "queue does not run, because",
                           "queues do not run, because") +
                    " too few members are in the backup");
    }
    if (drill.queues.uncounted > 0) {
        output.line("  the backup has no message count for " +
                    plural(drill.queues.uncounted, "queue", "queues"));
    }
}

void throw_unless_drill_passed(const BackupSet& backup, const DrillReport& drill,
                               bool is_rehearsal) {
    if (drill.findings > 0) {
        throw Error(
            ErrorCode::damaged,
            plural(drill.findings, "difference", "differences") + " between the backup " +
                backup.id + " and the broker booted from it",
            is_rehearsal
                ? "An upgrade to this RabbitMQ would change the data in the same way. This does "
                  "not count against the backup."
                : "`show " + backup.id +
                      " --list findings` lists the differences. Create a new backup and run the "
                      "drill again. If it also differs, report a bug with that list.");
    }
    if (!backup.unavailable.empty()) {
        const auto& reason = backup.unavailable.front().reason;
        throw Error(reason, std::string("the drill is incomplete: ") + reason.what(),
                    reason.hint());
    }
}

void run_drill(const VerifyArguments& arguments, bool& has_started, Output& output) {
    const auto repositories =
        open_cluster_repositories(arguments.repository, {arguments.backup.ids}, output);
    const auto& repository = repositories.front();
    const auto id = choose_backup_with({repositories, has_all_parts}, arguments.backup, output);
    ReaderPins pins("drill", output);
    pins.add_one(repositories, id);
    const auto backup = find_backup_set(repositories, id);
    const auto options = sandbox_options(arguments.sandbox, backup);

    auto callbacks = boot_callbacks(backup, output);
    callbacks.interrupt = throw_if_interrupted;
    callbacks.restored = [&, report = callbacks.restored](const std::vector<RestoredNode>& nodes) {
        has_started = true;
        report(nodes);
    };
    const auto progress = [&](std::uint64_t done) { output.progress("compare " + id, done, 0); };
    const auto begin = std::chrono::steady_clock::now();
    std::vector<OrderedJson> findings;
    DrillReport drill;
    const bool is_rehearsal = options.rabbitmq.version != backup.rabbitmq_version;
    const auto record = [&](std::uint64_t count, std::uint64_t bytes) {
        // What another version does to the data is no fault of the backup.
        if (is_rehearsal && count > 0) {
            return false;
        }
        auto check = finished_check(begin, count, bytes, options.rabbitmq.version);
        check.boot_us = static_cast<std::uint64_t>(
            std::chrono::duration_cast<std::chrono::microseconds>(drill.boot_time).count());
        record_evidence(repository, EvidenceKind::drill, {id, check.when, count == 0});
        return report_recording(repository, id, CheckKind::booted, check,
                                try_to_record(repository, id, CheckKind::booted, check, findings),
                                output);
    };
    try {
        drill = hold_drill(backup, options, callbacks, progress, [&](const Difference& found) {
            auto json = report_difference(id, found, output);
            if (findings.size() < most_kept_findings) {
                findings.push_back(std::move(json));
            }
        });
    } catch (const Error& error) {
        // Where the drill met damage it has its result; what else kept it from its end has none.
        if (error.code() == ErrorCode::damaged) {
            findings.push_back({{"message_type", "error"}, {"message", error.what()}});
            record(1, 0);
            locate_damage(repositories, id);
        }
        throw;
    }
    print_uncompared(id, drill, output);
    print(backup, drill, output);
    print_skipped(drill.skipped, id, "It was not compared", output);
    std::vector<NamedFile> absent;
    for (const auto& node : backup.nodes) {
        add_new(absent_files(*node.repository, node.backup), absent);
    }
    print_absent_files(absent, output);
    auto json = summary_of(backup, drill, options);
    json["absent_files"] = to_json(absent);
    // A drill of some parts is no verdict on the backup.
    json["recorded"] = backup.unavailable.empty() && record(drill.findings, drill.bytes);
    output.summary(std::move(json));
    throw_unless_drill_passed(backup, drill, is_rehearsal);
}

}  // namespace

ExitCode drill_command(const VerifyArguments& arguments, Output& output) {
    bool has_started = false;
    try {
        run_drill(arguments, has_started, output);
    } catch (const Error& error) {
        const bool is_obstacle =
            error.code() != ErrorCode::damaged && error.code() != ErrorCode::interrupted;
        if (has_started || !is_obstacle || error.cause() != ErrorCause::none) {
            throw;
        }
        throw Error(error.code(), error.what(), error.hint(), ErrorCause::not_started);
    }
    return exit_done;
}

}  // namespace hot_backup
