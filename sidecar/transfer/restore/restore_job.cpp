#include "sidecar/transfer/restore/restore_job.hpp"

#include "sidecar/contents/consumed_queues.hpp"
#include "sidecar/repository/maintenance/bootable.hpp"
#include "sidecar/transfer/restore/amqp_limitations.hpp"
#include "sidecar/transfer/restore/audit_log.hpp"
#include "sidecar/transfer/restore/backlogs.hpp"
#include "sidecar/transfer/restore/duplicate_guard.hpp"
#include "sidecar/transfer/restore/restore_flaws.hpp"
#include "sidecar/transfer/restore/restore_forecast.hpp"
#include "sidecar/transfer/restore/restore_source.hpp"
#include "sidecar/transfer/restore/retained_messages.hpp"
#include "sidecar/transfer/restore/routed_plan.hpp"
#include "sidecar/transfer/restore/scope_comparison.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>
#include <filesystem>

namespace hot_backup {
namespace {

// The target may change during a long survey or a boot.
constexpr std::chrono::seconds plan_lifetime{1};

class RestoreJob {
public:
    // Backups are chosen before connecting, because the target drops an idle connection.
    RestoreJob(const RestoreRequest& request, const RestoreEnvironment& environment,
               RestoreListener& listener)
        : request_(request),
          environment_(environment),
          repositories_(environment.repositories),
          listener_(listener),
          scope_(request.full_scope()),
          pins_(restore_pin_command, [this](const auto& reason) { listener_.not_pinned(reason); }),
          chosen_(choose_source_backups(request_, environment, pins_, warn_)),
          result_{chosen_.definitions},
          backup_(find_backup_set(repositories_, result_.origin.id)),
          target_(environment.connect()),
          files_(backup_, [this](std::uint64_t) { poll_(); }),
          gaps_(backup_, warn_) {
        scope_.definitions.is_same_broker = is_same_broker();
        scope_.definitions.holds_outside_links =
            !request_.starts_links && (!is_same_timeline() || scope_.to_vhost);
        source_ = open_restore_source(chosen_, source_context());
        if (request_.allow_minority) {
            files_.allow_minority(warn_);
        }
    }

    RestoreResult run() {
        listener_.started(result_.origin, backup_, chosen_.period, target_->identity());
        inspect_journal();
        if (environment_.prepare_target) {
            environment_.prepare_target(backup_, files_, *target_, scope_.definitions);
        }
        if (request_.rerouting) {
            route();
        }
        make_plan();
        validate_request();
        expect_queues();
        listener_.planned(plan_);
        if (plan_.difference.isolates_copy) {
            warn_(
                "the copy gets no dead lettering, TTL or length limits, so an application that "
                "declares it with them is refused. --keep-dead-lettering keeps them");
        }
        warn_of_missing_definitions();
        warn_of_other_restores(request_, journal_location(), plan_, warn_);
        report_impossible();
        if (request_.dry_run) {
            rehearse();
        } else if (request_.definitions_only) {
            restore_definitions();
        } else {
            restore_with_journal();
        }
        check_sources();
        listener_.finished(plan_);
        if (is_concluded()) {
            pins_.complete();
        } else if (!backup_.missing.empty() && request_.selector.empty()) {
            warn_("the backup lacks nodes. " + earlier_backup_hint(backup_));
        }
        // These keep neither the journal nor the pins: another attempt could not fix them.
        fail(gaps_.losses());
        fail(source_->losses());
        fail(plan_.losses);
        fail(losses_);
        fail(find_withheld(plan_, request_, is_same_broker()));
        if (chosen_.passed_over) {
            fail({*chosen_.passed_over});
        }
        result_.queues = account_.results();
        for (const auto& queue : result_.queues) {
            if (!queue.gaps.empty() && result_.failures.empty() && source_->fails_on_gaps()) {
                fail({incomplete_result(queue, "Run the command again with --missing.")});
            }
        }
        result_.plan = std::move(plan_);
        return std::move(result_);
    }

private:
    bool only_missing() const { return request_.non_empty == NonEmptyPolicy::only_missing; }

