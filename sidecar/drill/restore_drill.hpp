// The restore drill, `verify ID --boot`: proves a backup by booting it.
//
//     restore        into a scratch directory; every byte of the nodes' files is checked
//     boot           a sandbox with all of them, under their own names (sandbox.hpp)
//     wait           until all queues serve
//     compare        definitions (definition_differences.hpp), then queues (queue_differences.hpp)
//     consume        every queue, and compare its messages with its files (content_comparison.hpp)
//     throw away     the brokers and the directory, whatever happens
#pragma once

#include "sidecar/definitions/definition_differences.hpp"
#include "sidecar/drill/content_comparison.hpp"
#include "sidecar/sandbox/queue_differences.hpp"
#include "sidecar/sandbox/sandbox.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace hot_backup {

struct DrilledNode {
    std::string node;
    std::string backup;       // its part's ID
    std::uint64_t files = 0;  // restored
    std::uint64_t bytes = 0;
};

// A queue that runs, but whose messages were not compared with its files.
struct UncomparedQueue {
    QueueName queue;
    std::string reason;
};

struct DrillReport {
    DefinitionCounts definitions;
    QueueTotals queues;
    std::uint64_t compared_queues = 0;    // that serve the messages of their files
    std::uint64_t compared_messages = 0;  // in these
    std::vector<UncomparedQueue> uncompared;
    SkippedRecords skipped;  // of the backup; they were not compared
    std::vector<DrilledNode> nodes;
    std::uint64_t files = 0;  // restored, of all nodes
    std::uint64_t bytes = 0;
    std::chrono::duration<double> restore_time{};
    std::chrono::duration<double> boot_time{};
    std::chrono::duration<double> check_time{};
    std::uint64_t findings = 0;    // differences without an excuse
    std::uint64_t not_proven = 0;  // with one, but for what is out of reach
    bool shrunk = false;  // the one node booted only after Khepri had forgotten its other members
};

// Differences are reported as they are found, and the drill goes on. Error: it could not be held;
// damaged: the bytes are not what was written. With `options.renaming` the one node boots under
// its new name.
DrillReport hold_drill(const BackupSet& backup, const SandboxOptions& options,
                       const BootCallbacks& callbacks, const ComparisonProgress& progress,
                       const ReportDifference& report);

}  // namespace hot_backup
