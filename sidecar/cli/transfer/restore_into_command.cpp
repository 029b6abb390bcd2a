#include "sidecar/base/checksum.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/occupied_queues.hpp"
#include "sidecar/cli/transfer/period_restore.hpp"
#include "sidecar/cli/transfer/queue_gaps.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/contents/foreign_storage.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "sidecar/sandbox/sandbox_brokers.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"
#include "sidecar/transfer/amqp/amqp_limitations.hpp"
#include "sidecar/transfer/delayed_messages.hpp"
#include "sidecar/transfer/live_messages.hpp"
#include "sidecar/transfer/queue_survey.hpp"
#include "sidecar/transfer/retained_messages.hpp"
#include "sidecar/transfer/transfer.hpp"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace hot_backup {
namespace {

// After a question, a long survey or a boot, somebody may have changed the target.
constexpr std::chrono::seconds plan_lifetime{1};

RestoreDestination running_destination(const Arguments& arguments) {
    const auto target = connect_to_target(arguments, arguments.transfer.into);
    return {target->identity().node, true, target->identity().data};
}

// One run of the command.
class RestoreInto {
public:
    RestoreInto(const Arguments& arguments, Output& output)
        : arguments_(arguments),
          wanted_(arguments.transfer),
          output_(output),
          repositories_(open_repositories(arguments)),
          pins_(restore_pin_command, output),
          period_(choose_period_restore()),
          origin_(period_ ? period_->origin() : choose_one_backup()),
          backup_(find_backup_set(repositories_, origin_.id)),
          connection_(connect_to_target(arguments, arguments.transfer.into)),
          target_(*connection_),
          // The target drops a connection that leaves its ticks unanswered.
          files_(backup_, [this](std::uint64_t) { target_.poll(); }),
          gaps_(backup_, output) {}

    void run() {
        if (period_) {
            period_->print();
        }
        output_.line(printable(describe_origin(origin_)));
        warn_of_missing_nodes(origin_, output_);
        warn_of_synthesized_metadata(backup_.id, backup_.with_metadata().summary, output_);
        make_plan();
        check_choice();
        warn_about_vhost_with_queue();
        warn_about_tiered_streams();
        print_plan(plan_, output_);
        note(plan_.uninterpretable);
        if (wanted_.dry_run) {
            survey(nullptr);
            if (wanted_.missing) {
                print_expected_messages(plan_, expected_missing(), {}, output_);
            } else {
                print_expected_messages(plan_, expected_messages(),
                                        period_ ? MessageChoice() : wanted_.messages, output_);
            }
            retained_messages();
            output_.line("nothing was changed");
        } else if (wanted_.definitions_only) {
            declare_only();
            retained_messages();
        } else if (wanted_.missing) {
            restore_missing();
        } else {
            restore_messages();
        }
        if (failures_.empty()) {
            pins_.complete();
        }
        // Only now, so that the journal is not kept: another run could not deliver these either.
        note(gaps_.losses());
        output_.summary({{"backup", origin_.id},
                         {"node", target_.identity().node},
                         {"source", to_json(origin_)},
                         {"dry_run", wanted_.dry_run},
                         {"queues", plan_.queues.size()},
                         {"declared", declared_},
                         {"messages", messages_},
                         {"earlier", earlier_},
                         {"already_present", present_},
                         {"doubtful", doubtful_},
                         {"delayed", delayed_},
                         {"not_restored", failures_.size()},
                         {"warnings", output_.warnings()}});
        throw_if_incomplete(failures_);
    }

private:
    BackupOrigin choose_one_backup() {
        auto origin = choose_backup_to_restore(
            repositories_.front(), arguments_, [&] { return running_destination(arguments_); },
            output_);
        if (!wanted_.dry_run) {
            pins_.add_one(repositories_, origin.id);
        }
        return origin;
    }