    // Nothing is left to resume. If queues were only refused, the receipts make a new run safe.
    // But the original broker's next backup lacks the lost messages, so `latest` must not move.
    bool is_concluded() const {
        const bool may_start_anew = request_.avoids_duplicates() && !request_.undo &&
                                    target_->plugin() != nullptr && !is_same_broker();
        return result_.failures.size() == (may_start_anew ? refusals_ : 0);
    }

    bool is_same_broker() const {
        const auto& identity = result_.origin.identity;
        return !identity.empty() && identity == target_->identity().data.id;
    }

    // A clone has its original's identity, but another timeline.
    bool is_same_timeline() const {
        return is_same_broker() && result_.origin.timeline == target_->identity().data.timeline;
    }

    void warn_of_missing_definitions() const {
        const auto& node = backup_.with_metadata();
        if (!node.summary.not_bootable || plan_.difference.missing.empty()) {
            return;
        }
        if (const auto advice = advise_on_definitions(*node.repository, node.backup)) {
            warn_(*advice);
        }
    }

    SourceContext source_context() {
        return {.request = request_,
                .scope = scope_,
                .repositories = repositories_,
                .backup = backup_,
                .files = files_,
                .gaps = gaps_,
                .target = *target_,
                .account = account_,
                .journal = journal_,
                .listener = listener_,
                .poll = poll_,
                .fail = [this](const Error& error) { fail({error}); },
                .open_copy = environment_.open_copy,
                .pin =
                    [this](const auto& repositories, const std::string& id) {
                        if (request_.pins_backups()) {
                            pins_.add(repositories, {id});
                        }
                    },
                .is_same_timeline = is_same_timeline()};
    }

    // Replaces the selected queue with the destinations of its messages.
    void route() {
        auto snapshot = files_.metadata();
        const auto queue = choose_queue_to_route(snapshot, scope_);
        source_->survey_for_routing(queue.from, choice_);
        routed_.emplace(source_->queues(), queue, choice_, *request_.rerouting, *target_);
        choice_ = {.match_by = choice_.match_by};
        for (const auto& [name, share] : routed_->destinations()) {
            survey_.readable[name].messages = share.count;
        }
        warn_of_caveats(queue.from, routed_->caveats(), request_, listener_);
        result_.unroutable = routed_->unroutable();
        fail(routed_->failures());
    }

    QueueSource& readable_source() { return routed_ ? *routed_ : source_->queues(); }

    void expect_queues() {
        auto asked = source_->asked();
        if (routed_) {
            asked.queue = routed_->source_queue().from;
            account_.expect(asked);
        } else if (!request_.definitions_only) {
            for (const auto& queue : plan_.queues) {
                asked.queue = queue.move.from;
                account_.expect(asked);
            }
            for (const auto& [queue, reason] : plan_.impossible) {
                asked.queue = queue;
                account_.expect(asked);
            }
        }
    }

    // A later plan may find more.
    void report_impossible() {
        for (const auto& [queue, reason] : plan_.impossible) {
            if (stopped_.insert(queue).second) {
                ++refusals_;
                fail_queues({{queue, reason}});
            }
        }
    }

    void check_sources() {
        if (routed_ && result_.failures.empty()) {
            account_.finish(routed_->source_queue().from);
        }
        for (const auto& result : account_.results()) {
            if (account_.is_finished(result.queue) && !account_.is_vouched(result.queue)) {
                source_->vouch(result.queue);
            }
        }
    }

    void make_plan() {
        if (routed_) {
            auto snapshot = files_.metadata();
            plan_ = plan_destinations(*routed_, snapshot, backup_.rabbitmq_version, *target_);
        } else {
            plan_ = source_->plan();
        }
        if (target_->plugin() == nullptr) {
            limit_to_amqp(plan_, request_.keeps_deadlines(), !request_.default_exchange);
        }
        planned_at_ = std::chrono::steady_clock::now();
        std::erase_if(plan_.queues, [&](const PlannedQueue& queue) {
            return stopped_.contains(queue.move.from);
        });
        // The target's delayed messages cannot be compared with the backup's, nor can a dry
        // run filter them.
        for (auto& delayed : plan_.delayed) {
            delayed.wanted = delayed.wanted && !only_missing() && request_.messages.is_all();
            // Those of a part that turns up later could not be added without duplicates.
            if (delayed.obstacle.empty() && !backup_.unavailable.empty() &&
                !request_.allow_minority) {
                delayed.obstacle = std::string(backup_.unavailable.front().reason.what()) +
                                   " (--allow-minority restores those of the other nodes)";
            }
        }
        if (guard_) {
            guard_->apply(plan_);
        }
    }

