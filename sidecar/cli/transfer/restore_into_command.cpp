#include "sidecar/base/moment.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/earlier_backup.hpp"
#include "sidecar/cli/transfer/log_catch_up.hpp"
#include "sidecar/cli/transfer/restore_progress.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/contents/foreign_storage.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Adds the fields that no option sets directly.
RestoreRequest restore_request(const RestoreArguments& arguments, Output& output) {
    auto request = arguments.request;
    request.dry_run = arguments.dry_run;
    request.scratch = scratch_parent(arguments.sandbox);
    if (request.non_empty == NonEmptyPolicy::append && is_interactive(output)) {
        request.non_empty = NonEmptyPolicy::ask;
    }
    if (arguments.period.since) {
        request.period = {arguments.period.typed, arguments.backup.source};
    }
    return request;
}

class RestorePrinter final : public RestoreListener {
public:
    RestorePrinter(const RestoreRequest& request, Output& output)
        : request_(request), output_(output) {}

    void not_pinned(const std::string& reason) override {
        ReaderPins::print_failure(reason, output_, ReaderPins::Report::message);
    }

    void started(const BackupOrigin& origin, const BackupSet& backup,
                 const std::optional<Period>& period, const NodeIdentity& target) override {
        node_ = target.node;
        backup_ = backup.id;
        stream_warning_ = tiered_streams_warning(backup.with_metadata().summary);
        if (period) {
            print_period(*period);
        }
        output_.line(printable(describe_origin(origin)));
        warn_of_missing_nodes(origin, output_);
        warn_of_synthesized_metadata(backup.id, backup.with_metadata().summary, output_);
    }

    void planned(const TransferPlan& plan) override {
        warn_about_vhost_with_queue(plan);
        if (stream_warning_ &&
            std::ranges::count(plan.queues, QueueType::stream, &PlannedQueue::type) > 0) {
            output_.warning(*stream_warning_);
        }
        print_plan(plan, output_);
    }

    void resuming(const std::string& journal) override {
        output_.line("resuming the restore from journal " + printable(journal));
    }

    void appending_to(const PlannedQueue& queue) override {
        warning(describe_backlog(queue) + ": the backup's messages will be appended");
        output_.message({{"message_type", "occupied"},
                         {"vhost", queue.move.to.vhost},
                         {"queue", queue.move.to.name},
                         {"messages", queue.there->messages},
                         {"consumers", queue.there->consumers}});
    }

    bool confirm_append(const Poll& poll) override {
        return confirm("Restore anyway? Messages that are still in the queue will be duplicated.",
                       poll);
    }

