#include "sidecar/cli/transfer/restore_printer.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/output/result_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/contents/foreign_storage.hpp"
#include "sidecar/transfer/restore/backlogs.hpp"

#include <algorithm>

namespace hot_backup {

std::size_t count_complete_queues(const RestoreResult& result) {
    return static_cast<std::size_t>(
        std::ranges::count_if(result.queues, &QueueResult::is_complete));
}

void RestorePrinter::announce(const BackupOrigin& origin) {
    if (std::exchange(announced_, origin.id) == origin.id) {
        return;
    }
    output_.line(printable(is_undo_ ? "definitions from " + describe_origin(origin)
                                    : describe_restored(origin)));
    warn_of_missing_nodes(origin, output_);
}

void RestorePrinter::not_pinned(const std::string& reason) {
    ReaderPins::print_failure(reason, output_, ReaderPins::Report::message);
}

void RestorePrinter::started(const BackupOrigin& origin, const BackupSet& backup,
                             const std::optional<Period>& period, const NodeIdentity& target) {
    // --overdue runs several jobs on one backup.
    if (backup_ == backup.id) {
        return;
    }
    node_ = target.node;
    is_own_backup_ = !origin.identity.empty() && origin.identity == target.data.id;
    backup_ = backup.id;
    stream_warning_ = tiered_streams_warning(backup.with_metadata().summary);
    if (period) {
        print_period(*period);
    }
    announce(origin);
    warn_of_synthesized_metadata(backup.id, backup.with_metadata().summary, output_);
}

void RestorePrinter::planned(const TransferPlan& plan) {
    warn_about_vhost_with_queue(plan);
    if (stream_warning_ &&
        std::ranges::contains(plan.queues, QueueType::stream, &PlannedQueue::type)) {
        output_.warning(*stream_warning_);
    }
    print_plan(plan, is_summarized() ? Declarations::omitted : Declarations::listed, output_);
}

void RestorePrinter::resuming(const std::string& journal) {
    output_.line("resuming the restore from journal " + printable(journal));
}

void RestorePrinter::appending_to(const PlannedQueue& queue) {
    warning(describe_backlog(queue) + ": the backup's messages will be appended");
    output_.message({{"message_type", "occupied"},
                     {"vhost", queue.move.to.vhost},
                     {"queue", queue.move.to.name},
                     {"messages", queue.there->messages},
                     {"consumers", queue.there->consumers}});
}

void RestorePrinter::surveyed(const QueueSurvey& survey) {
    progress_.surveyed(survey);
    for (const auto& [queue, counts] : survey.readable) {
        print_incomplete(queue, counts, output_);
        if (counts.messages == 0) {
            empty_queues_.push_back(queue);
        }
    }
    for (const auto& entry : survey.unreadable) {
        unreadable_queues_.push_back(entry.first);
    }
    for (const auto& [queue, reason] : survey.to_boot) {
        print_fallback(queue, reason, output_);
    }
}

void RestorePrinter::already_present(const QueueName& queue, const PresentCounts& present) {
    print_matched_by_content(queue, present, output_);
}

void RestorePrinter::predicted(const TransferPlan& plan,
                               const std::map<QueueName, ExpectedCount>& counts) {
    // Programs also read the state of the live queues from these lines.
    if (!request_.definitions_only || output_.json()) {
        print_expected_messages(plan, counts, request_.messages, output_);
    }
}

void RestorePrinter::assessed(const TransferPlan& plan, const std::vector<Eviction>& evictions) {
    print_lifetimes(plan, output_);
    print_evictions(evictions, output_);
}

void RestorePrinter::declaring(const WorkDone& work) {
    output_.show_long_work("declare", work);
    output_.report_status("declare", 0, 0);
}

void RestorePrinter::declared(const TransferPlan& plan, std::uint64_t definitions) {
    progress_.begin(delivery_order(plan, request_.keeps_deadlines()));
    const auto is_declared = [&](const DefinitionFinding& finding, const char* kind) {
        return finding.state == DefinitionFinding::State::missing && finding.kind == kind;
    };
    const auto& findings = plan.difference.findings;
    for (const auto& missing : plan.difference.missing) {
        const auto& vhost = findings[missing.finding];
        const bool is_new = is_declared(vhost, "vhost") && !missing.overwrites;
        if (is_new && std::ranges::none_of(findings, [&](const auto& other) {
                return is_declared(other, "permission") && other.vhost == vhost.name;
            })) {
            output_.warning("vhost " + printable(vhost.name) +
                            " is new: no user has permissions in it yet");
        }
    }
    if (!is_summarized()) {
        output_.line(plural(definitions, "definition", "definitions") + " declared on " +
                     printable(node_));
    }
}

void RestorePrinter::progress(const PlannedQueue& queue, std::uint64_t, std::uint64_t bytes) {
    output_.report_status("deliver to " + printable(queue.move.to.name), bytes, 0);
}

void RestorePrinter::advanced(const PlannedQueue& queue, const WorkDone& work) {
    progress_.show(queue, work, output_);
}

void RestorePrinter::blocked(const std::vector<std::string>& alarms) {
    print_blocked(node_, alarms, output_);
}

void RestorePrinter::delivered(const QueueOutcome& outcome) {
    if (is_summarized()) {
        output_.treat_lines_as_details(true);  // which leaves its warnings
        print_outcome(outcome, output_);
        output_.treat_lines_as_details(false);
    } else {
        print_outcome(outcome, output_);
    }
}

void RestorePrinter::plugin_state(const std::vector<StateNotice>& notices) {
    print_plugin_state(notices, output_);
}

void RestorePrinter::finished(const TransferPlan& plan) {
    // In a short report, the same warnings from before the delivery are still on the screen.
    const bool is_short = is_summarized() || (is_undo_ && !output_.json());
    if (request_.dry_run) {
        output_.line("nothing was changed");
    } else if (!request_.definitions_only && !is_short && !request_.keeps_deadlines()) {
        print_lifetimes(plan, output_);
    }
}

// A person would take "complete" for a restore that has happened.
bool RestorePrinter::may_say_complete() const {
    return !request_.dry_run || !output_.width();
}

OrderedJson RestorePrinter::print_result(const RestoreResult& result) {
    print_id_matches(request_.messages, output_);
    const bool lists_complete_queues = may_say_complete() && !is_summarized();
    for (const auto& queue : result.queues) {
        if (lists_complete_queues || !queue.is_complete()) {
            output_.line(result_line(queue));
        }
        output_.message(to_json(queue));
    }
    const auto complete = count_complete_queues(result);
    OrderedJson totals({{"backup", result.origin.id},
                        {"node", node_},
                        {"source", to_json(result.origin)},
                        {"dry_run", request_.dry_run},
                        {"queues", result.plan.queues.size()},
                        {"declared", result.declared},
                        {"messages", result.messages},
                        {"earlier", result.earlier},
                        {"already_present", result.present},
                        {"restored_earlier", result.restored_earlier},
                        {"expired", result.expired},
                        {"doubtful", result.doubtful},
                        {"delayed", result.delayed},
                        {"unroutable", result.unroutable},
                        {"not_restored", result.failures.size()},
                        {"complete", result.failures.empty() && complete == result.queues.size()},
                        {"warnings", output_.warnings()}});
    if (!result.plan.queues.empty()) {
        totals["first_queue"] = result.plan.queues.front().move.to.name;
    }
    if (is_summarized()) {
        print_summary(result, complete);
    }
    return totals;
}

void RestorePrinter::conclude(const RestoreResult& result, const OrderedJson& summary,
                              const std::function<void()>& print_next_steps) {
    auto totals = print_result(result);
    totals.update(summary);
    output_.summary(std::move(totals));
    print_next_steps();
    throw_if_incomplete(result.failures, may_say_complete() ? count_complete_queues(result) : 0);
}

bool RestorePrinter::is_summarized() const {
    return request_.scope.definitions.everything && !request_.dry_run && !is_undo_ &&
           output_.is_brief();
}

void RestorePrinter::print_summary(const RestoreResult& result, std::size_t complete) {
    auto text = "Restored " + plural(result.declared, "definition", "definitions") + " and " +
                plural(result.messages, "message", "messages") + " to " + printable(node_);
    if (!result.queues.empty()) {
        text += ": " + std::to_string(complete) + " of " +
                plural(result.queues.size(), "queue", "queues") + " complete";
    }
    output_.paragraph(text + '.');
    const auto print_count = [&](std::uint64_t count, const char* what) {
        if (count > 0) {
            output_.line("  " + plural(count, "message", "messages") + what);
        }
    };
    print_count(result.earlier, " of those in an earlier run");
    print_count(result.present, " already there");
    print_count(result.restored_earlier, " delivered by an earlier restore");
    print_count(result.expired, " expired, and left in the backup");
    print_count(result.delayed, " into delayed message exchanges");
}

void RestorePrinter::print_period(const Period& period) {
    const auto& until = period.until;
    output_.line(period.as_of
                     ? "as of " + moment_text(*period.since) +
                           ", with the definitions of this backup:"
                     : "period from " + moment_text(*period.since) +
                           (until ? " to " + moment_text(*until) : " to the last backup") +
                           (period.backups.empty()
                                ? ", with the definitions of this backup:"
                                : ": " + plural(period.backups.size(), "backup", "backups") +
                                      ", with the definitions of this one:"));
    output_.message({{"message_type", "period"},
                     {"since", to_text(*period.since)},
                     {"until", until ? OrderedJson(to_text(*until)) : OrderedJson()},
                     {"backups", period.backups}});
}

void RestorePrinter::warn_about_vhost_with_queue(const TransferPlan& plan) {
    const auto& selection = request_.scope.selection;
    const auto has_vhost = [](const std::string& queue) { return queue.contains('/'); };
    if (selection.vhosts.empty() || selection.all ||
        std::ranges::none_of(selection.queues, has_vhost)) {
        return;
    }
    output_.warning(plan.whole_vhosts.empty()
                        ? "--vhost sets the vhost of --queue: only the named queues are "
                          "restored. For a whole vhost, omit --queue"
                        : "no --queue is in the vhost that --vhost names, so all queues of "
                          "that vhost are restored too");
}

}  // namespace hot_backup