    void validate_request() const {
        if (only_missing()) {
            require_live_messages(*target_);
        }
        if (!choice_.numbers.empty() && (plan_.queues.size() != 1 || !plan_.whole_vhosts.empty())) {
            throw Error(ErrorCode::usage,
                        "--message applies to one queue, but " +
                            std::to_string(plan_.queues.size()) + " were selected",
                        "Name one with --queue.");
        }
    }

    void survey() {
        if (!routed_) {
            survey_ = source_->survey(plan_);
            exclude_unreadable();
        }
    }

    // An unreadable queue is not declared either.
    void exclude_unreadable() {
        const auto unreadable = std::exchange(survey_.unreadable, {});
        for (const auto& [queue, reason] : unreadable) {
            scope_.except.insert(queue);
            account_.add_gap(queue, reason.what());
            fail({Error(reason,
                        describe(queue) + " of the backup was not restored: " + reason.what(),
                        reason.hint())});
        }
        if (!unreadable.empty()) {
            make_plan();
        }
    }

    // Decides what each queue already has. The target is not changed yet.
    void guard_against_duplicates() {
        const auto readable = [this](const QueueName& queue) {
            return survey_.readable.contains(queue) ? &readable_source() : nullptr;
        };
        const auto name_of = [this](const QueueName& queue) {
            return source_->name_of(routed_ ? routed_->source_queue().from : queue);
        };
        guard_.emplace(source_context(), rules_, result_.origin, plan_,
                       DuplicateGuard::Sources{readable, name_of});
        if (divert_streams() || guard_->has_restore_since(started_)) {
            make_plan();
        }
        stop_queues(guard_->decide(plan_));
        guard_->apply(plan_);
    }

    // Behind other messages, a stream's history would reach its consumers again.
    bool divert_streams() {
        for (const auto& queue : plan_.queues) {
            if (const auto obstacle = guard_->find_offset_obstacle(queue); !obstacle.empty()) {
                const auto copy = unused_copy_name(queue.move.to);
                scope_.renamed[queue.move.from] = copy;
                losses_.push_back(diverted_stream(queue.move.to, copy, obstacle));
                account_.add_gap(queue.move.from, "it is restored as " + copy + ": " + obstacle);
            }
        }
        return !scope_.renamed.empty();
    }

    std::string unused_copy_name(QueueName name) {
        do {
            name.name += ".restored";
        } while (files_.definitions().contains(name));
        return name.name;
    }

    // Their definitions are still declared, unless the restore is about nothing else.
    void stop_queues(const std::map<QueueName, Error>& queues) {
        const bool is_one_of_many = request_.undo && request_.undo->skips_full_queues;
        const bool is_only_queue =
            !is_one_of_many && plan_.scope.empty() && !routed_ && account_.results().size() == 1;
        if (is_only_queue && !queues.empty()) {
            const auto& error = queues.begin()->second;
            throw Error(error, error.what(), "Nothing was changed. " + error.hint());
        }
        fail_queues(queues);
        for (const auto& queue : plan_.queues) {
            if (queues.contains(queue.move.from)) {
                stopped_.insert(queue.move.from);
                const bool is_begun = journal_ && journal_->find(queue.move.to).sent > 0;
                refusals_ += is_begun ? 0U : 1U;
            }
        }
        std::erase_if(plan_.queues,
                      [&](const PlannedQueue& queue) { return queues.contains(queue.move.from); });
    }

    RestoreForecast make_forecast() {
        return {request_,          backup_, plan_,          survey_,
                readable_source(), rules_,  journal_.get(), listener_};
    }

    std::map<QueueName, Error> check_earlier_attempts(RestoreForecast& forecast) {
        return forecast.check_earlier_attempts(
            [this](const QueueName& queue) { return guard_->consumed_since_restore(queue); });
    }