    // Called before the target is connected, which would not wait for the backups to be listed.
    std::optional<PeriodRestore> choose_period_restore() {
        if (!arguments_.period.since) {
            return std::nullopt;
        }
        std::optional<Period> period;
        const auto cluster = connect_to_target(arguments_, wanted_.into)->identity().cluster;
        if (const auto path = journal_path(cluster);
            !wanted_.dry_run && !wanted_.missing && std::filesystem::exists(path)) {
            period = Journal(path, restore_identity(cluster)).period();
        }
        if (!period) {
            period = choose_period(
                repositories_.front(), arguments_, [&] { return running_destination(arguments_); },
                output_);
        }
        if (!wanted_.dry_run) {
            pins_.add(repositories_, period->all_backups());
        }
        return PeriodRestore(repositories_, std::move(*period), arguments_, output_);
    }

    std::unique_ptr<MessageSource> open_period(const PlannedQueue& queue) {
        return period_->open(
            queue, [this] { target_.poll(); }, [this](const Error& error) { note({error}); });
    }

    // Only a dry run has to know how many messages a period has.
    void survey_period(Journal* journal) {
        if (journal != nullptr) {
            note(period_->record_in(*journal, plan_));
        }
        for (const auto& queue : plan_.queues) {
            auto& counts = readable_[queue.move.from];
            if (wanted_.dry_run && !wanted_.missing) {
                for (const auto source = open_period(queue); source->next();) {
                    ++counts.messages;
                }
            }
        }
        mark_readable();
    }

    TransferRequest request() const {
        const bool everything = wanted_.everything;
        return {{wanted_.queues, wanted_.vhosts, arguments_.all || everything},
                unreadable_,
                wanted_.as,
                wanted_.to_vhost,
                {wanted_.quorum, wanted_.users || everything, wanted_.permissions || everything,
                 wanted_.parameters || everything, everything},
                wanted_.delayed,
                wanted_.delayed_only};
    }

    void make_plan() {
        auto snapshot = files_.metadata();
        plan_ = plan_transfer(snapshot, backup_.rabbitmq_version, target_, request());
        if (wanted_.amqp) {
            limit_to_amqp(plan_);
        }
        planned_at_ = std::chrono::steady_clock::now();
        // What waits in the target's exchanges cannot be compared.
        for (auto& delayed : plan_.delayed) {
            delayed.wanted = delayed.wanted && !wanted_.missing;
        }
        mark_readable();
    }

    void mark_readable() {
        for (auto& queue : plan_.queues) {
            queue.from_files = readable_.contains(queue.move.from);
        }
    }

    // A place says nothing without its queue.
    void check_choice() const {
        if (wanted_.missing) {
            require_live_messages(target_);
        }
        if (!wanted_.messages.is_all() &&
            (plan_.queues.size() != 1 || !plan_.whole_vhosts.empty())) {
            throw Error(ErrorCode::usage,
                        "--message and --grep apply to one queue, but " +
                            std::to_string(plan_.queues.size()) + " were selected",
                        "Name one with --queue.");
        }
    }

    void warn_about_tiered_streams() {
        const auto warning = tiered_streams_warning(backup_.with_metadata().summary);
        if (warning && std::ranges::count(plan_.queues, "stream", &PlannedQueue::type) > 0) {
            output_.warning(*warning);
        }
    }

    // With VHOST/NAME beside --vhost, either reading may have been meant.
    void warn_about_vhost_with_queue() {
        const auto has_vhost = [](const std::string& queue) {
            return queue.find('/') != std::string::npos;
        };
        if (wanted_.vhosts.empty() || arguments_.all ||
            std::ranges::none_of(wanted_.queues, has_vhost)) {
            return;
        }
        output_.warning(plan_.whole_vhosts.empty()
                            ? "--vhost sets the vhost of --queue: only the named queues are "
                              "restored. For a whole vhost, omit --queue"
                            : "no --queue is in the vhost that --vhost names, so all queues of "
                              "that vhost are restored too");
    }

