#include "sidecar/undo/plan/undo.hpp"

#include "sidecar/transfer/restore/restore_account.hpp"
#include "sidecar/transfer/target/live_messages.hpp"
#include "sidecar/undo/plan/blocked_queues.hpp"
#include "sidecar/undo/plan/live_check.hpp"
#include "sidecar/undo/plan/merged_definitions.hpp"
#include "sidecar/undo/plan/redelivery.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

class UndoJob {
public:
    UndoJob(const UndoInput& input, UndoPlan plan) : input_(input), plan_(std::move(plan)) {}

    UndoResult run(RestoreListener& listener) {
        auto environment = input_.environment;
        result_.origin = read_origin(environment.repositories.front(), chain_.ids()[plan_.origin]);
        const bool has_definitions = wishes_.everything || !wishes_.exchanges.empty() ||
                                     !input_.selection.definitions.empty();
        if (has_definitions || !request_.undo->queues.empty()) {
            environment.choose_backup = [origin = result_.origin] { return origin; };
            environment.connect = [this] { return claim(input_.environment.connect()); };
            result_ = restore_queues(request_, environment, listener);
        }
        UndoResult undone;
        account_for_held_messages(undone);
        const auto defects = check_live_broker();
        result_.queues.append_range(std::views::as_rvalue(plan_.skipped));
        for (auto& queue : result_.queues) {
            conclude_queue(queue, defects);
        }
        conclude_definitions();
        undone.restore = std::move(result_);
        undone.earlier = std::move(plan_.earlier);
        undone.not_undone = std::move(plan_.not_undone);
        undone.events = requested_events();
        return undone;
    }

private:
    std::vector<RemovalEvent> requested_events() const {
        std::vector<RemovalEvent> events;
        for (const auto& [name, queue] : request_.undo->queues) {
            const auto& all = plan_.queues.at(name).events;
            for (const auto& part : queue.parts) {
                events.push_back(*std::ranges::find(all, part.event.id, &RemovalEvent::id));
            }
        }
        return events;
    }

    void account_for_held_messages(UndoResult& undone) const {
        for (const auto& [name, queue] : request_.undo->queues) {
            const auto held = queue.messages.held.count;
            if (held == 0 || !result_.counts.contains(input_.target_of(name))) {
                continue;
            }
            undone.unacknowledged += held;
            const bool can_mark = !request_.dry_run && !queue.only_missing && is_classic(name);
            if (can_mark && mark_as_redelivered(*input_.environment.connect(),
                                                input_.target_of(name), queue.messages)) {
                undone.redelivered += held;
            }
        }
    }

    // In the live broker, where it may have been declared with another type.
    bool is_classic(const QueueName& queue) const {
        return std::ranges::any_of(result_.plan.queues, [&](const PlannedQueue& planned) {
            return planned.move.from == queue && planned.type == QueueType::classic;
        });
    }

    static Error busy(const std::string& vhost) {
        return {ErrorCode::locked, "another undo or restore is in progress in vhost " + vhost,
                "Nothing was restored. Wait until it has finished, and run the command again."};
    }

    // No queue has an empty name, so that lock stands for the undos of a vhost.
    static void lock_vhost(Broker& broker, const std::string& vhost) try {
        lock_live_queue(broker, {vhost, ""});
    } catch (const Error& error) {
        if (error.code() != ErrorCode::locked) {
            throw;
        }
        throw busy(vhost);
    }

    std::unique_ptr<TransferTarget> claim(std::unique_ptr<TransferTarget> target) const {
        if (request_.dry_run) {
            return target;
        }
        for (const auto& vhost : input_.selection.vhosts_of_removals()) {
            lock_vhost(*target->plugin(), vhost);
        }
        const Receipts current(*target->plugin());
        for (const auto& [name, queue] : request_.undo->queues) {
            const auto live = input_.target_of(name);
            if (current.of(live) != input_.past.receipts.of(live)) {
                throw busy(name.vhost);
            }
        }
        return target;
    }

    // The queues that this run or an earlier one has restored. One that has failed may have been
    // withdrawn.
    std::vector<QueueName> restored_queues() const {
        std::vector<QueueName> names;
        for (const auto& [name, queue] : plan_.queues) {
            const auto count = result_.counts.find(input_.target_of(name));
            const bool is_delivered = !request_.dry_run && count != result_.counts.end();
            if (is_delivered || plan_.earlier.contains(name)) {
                names.push_back(name);
            }
        }
        return names;
    }