    void rehearse() {
        survey();
        auto forecast = make_forecast();
        if (!request_.definitions_only) {
            guard_against_duplicates();
            check_earlier_attempts(forecast);
        }
        auto expected = forecast.predict();
        listener_.predicted(plan_, expected);
        auto present = forecast.present();
        for (const auto& queue : plan_.queues) {
            const auto& skipped = present[queue.move.from];
            result_.present += skipped.messages;
            result_.restored_earlier += skipped.restored_earlier;
            if (!routed_ && !request_.definitions_only) {
                account_.finish(queue.move.from, skipped.messages + skipped.restored_earlier);
            }
        }
        stop_queues(forecast.assess(nullptr));
        for (const auto& queue : plan_.queues) {
            result_.counts[queue.move.to] = expected[queue.move.from].messages;
        }
        restore_retained();
    }

    JournalLocation journal_location() const {
        return locate_journal(request_, repositories_.front(), backup_,
                              target_->identity().cluster);
    }

    // A dry run keeps this copy of the journal.
    void inspect_journal() {
        const auto location = journal_location();
        auto journal = try_inspect_journal(location.path);
        if (!journal || journal->identity() != location.identity || request_.definitions_only) {
            return;
        }
        listener_.resuming(location.path);
        // The users that the first attempt has declared do not show that the broker was in use.
        if (!is_same_broker() && !journal->has_entries()) {
            scope_.definitions.guards_users = scope_.definitions.guards_permissions = false;
        }
        if (journal->used_missing() && !only_missing()) {
            request_.non_empty = NonEmptyPolicy::only_missing;
            rules_.only_missing = true;
            warn_(
                "the interrupted restore used --missing, so this one does too. To append all "
                "messages, first run " +
                discard_command(location.path));
        }
        if (request_.dry_run && !only_missing()) {
            journal_ = std::make_unique<Journal>(std::move(*journal));
            forget_outdated_deliveries(*journal_, request_);
        }
    }

    // The journal of an interrupted restore must learn which queues are recreated.
    void restore_definitions() {
        if (const auto location = journal_location(); std::filesystem::exists(location.path)) {
            journal_ = std::make_unique<Journal>(location.path, location.identity);
        }
        make_forecast().assess(nullptr);
        declare();
        restore_retained();
        complete_scope();
    }

    void restore_with_journal() {
        remove_abandoned_scratch(request_.scratch);
        const auto location = journal_location();
        if (only_missing()) {
            journal_ = std::make_unique<Journal>(
                open_optional_journal(location.path, location.identity, warn_));
            journal_->ignore_positions();
        } else {
            journal_ = std::make_unique<Journal>(location.path, location.identity);
        }
        forget_outdated_deliveries(*journal_, request_);
        record_context(*journal_, request_, repositories_, location);
        try {
            restore_messages();
        } catch (...) {
            // A later backup may have the declared queues, but without their messages.
            if (!journal_->resumed() && !changed_target_) {
                journal_->remove();
            }
            throw;
        }
        // After failures, the journal lets the next attempt skip the completed queues. That of an
        // interrupted restore also keeps `latest` from moving.
        if (is_concluded() || (!journal_->has_entries() && !journal_->resumed())) {
            journal_->remove();
        }
    }

    void restore_messages() {
        apply_non_empty_policy();
        pins_.persist(journal_location().name);
        survey();
        auto forecast = make_forecast();
        if (choice_.regex) {
            forecast.try_regex();
        }
        guard_against_duplicates();
        fail_queues(check_earlier_attempts(forecast));
        source_->begin_attempt(plan_);
        if (const auto booted = survey_.needs_boot(plan_) ? try_boot() : nullptr) {
            with_sandbox_source(*booted, poll_, [&](SandboxSource& sandbox) {
                survey_sandbox(sandbox);
                deliver(sandbox, forecast);
            });
        } else {
            SandboxSource no_sandbox;
            deliver(no_sandbox, forecast);
        }
        restore_retained();
        complete_scope();
    }