    void surveyed(const QueueSurvey& survey) override {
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

    void already_present(const QueueName& queue, const PresentCounts& present) override {
        print_matched_by_content(queue, present, output_);
    }

    void predicted(const TransferPlan& plan,
                   const std::map<QueueName, ExpectedCount>& counts) override {
        print_expected_messages(plan, counts, request_.messages, output_);
    }

    void assessed(const TransferPlan& plan, const std::vector<Eviction>& evictions) override {
        print_lifetimes(plan, output_);
        print_evictions(evictions, output_);
    }

    void declared(const TransferPlan& plan, std::uint64_t definitions) override {
        progress_.begin(plan);
        const auto is_declared = [&](const DefinitionFinding& finding, const char* kind) {
            return finding.state == DefinitionFinding::State::missing && finding.kind == kind;
        };
        const auto& findings = plan.difference.findings;
        for (const auto& vhost : findings) {
            if (is_declared(vhost, "vhost") &&
                std::ranges::none_of(findings, [&](const auto& other) {
                    return is_declared(other, "permission") && other.vhost == vhost.name;
                })) {
                output_.warning("vhost " + printable(vhost.name) +
                                " is new: no user has permissions in it yet");
            }
        }
        output_.line(plural(definitions, "definition", "definitions") + " declared on " +
                     printable(node_));
    }

    void progress(const PlannedQueue& queue, std::uint64_t, std::uint64_t bytes) override {
        output_.report_status("deliver to " + printable(queue.move.to.name), bytes, 0);
    }
    void advanced(const PlannedQueue& queue, const WorkDone& work) override {
        progress_.show(queue, work, output_);
    }
    void blocked(const std::vector<std::string>& alarms) override {
        print_blocked(node_, alarms, output_);
    }
    void delivered(const QueueOutcome& outcome) override { print_outcome(outcome, output_); }
    void plugin_state(const std::vector<StateNotice>& notices) override {
        print_plugin_state(notices, output_);
    }
    void warning(const std::string& text) override { output_.warning(printable(text)); }
    void failed(const Failures& failures) override { print_failures(failures, output_); }

    void finished(const TransferPlan& plan) override {
        if (request_.dry_run) {
            output_.line("nothing was changed");
        } else if (!request_.definitions_only) {
            print_lifetimes(plan, output_);
        }
    }

    // Empty until the job has started.
    const std::string& backup() const { return backup_; }
    const std::vector<QueueName>& empty_queues() const { return empty_queues_; }
    const std::vector<QueueName>& unreadable_queues() const { return unreadable_queues_; }

    void print_summary(const RestoreResult& result) {
        output_.summary({{"backup", result.origin.id},
                         {"node", node_},
                         {"source", to_json(result.origin)},
                         {"dry_run", request_.dry_run},
                         {"queues", result.plan.queues.size()},
                         {"declared", result.declared},
                         {"messages", result.messages},
                         {"earlier", result.earlier},
                         {"already_present", result.present},
                         {"doubtful", result.doubtful},
                         {"delayed", result.delayed},
                         {"unroutable", result.unroutable},
                         {"not_restored", result.failures.size()},
                         {"warnings", output_.warnings()}});
    }

private:
    void print_period(const Period& period) {
        const auto& until = period.until;
        output_.line(period.as_of ? "as of " + moment_text(*period.since) +
                                        ", with the definitions of this backup:"
                                  : "period from " + moment_text(*period.since) +
                                        (until ? " to " + moment_text(*until) : " until now") +
                                        ": " + plural(period.backups.size(), "backup", "backups") +
                                        ", with the definitions of this one:");
        output_.message({{"message_type", "period"},
                         {"since", to_text(*period.since)},
                         {"until", until ? OrderedJson(to_text(*until)) : OrderedJson()},
                         {"backups", period.backups}});
    }

    // With VHOST/NAME beside --vhost, either reading may have been meant.
    void warn_about_vhost_with_queue(const TransferPlan& plan) {
        const auto& selection = request_.scope.selection;
        const auto has_vhost = [](const std::string& queue) {
            return queue.find('/') != std::string::npos;
        };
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

    const RestoreRequest& request_;
    Output& output_;
    RestoreProgress progress_;
    std::string node_;
    std::string backup_;
    std::vector<QueueName> empty_queues_;
    std::vector<QueueName> unreadable_queues_;
    std::optional<std::string> stream_warning_;
};

RestoreResult restore_with_advice(const RestoreArguments& arguments, const RestoreRequest& request,
                                  const RestoreEnvironment& environment, RestorePrinter& printer) {
    const auto earlier = [&] {
        return EarlierBackupSearch{environment.repositories, arguments, printer.backup()};
    };
    try {
        auto result = restore_queues(request, environment, printer);
        for (const auto& text : earlier().warnings(printer.empty_queues(), "empty")) {
            printer.warning(text);
        }
        for (const auto& text : earlier().warnings(printer.unreadable_queues(), "unreadable")) {
            printer.warning(text);
        }
        return result;
    } catch (const Error& error) {
        throw printer.backup().empty() ? error : earlier().explain(error);
    }
}

}  // namespace

ExitCode restore_into_command(const RestoreArguments& arguments, Output& output) {
    const auto request = restore_request(arguments, output);
    const auto limits = catch_up_for_restore(arguments, request, output);
    RestoreEnvironment environment;
    environment.repositories = open_cluster_repositories(
        arguments.repository, {arguments.backup.ids, arguments.target.node()}, output);
    environment.connect = [&] { return connect_to_target(arguments.target); };
    const auto& repository = environment.repositories.front();
    const auto destination = [&] {
        const auto target = environment.connect();
        return RestoreDestination{target->identity().node, true, target->identity().data};
    };
    environment.choose_backup = [&] {
        return choose_backup_to_restore(repository, arguments.backup, destination, output);
    };
    environment.choose_period = [&] {
        return choose_period(repository, limits, arguments.backup.source, destination, output);
    };
    environment.boot = [&](const BackupSet& backup, const Poll& poll) {
        return boot_backup(backup, arguments.sandbox, output, poll);
    };

    RestorePrinter printer(request, output);
    const auto result = restore_with_advice(arguments, request, environment, printer);
    printer.print_summary(result);
    throw_if_incomplete(result.failures);
    return exit_done;
}

}  // namespace hot_backup