    // Of a queue that only a booted broker can read, the statistics give an estimate.
    std::map<QueueName, ExpectedCount> expected_messages() const {
        std::map<QueueName, ExpectedCount> messages;
        for (const auto& node : backup_.nodes) {
            read_statistics(*node.repository, node.backup, [&](const QueueStatistics& queue) {
                auto& count = messages[{queue.vhost, queue.name}].messages;
                // Of a stream each node has a replica.
                count = std::max(count,
                                 queue.last_offset
                                     ? *queue.last_offset - queue.first_offset.value_or(0) + 1
                                     : queue.ready.value_or(0) + queue.unacknowledged.value_or(0));
            });
        }
        for (const auto& [queue, counts] : readable_) {
            messages[queue] = {counts.messages, false};
        }
        return messages;
    }

    std::map<QueueName, ExpectedCount> expected_missing() {
        auto expected = expected_messages();
        const auto poll = [this] { target_.poll(); };
        for (const auto& queue : plan_.queues) {
            if (!queue.from_files) {
                output_.warning(
                    "which messages " + printable(describe(queue.move.to)) +
                    " lacks is known only after a boot: the count includes all messages");
                continue;
            }
            const auto source = period_ ? open_period(queue) : files_.open(queue.move.from);
            ChosenMessages chosen(*source, wanted_.messages, poll);
            MissingMessages missing(
                chosen, read_fingerprints(*target_.plugin(), queue, backup_.rabbitmq_version),
                poll);
            auto& count = expected[queue.move.from] = {0, false};
            while (missing.next()) {
                ++count.messages;
            }
            present_ += missing.present().messages;
            print_matched_by_content(queue.move.to, missing.present(), output_);
        }
        return expected;
    }

    // A restore with messages that was cut off earlier may be continued later.
    void declare_only() {
        std::optional<Journal> journal;
        if (std::filesystem::exists(journal_path())) {
            journal.emplace(journal_path(), restore_identity());
        }
        declare(journal ? &*journal : nullptr);
    }

    void declare(Journal* journal) {
        note(declare_missing(plan_, target_, journal));
        const auto is_declared = [&](const DefinitionFinding& finding, const char* kind) {
            return finding.state == DefinitionFinding::State::missing && finding.kind == kind;
        };
        const auto& findings = plan_.difference.findings;
        declared_ += static_cast<std::uint64_t>(std::ranges::count(
            findings, DefinitionFinding::State::missing, &DefinitionFinding::state));
        for (const auto& vhost : findings) {
            if (is_declared(vhost, "vhost") &&
                std::ranges::none_of(findings, [&](const auto& other) {
                    return is_declared(other, "permission") && other.vhost == vhost.name;
                })) {
                output_.warning("vhost " + printable(vhost.name) +
                                " is new: no user has permissions in it yet");
            }
        }
        output_.line(plural(declared_, "definition", "definitions") + " declared on " +
                     printable(target_.identity().node));
        print_plugin_state(restore_hash_rings(plan_.rings, target_), output_);
    }

    void retained_messages() {
        auto action = wanted_.dry_run ? RetainedAction::announce : RetainedAction::restore;
        if (!wanted_.everything || wanted_.definitions_only || wanted_.delayed_only) {
            action = RetainedAction::leave_behind;
        }
        Failures failures;
        print_plugin_state(transfer_retained_messages(plan_, files_, target_, action, failures),
                           output_);
        note(failures);
    }

    void restore_messages() {
        remove_abandoned_scratch(scratch_parent(arguments_.sandbox));
        Journal journal(journal_path(), restore_identity());
        if (journal.resumed()) {
            output_.line("resuming the restore from journal " + printable(journal.path()));
        }
        try {
            if (!wanted_.if_empty) {
                ask_about_occupied(find_occupied(plan_, journal), output_,
                                   [this] { target_.poll(); });
            }
            bring_messages(journal);
            retained_messages();
        } catch (...) {
            if (!journal.has_entries()) {
                journal.remove();
            }
            throw;
        }
        // With it the same command tries what is missing again, and only that.
        if (failures_.empty() || !journal.has_entries()) {
            journal.remove();
        }
        print_lifetimes(plan_, output_);
    }

    // The live queue itself says how far an interrupted run came.
    void restore_missing() {
        remove_abandoned_scratch(scratch_parent(arguments_.sandbox));
        Journal journal;
        bring_messages(journal);
        retained_messages();
        print_lifetimes(plan_, output_);
    }

