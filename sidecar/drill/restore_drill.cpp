#include "sidecar/drill/restore_drill.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/broker/broker_snapshot.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "sidecar/sandbox/queue_startup.hpp"
#include "sidecar/sandbox/sandbox_brokers.hpp"

#include <set>

namespace hot_backup {
namespace {

NodeFiles read_files(const BackedUpNode& node, const RestoredNode& restored) {
    const auto& summary = node.summary;
    return {summary.node, read_stream_offsets(restored.data_directory),
            last_writes(*node.repository, node.backup, restored.data_directory),
            summary.messages ? summary.messages->counted : summary.instant};
}

// What the nodes had counted. One of them counts each queue; of a stream several know offsets,
// which nobody needs.
void read_counts(const BackupSet& backup, Snapshot& snapshot, ExpectedQueues& expected) {
    std::vector<QueueStatistics> statistics;
    for (const auto& node : backup.nodes) {
        read_statistics(*node.repository, node.backup, [&](QueueStatistics queue) {
            const auto by =
                expected.counted_by.try_emplace({queue.vhost, queue.name}, node.summary.node);
            if (by.second) {
                statistics.push_back(std::move(queue));
            }
        });
    }
    expected.vhosts = list_queues(snapshot, backup.rabbitmq_version, std::move(statistics));
}

// A broker recreates a lost queue empty, and may or may not complete a declaration or a deletion.
void check_lifecycles(const BackupSet& backup, const std::function<void()>& interrupt,
                      ExpectedQueues& expected, const ReportDifference& report) {
    BackupQueues files(backup, [&](std::uint64_t) {
        if (interrupt) {
            interrupt();
        }
    });
    const RecordedCounts recorded(backup);
    for (const auto& [queue, state] : files.irregular_lifecycles()) {
        const bool unfinished =
            state == Lifecycle::deleting ||
            (state == Lifecycle::absent && recorded.of(queue).expected.value_or(0) == 0);
        expected.skipped.insert(queue);
        report({"queue", replace_invalid_utf8(queue.vhost), replace_invalid_utf8(queue.name),
                "files", "complete", unfinished ? "unfinished" : "missing",
                unfinished ? "it was being declared or deleted during the backup" : ""});
    }
}

// RabbitMQ 4 records the cluster's tags, and gives each vhost a default queue type.
bool is_added_by_upgrade(const Difference& difference) {
    if (difference.expected.is_null()) {
        return difference.vhost.empty() && difference.name == "cluster_tags";
    }
    const auto is_default_type = [](const Json& change) {
        const auto path = change.at("path").get<std::string>();
        return change.at("op") != "remove" && path.ends_with("/default_queue_type") &&
               change.at("value") == "classic";
    };
    return difference.kind == "vhost" &&
           std::ranges::all_of(Json::diff(difference.expected, difference.found), is_default_type);
}

// Collects what the checks report. A count that proves nothing is held back, since the comparison
// of the queue's contents may decide the matter.
class DrillVerdicts {
public:
    DrillVerdicts(DrillReport& drill, const ReportDifference& report)
        : drill_(drill), report_(report) {}

    void add(Difference difference) {
        if (difference.kind == "queue") {
            const QueueName queue{difference.vhost, difference.name};
            if (difference.aspect == "messages" && !difference.excuse.empty()) {
                stale_counts_.emplace(queue, std::move(difference));
                return;
            }
            if (difference.excuse.empty() || difference.aspect == "files") {
                decided_.insert(queue);
            }
        }
        publish(std::move(difference));
    }