    void complete_scope() {
        if (!plan_.scope.empty() && target_->plugin() != nullptr) {
            const auto comparison =
                compare_scope(plan_, target_->read_definitions({plan_.scope, true}, {}, {}));
            listener_.compared(comparison.differences);
            result_.differences = comparison.differences;
            // A queue that has failed is withdrawn.
            if (result_.failures.empty()) {
                fail(comparison.failures);
            }
        }
        const auto refusals =
            declare_missing(plan_, *target_, nullptr, DeclarationStage::links, listener_);
        result_.declared -= refusals.size();
        fail(refusals);
    }

    void apply_non_empty_policy() {
        if (!source_->expects_backlog()) {
            check_backlogs(plan_, *journal_, request_.non_empty, listener_);
        }
    }

    // Null: the boot failed, but other queues can be restored without it.
    std::unique_ptr<BootedBackup> try_boot() {
        try {
            return environment_.boot(backup_, poll_);
        } catch (const Error& error) {
            if (survey_.readable.empty() || request_.boot ||
                (error.code() != ErrorCode::failed && error.code() != ErrorCode::damaged &&
                 error.code() != ErrorCode::not_found)) {
                throw;
            }
            boot_failure_ = error.what();
            for (const auto& queue : survey_.sandbox_queues(plan_)) {
                survey_.unreadable.emplace(queue, error);
            }
        }
        exclude_unreadable();
        return nullptr;
    }

    void survey_sandbox(SandboxSource& sandbox) {
        const auto queues = survey_.sandbox_queues(plan_);
        sandbox.await(queues);
        for (const auto& queue : queues) {
            if (const auto obstacle = find_obstacle(sandbox.contents().at(queue))) {
                survey_.unreadable.emplace(queue, *obstacle);
            }
        }
        exclude_unreadable();
    }

    void declare() {
        log_restore(*target_, backup_.id, plan_, request_,
                    routed_ ? &routed_->source_queue().from : nullptr);
        changed_target_ = true;
        fail(declare_missing(plan_, *target_, journal_.get(), DeclarationStage::topology,
                             listener_));
        for (const auto& text : plan_.refusal_warnings) {
            listener_.warning(text);
        }
        result_.declared = static_cast<std::uint64_t>(
            std::ranges::count(plan_.difference.findings, DefinitionFinding::State::missing,
                               &DefinitionFinding::state));
        listener_.declared(plan_, result_.declared);
        listener_.plugin_state(restore_hash_rings(plan_.rings, *target_));
    }

    void deliver(SandboxSource& sandbox, RestoreForecast& forecast) {
        if (std::chrono::steady_clock::now() - planned_at_ > plan_lifetime) {
            make_plan();
            report_impossible();
        }
        if (request_.non_empty == NonEmptyPolicy::refuse) {
            apply_non_empty_policy();
        }
        stop_queues(forecast.assess(&sandbox));
        source_->arrange(plan_, survey_);
        declare();
        copy_delayed_messages(plan_, sandbox);
        for (auto& delayed : plan_.delayed) {
            if (delayed.obstacle.empty()) {
                delayed.obstacle = boot_failure_;
            }
        }
        sandbox.await(survey_.sandbox_queues(plan_));
        const auto select = [&](const QueueName& queue) -> QueueSource& {
            return survey_.readable.contains(queue) ? readable_source() : sandbox;
        };
        const auto files_of = [&](const QueueName& stream) -> BackupQueues& {
            return source_->files_of(stream);
        };
        const TransferSources sources{select, files_of, backup_.rabbitmq_version,
                                      [&] { sandbox.keep_alive(); }};
        ConsumedQueues consumed(backup_);
        const TransferOptions options{
            request_.rate_limit,
            choice_,
            only_missing(),
            request_.allow_eviction,
            [this](const QueueName& queue) { account_.sending(queue); },
            [this](const QueueOutcome& outcome) { account_.delivered(outcome); },
            request_.keeps_deadlines(),
            [&](const QueueName& queue) { return consumed.contains(queue); }};
        account_.begin_deliveries(plan_, guard_->receipt_job(), guard_->records(plan_));
        try {
            fail(transfer_messages(plan_, sources, *target_, *journal_, options, listener_,
                                   [this](const QueueOutcome& outcome) { record(outcome); }));
        } catch (const Error& error) {
            account_.abandon_deliveries(error);
            throw;
        }
        account_.end_deliveries();
    }