    void bring_messages(Journal& journal) {
        check_empty(journal);
        pins_.persist(journal_name(target_.identity().cluster));
        survey(&journal);
        if (!needs_boot(plan_)) {
            deliver({}, journal);
            return;
        }
        auto callbacks = boot_callbacks(backup_, output_);
        callbacks.interrupt = [this] { target_.poll(); };
        std::optional<BootedBackup> booted;
        try {
            booted.emplace(backup_, sandbox_options(arguments_, backup_), callbacks);
        } catch (const Error& error) {
            if (readable_.empty() || arguments_.boot ||
                (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged)) {
                throw;
            }
            leave_out(unreadable_without_boot(plan_, error));
            deliver({}, journal, error.what());
            return;
        }
        booted->keep_log_of([&] {
            SandboxBrokers brokers(booted->sandbox(), callbacks.interrupt);
            const auto source = source_of(*booted, brokers);
            leave_out(find_unreadable(plan_, source));
            deliver(source, journal);
        });
    }

    void survey(Journal* journal) {
        for (const auto& queue : plan_.queues) {
            gaps_.warn_of_omissions(queue.move.from);
        }
        if (period_) {
            survey_period(journal);
            return;
        }
        if (arguments_.boot && journal != nullptr) {
            require_none_from_files(plan_, *journal);
        }
        auto found = survey_queues(plan_, files_, journal, arguments_.boot);
        for (const auto& [queue, counts] : found.readable) {
            print_incomplete(queue, counts, output_);
            gaps_.check_files(queue, counts);
        }
        for (const auto& [queue, reason] : found.to_boot) {
            print_fallback(queue, reason, output_);
        }
        readable_ = std::move(found.readable);
        mark_readable();
        leave_out(found.unreadable);
    }

    void deliver(const TransferSource& source, Journal& journal,
                 const std::string& boot_failure = {}) {
        if (std::chrono::steady_clock::now() - planned_at_ > plan_lifetime) {
            make_plan();
        }
        check_empty(journal);
        declare(&journal);
        copy_delayed_messages(plan_, source);
        for (auto& delayed : plan_.delayed) {
            if (delayed.obstacle.empty()) {
                delayed.obstacle = boot_failure;
            }
        }
        TransferOptions options{arguments_.rate_limit.value_or(0), wanted_.messages, &files_,
                                wanted_.missing, backup_.rabbitmq_version};
        if (period_) {
            options.open = [this](const PlannedQueue& queue) { return open_period(queue); };
        }
        note(transfer_messages(plan_, source, target_, journal, options, transfer_callbacks()));
    }

    void check_empty(const Journal& journal) const {
        if (wanted_.if_empty) {
            refuse_occupied(find_occupied(plan_, journal));
        }
    }

    // What cannot be read is not declared either.
    void leave_out(const std::vector<UnreadableQueue>& queues) {
        Failures failures;
        for (const auto& [queue, reason] : queues) {
            unreadable_.insert(queue);
            failures.push_back(reason);
        }
        if (!failures.empty()) {
            note(failures);
            make_plan();
        }
    }

    void note(const Failures& failures) {
        print_failures(failures, output_);
        failures_.insert(failures_.end(), failures.begin(), failures.end());
    }

    RestoreIdentity restore_identity() const {
        return restore_identity(target_.identity().cluster);
    }
    std::string journal_path() const { return journal_path(target_.identity().cluster); }

    // Of a period, it is needed before a backup is chosen.
    RestoreIdentity restore_identity(const std::string& cluster) const {
        const auto& period = arguments_.period;
        return {period.since ? period.typed : origin_.id,
                period.since ? arguments_.source : backup_.name, cluster, wanted_.as.value_or(""),
                to_text(wanted_.messages)};
    }

    std::string journal_path(const std::string& cluster) const {
        return wanted_.journal
                   ? *wanted_.journal
                   : (scratch_parent(arguments_.sandbox) / journal_name(cluster)).string();
    }