    // One finding for a queue is enough, and a queue that has one may not serve to its end.
    void compare_contents(ContentComparison& comparison) {
        for (const auto& queue : comparison.running_queues()) {
            const QueueName shown{replace_invalid_utf8(queue.vhost),
                                  replace_invalid_utf8(queue.name)};
            if (decided_.contains(shown)) {
                continue;
            }
            if (const auto shortfall = comparison.shortfall(queue)) {
                stale_counts_.erase(shown);
                publish({"queue", shown.vhost, shown.name, "messages", shortfall->expected,
                         shortfall->found});
                continue;
            }
            const auto result = comparison.compare(queue);
            if (!result.obstacle.empty()) {
                drill_.uncompared.push_back({shown, replace_invalid_utf8(result.obstacle)});
                continue;
            }
            stale_counts_.erase(shown);
            if (result.mismatch) {
                publish({"queue", shown.vhost, shown.name, "contents", result.mismatch->expected,
                         result.mismatch->found});
            } else {
                ++drill_.compared_queues;
                drill_.compared_messages += result.messages;
            }
        }
        for (const auto& [queue, difference] : stale_counts_) {
            publish(difference);
        }
    }

private:
    void publish(Difference difference) {
        if (difference.excuse.empty()) {
            ++drill_.findings;
        } else if (difference.aspect != "files") {
            ++drill_.not_proven;
        }
        report_(std::move(difference));
    }

    DrillReport& drill_;
    const ReportDifference& report_;
    std::map<QueueName, Difference> stale_counts_;
    std::set<QueueName> decided_;
};

}  // namespace

DrillReport hold_drill(const BackupSet& original, const SandboxOptions& options,
                       const BootCallbacks& callbacks, const ComparisonProgress& progress,
                       const ReportDifference& report) {
    using Clock = std::chrono::steady_clock;
    auto backup = original;
    if (options.renaming) {
        backup.nodes.front().summary.node = options.renaming->node;
    }
    ExpectedQueues expected;
    expected.has_own_counts = backup.with_metadata().summary.coverage.has_value();

    BootCallbacks steps = callbacks;
    steps.restored = [&](const std::vector<RestoredNode>& restored) {
        for (std::size_t number = 0; number < restored.size(); ++number) {
            expected.nodes.push_back(read_files(backup.nodes[number], restored[number]));
        }
        if (callbacks.restored) {
            callbacks.restored(restored);
        }
    };
    BootedBackup booted(backup, options, steps);

    DrillReport drill;
    DrillVerdicts verdicts(drill, report);
    const ReportDifference count = [&](Difference found) { verdicts.add(std::move(found)); };
    const auto begin = Clock::now();
    booted.keep_log_of([&] {
        check_lifecycles(original, callbacks.interrupt, expected, count);
        SandboxBrokers brokers(booted.sandbox(), callbacks.interrupt);
        const auto served = wait_for_queues(brokers.all(), expected);

        const auto& metadata = backup.with_metadata();
        StoredSnapshot stored(*metadata.repository, metadata.backup);
        Snapshot in_backup(stored, SnapshotIndex::scan(stored));
        BrokerSnapshot live(brokers.first());
        Snapshot in_broker(live, SnapshotIndex::scan(live));
        const bool is_upgrade = options.rabbitmq.version != backup.rabbitmq_version;
        const auto count_definition = [&](Difference found) {
            if (!is_upgrade || !is_added_by_upgrade(found)) {
                count(with_masked_secrets(std::move(found)));
            }
        };
        drill.definitions = find_definition_differences(in_backup, in_broker,
                                                        backup.rabbitmq_version, count_definition);
        read_counts(backup, in_backup, expected);
        drill.skipped = in_backup.skipped();
        drill.queues = find_queue_differences(expected, served, count);

        ContentComparison contents(original, expected.nodes, source_of(booted, brokers), served,
                                   options.rabbitmq.version, callbacks.interrupt, progress);
        verdicts.compare_contents(contents);
    });
    drill.shrunk =
        std::filesystem::exists(booted.restored().front().data_directory.string() + "-shrunk");
    drill.not_proven -= drill.queues.out_of_reach;
    drill.check_time = Clock::now() - begin;
    drill.restore_time = booted.restore_time();
    drill.boot_time = booted.boot_time();
    for (std::size_t number = 0; number < backup.nodes.size(); ++number) {
        const auto& restored = booted.restored()[number];
        drill.nodes.push_back(
            {restored.node, backup.nodes[number].backup, restored.files, restored.bytes});
        drill.files += restored.files;
        drill.bytes += restored.bytes;
    }
    return drill;
}

}  // namespace hot_backup