    std::map<QueueName, std::string> check_live_broker() const {
        const auto names = restored_queues();
        if (names.empty()) {
            return {};
        }
        const auto target = input_.environment.connect();
        std::vector<ExpectedQueue> expected;
        for (const auto& name : names) {
            const auto& queue = plan_.queues.at(name);
            const auto live = input_.target_of(name);
            // The broker's definitions omit a queue that is not durable.
            if (queue.is_defined || !target->look_at_queues({live}).at(0)) {
                const bool with_bindings =
                    !request_.scope.as && std::ranges::any_of(queue.events, may_remove_queue);
                expected.push_back({live, with_bindings, !plan_.earlier.contains(name)});
            }
        }
        return find_live_defects(
            expected, *request_.scope.merged_definitions,
            target->read_definitions({input_.selection.vhosts_of_removals()}, {}, {}));
    }

    // Only the first gap is printed. A defect in the live broker comes first. If nothing was left
    // to restore, the doubts come next, because the user probably means a later event.
    void conclude_queue(QueueResult& result, const std::map<QueueName, std::string>& defects) {
        const auto& queue = plan_.queues.at(result.queue);
        auto& gaps = result.gaps;
        gaps.insert(plan_.earlier.contains(result.queue) ? gaps.begin() : gaps.end(),
                    queue.doubts.begin(), queue.doubts.end());
        auto hint = request_.dry_run
                        ? "Nothing was changed."
                        : plural(result_.messages, "message was", "messages were") + " restored.";
        const auto defect = defects.find(input_.target_of(result.queue));
        if (defect != defects.end()) {
            gaps.insert(gaps.begin(), {result.to, result.to, defect->second});
            hint +=
                " --again declares what is missing, and restores the messages that the queue "
                "lacks, even if consumers have taken them.";
        } else if (!gaps.empty() && gaps.front().from != gaps.front().to) {
            const auto& type = queue.events.back().type;
            const bool has_undo_log = !chain_.open(chain_.ids().size() - 1)->undo_logs().empty();
            if (!has_undo_log || type == QueueType::stream) {
                hint += ' ' + exact_undo_hint(type);
            }
        }
        if (!gaps.empty()) {
            result_.failures.push_back(incomplete_result(result, hint));
        }
    }

    // A queue can do without a withheld policy, but a vhost or an exchange is then incomplete.
    bool was_asked_for(const DefinitionFinding& finding) const {
        if (wishes_.whole_vhosts.contains(finding.vhost)) {
            return !(wishes_.hold_links && finding.kind == "parameter");
        }
        const bool is_routing = finding.kind == "binding" || finding.kind == "exchange";
        return is_routing &&
               std::ranges::contains(wishes_.exchanges, finding.vhost, &QueueName::vhost);
    }

    void conclude_definitions() {
        const auto& difference = result_.plan.difference;
        for (std::size_t n = 0; n < difference.findings.size(); ++n) {
            const auto& finding = difference.findings[n];
            if (finding.state == DefinitionFinding::State::withheld &&
                !std::ranges::contains(difference.stays_removed, n) &&
                (was_asked_for(finding) || std::ranges::contains(difference.irreversible, n))) {
                result_.failures.emplace_back(
                    ErrorCode::failed,
                    finding.kind + ' ' + finding.name + " is not restored: " + finding.detail,
                    "Declare it yourself if you need it.");
            }
        }
    }

    const UndoInput& input_;
    BackupChain& chain_ = input_.past.chain;
    UndoPlan plan_;
    const RestoreRequest& request_ = plan_.request;
    const DefinitionWishes& wishes_ = request_.scope.definitions;
    RestoreResult result_;
};

}  // namespace

UndoResult undo_events(const UndoInput& input, RestoreListener& listener) {
    auto plan = plan_undo(input, listener);
    if (plan.request.scope.as && plan.queues.size() > 1) {
        throw Error(ErrorCode::usage,
                    "--as applies to one queue, but " + std::to_string(plan.queues.size()) +
                        " were selected",
                    "Name a single queue, or omit --as.");
    }
    leave_out_blocked_queues(input, plan, listener);
    return UndoJob(input, std::move(plan)).run(listener);
}

std::optional<Journal> find_undo_journal(const UndoOptions& options, const Repository& repository) {
    auto journal =
        try_inspect_journal(locate_journal(options.request, repository, {}, options.cluster).path);
    if (journal && !journal->is_own()) {
        journal.reset();
    }
    return journal;
}

}  // namespace hot_backup