    // The same restore finds it again, through whichever node of the cluster; another one has
    // another.
    std::string journal_name(const std::string& cluster) const {
        const Path& place = repositories_.front().directory();
        const auto repository =
            is_in_store(place) ? place.string() : std::filesystem::canonical(place).string();
        Json all{cluster,        wanted_.as.value_or(""), wanted_.queues,
                 wanted_.vhosts, arguments_.all,          repository};
        if (wanted_.to_vhost) {
            all.push_back(*wanted_.to_vhost);
        }
        if (!wanted_.messages.is_all()) {
            all.push_back({{"messages", to_text(wanted_.messages)}});
        }
        // How far the queues are is not its business.
        if (wanted_.delayed_only) {
            all.push_back("delayed");
        }
        const auto& period = arguments_.period;
        if (period.since) {
            all.push_back({{"period", period.typed}, {"source", arguments_.source}});
        }
        return "rabbitmq-hot-backup-restore-" + (period.since ? "period" : origin_.id) + "-" +
               checksum(to_line(all)).hex().substr(0, 16) + ".journal";
    }

    TransferCallbacks transfer_callbacks() {
        TransferCallbacks callbacks;
        callbacks.progress = [this](const PlannedQueue& queue, std::uint64_t, std::uint64_t bytes) {
            output_.progress("deliver to " + printable(queue.move.to.name), bytes, 0);
        };
        callbacks.blocked = [this](const std::vector<std::string>& alarms) {
            print_blocked(target_.identity().node, alarms, output_);
        };
        callbacks.finished = [this](const QueueOutcome& outcome) { report(outcome); };
        return callbacks;
    }

    void report(const QueueOutcome& outcome) {
        if (outcome.type == delaying_type) {
            delayed_ += outcome.messages;
        } else {
            messages_ += outcome.messages;
            earlier_ += outcome.earlier;
            const auto present = outcome.present.value_or(PresentCounts{}).messages;
            present_ += present;
            doubtful_ += outcome.doubtful_end - outcome.doubtful_begin;
            if (!readable_.contains(outcome.move.from)) {
                gaps_.check_booted(
                    outcome.move.from,
                    outcome.chosen ? std::nullopt : std::optional(outcome.messages + present));
            }
        }
        print_outcome(outcome, output_);
        if (wanted_.amqp && outcome.earlier > 0 && outcome.type != "stream") {
            warn_if_emptied(outcome);
        }
    }

    // Over AMQP, only its length shows that a queue was purged or declared anew between two runs.
    void warn_if_emptied(const QueueOutcome& outcome) {
        for (const auto& queue : plan_.queues) {
            if (queue.move.to == outcome.move.to && queue.there &&
                queue.there->messages < outcome.earlier) {
                output_.warning(printable(describe(queue.move.to)) + " had only " +
                                std::to_string(queue.there->messages) + " of the " +
                                std::to_string(outcome.earlier) +
                                " messages of an earlier run left. If no consumer took the "
                                "others, restore them with --message");
            }
        }
    }

    const Arguments& arguments_;
    const TransferArguments& wanted_;
    Output& output_;
    std::vector<Repository> repositories_;
    ReaderPins pins_;
    std::optional<PeriodRestore> period_;
    BackupOrigin origin_;
    BackupSet backup_;
    std::unique_ptr<TransferTarget> connection_;
    TransferTarget& target_;
    BackupQueues files_;
    QueueGaps gaps_;
    std::map<QueueName, QueueCounts> readable_;  // from their files
    TransferPlan plan_;
    std::chrono::steady_clock::time_point planned_at_;
    std::set<QueueName> unreadable_;
    Failures failures_;
    std::uint64_t declared_ = 0;
    std::uint64_t messages_ = 0;
    std::uint64_t earlier_ = 0;
    std::uint64_t present_ = 0;
    std::uint64_t doubtful_ = 0;
    std::uint64_t delayed_ = 0;  // messages, into exchanges; all others are of queues
};

}  // namespace

ExitCode restore_into_command(const Arguments& arguments, Output& output) {
    RestoreInto(arguments, output).run();
    return exit_done;
}

}  // namespace hot_backup