    void restore_retained() {
        auto action = request_.dry_run ? RetainedAction::announce : RetainedAction::restore;
        if (!scope_.definitions.everything || request_.definitions_only || scope_.delayed_only) {
            action = RetainedAction::leave_behind;
        }
        if (action != RetainedAction::leave_behind &&
            std::ranges::contains(backup_.with_metadata().summary.plugins, "rabbitmq_mqtt",
                                  &PluginVersion::name)) {
            gaps_.check_node_local("retained MQTT messages");
        }
        Failures failures;
        listener_.plugin_state(
            transfer_retained_messages(plan_, files_, *target_, action, failures));
        fail(failures);
    }

    void record(const QueueOutcome& outcome) {
        if (outcome.destination == Destination::exchange) {
            result_.delayed += outcome.messages;
        } else {
            const auto present = outcome.present.value_or(PresentCounts{}).messages;
            const auto restored = outcome.present.value_or(PresentCounts{}).restored_earlier;
            result_.messages += outcome.messages;
            result_.counts[outcome.move.to] = outcome.messages;
            result_.earlier += outcome.earlier;
            result_.present += present;
            result_.restored_earlier += restored;
            result_.expired += outcome.expired;
            result_.doubtful += outcome.doubtful_end - outcome.doubtful_begin;
            if (!survey_.readable.contains(outcome.move.from)) {
                gaps_.check_booted(
                    outcome.move.from,
                    outcome.chosen ? std::nullopt
                                   : std::optional(outcome.messages + present + outcome.expired));
            }
        }
        listener_.delivered(outcome);
        std::ranges::for_each(outcome.warnings, warn_);
        losses_.append_range(find_flaws(outcome, request_));
        if (routed_ && !request_.rerouting->to_origin && !only_missing() && !outcome.chosen &&
            outcome.messages != routed_->count(outcome.move.to)) {
            fail({Error(ErrorCode::failed,
                        describe(outcome.move.to) +
                            " was completed by an earlier run, but its bindings have changed since",
                        "Restore the messages that it lacks from the same backup ID, with "
                        "--message or a filter.")});
        }
        warn_of_caveats(outcome.move.from, outcome.caveats, request_, listener_);
    }

    void fail_queues(const std::map<QueueName, Error>& queues) {
        for (const auto& [queue, error] : queues) {
            account_.add_gap(queue, error.what());
            fail({error});
        }
    }

    void fail(const Failures& failures) {
        listener_.failed(failures);
        result_.failures.append_range(failures);
    }

    RestoreRequest request_;
    const RestoreEnvironment& environment_;
    const std::vector<Repository>& repositories_;
    RestoreListener& listener_;
    WarningSink warn_ = [this](const std::string& text) { listener_.warning(text); };
    TransferRequest scope_;
    PinSet pins_;
    ChosenBackups chosen_;
    RestoreResult result_;
    BackupSet backup_;
    std::unique_ptr<TransferTarget> target_;
    Poll poll_ = [this] { target_->poll(); };
    RestoreAccount account_{request_, *target_};
    BackupQueues files_;
    QueueGaps gaps_;
    std::unique_ptr<Journal> journal_;
    std::unique_ptr<RestoreSource> source_;
    std::optional<RoutedSource> routed_;
    MessageChoice choice_ = request_.messages;  // what is left to filter after routing
    ReadingRules rules_{*target_, choice_, backup_.rabbitmq_version, request_.keeps_deadlines(),
                        only_missing()};
    std::optional<DuplicateGuard> guard_;
    std::set<QueueName> stopped_;  // these get no messages
    std::size_t refusals_ = 0;     // the failures of those that no attempt has begun
    Failures losses_;
    Timestamp started_ = now();
    QueueSurvey survey_;
    TransferPlan plan_;
    std::chrono::steady_clock::time_point planned_at_;
    bool changed_target_ = false;
    std::string boot_failure_;
};

}  // namespace

RestoreResult restore_queues(const RestoreRequest& request, const RestoreEnvironment& environment,
                             RestoreListener& listener) {
    return RestoreJob(request, environment, listener).run();
}

}  // namespace hot_backup
