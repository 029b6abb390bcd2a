// Output of `restore --into`: reports the plan, what was done, and what was not.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace hot_backup {

// Both are escaped. The line begins with the state, in a plan or else after the restore.
std::string describe_finding(const DefinitionFinding& finding);
std::string finding_line(const DefinitionFinding& finding, bool is_planned);

enum class Declarations { listed, omitted };

// Prints missing and differing definitions, skipped queues, and notes on the other queues.
void print_plan(const TransferPlan& plan, Declarations declarations, Output& output);
void print_evictions(const std::vector<Eviction>& evictions, Output& output);

// What will be delivered to each queue, and what is there already.
void print_expected_messages(const TransferPlan& plan,
                             const std::map<QueueName, ExpectedCount>& messages,
                             const MessageChoice& choice, Output& output);

// Reports why the queue readers cannot read the queue.
void print_fallback(const QueueName& queue, const std::string& reason, Output& output);
// Names index entries without a message, if there are any.
void print_incomplete(const QueueName& queue, const QueueCounts& counts, Output& output);

void print_matched_by_content(const QueueName& queue, const PresentCounts& present, Output& output);
void print_outcome(const QueueOutcome& outcome, Output& output);

// Reports why the target blocks messages, or without reasons, that it accepts them again.
void print_blocked(const std::string& node, const std::vector<std::string>& alarms, Output& output);

// Warns of restored queues that the broker will delete by itself.
void print_lifetimes(const TransferPlan& plan, Output& output);

// Warns of what is left behind, and lists what was restored.
void print_plugin_state(const std::vector<StateNotice>& notices, Output& output);

// Warns of a shortfall that is no proven loss, and adds the counts to `json`.
void print_audit(const QueueName& queue, const AuditResult& audit, OrderedJson& json,
                 Output& output);

void print_limitations(const std::vector<TransferLimitation>& limitations, Output& output);

// Reports the messages whose CC, BCC or user_id was moved to another header.
void print_renamed(std::uint64_t messages, const QueueName& queue, Output& output);

void print_failures(const Failures& failures, Output& output);

// Those between the broker and the backup, after a restore.
void print_differences(const std::vector<DefinitionFinding>& differences, Output& output);

}  // namespace hot_backup
