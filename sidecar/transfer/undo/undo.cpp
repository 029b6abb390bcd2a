#include "sidecar/transfer/undo/undo.hpp"

#include "sidecar/contents/removals/removal_search.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/transfer/restore/restore_account.hpp"
#include "sidecar/transfer/target/live_messages.hpp"
#include "sidecar/transfer/undo/live_check.hpp"
#include "sidecar/transfer/undo/receipt_rules.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A message that came from a named exchange shows that its queue had a binding.
std::optional<std::string> find_lost_route(const RemovedMessages& removed) {
    const auto messages = removed.open();
    while (const auto message = messages->next()) {
        if (!message->exchange.empty()) {
            return "exchange " + message->exchange + " with the routing key \"" +
                   message->routing_key + '"';
        }
    }
    return std::nullopt;
}

class UndoJob {
public:
    UndoJob(const std::shared_ptr<BackupChain>& chain, const ChosenEvent& chosen,
            const Receipts& receipts, const UndoOptions& options,
            const RestoreEnvironment& environment)
        : chain_(*chain),
          chosen_(chosen),
          receipts_(receipts),
          options_(options),
          environment_(environment),
          undo_(request_.undo.emplace(RequestedUndo{chosen.event.id(), chain})) {}

    UndoResult run(RestoreListener& listener) {
        request_.keep_deadlines = true;
        choose_scope();
        for (const auto& removal : chosen_.queues) {
            add_queue(removal, listener);
        }
        auto& restore = result_.restore;
        restore.origin = read_origin(environment_.repositories.front(), chain_.ids()[definitions_]);
        if (!is_of_queue() || !undo_.queues.empty()) {
            for (auto index = oldest_; index <= event_.after; ++index) {
                undo_.backups.push_back(chain_.ids()[index]);
            }
            if (definitions_ < oldest_ || definitions_ > event_.after) {
                undo_.backups.push_back(restore.origin.id);
            }
            auto environment = environment_;
            environment.choose_backup = [origin = restore.origin] { return origin; };
            environment.connect = [this] { return claim(environment_.connect()); };
            restore = restore_queues(request_, environment, listener);
        }
        std::ranges::move(skipped_, std::back_inserter(restore.queues));
        conclude();
        return std::move(result_);
    }

private:
    bool is_of_queue() const { return event_.object == RemovalEvent::Object::queue; }
    QueueName target_of(const QueueName& queue) const {
        return {queue.vhost, request_.scope.as.value_or(queue.name)};
    }

    void choose_scope() {
        auto& wishes = request_.scope.definitions;
        wishes.accepts_live_type = true;
        if (event_.object == RemovalEvent::Object::exchange) {
            wishes.exchanges = {event_.name};
        } else if (event_.object == RemovalEvent::Object::vhost) {
            wishes.everything = wishes.permissions = wishes.parameters = true;
            wishes.whole_vhosts = {event_.name.vhost};
        } else {
            choose_queue_definition();
        }
    }

    // The backups that may define the queue, in order of preference. A deletion takes the last one
    // before it. A purge changes no definition, so it must not bring back a binding that was
    // removed since. A queue that no backup has seen since an undo is as that undo declared it.
    std::vector<std::size_t> definition_candidates() const {
        std::vector order{event_.before, event_.after, chain_.ids().size() - 1};
        if (event_.kind == RemovalEvent::Kind::purge) {
            std::ranges::reverse(order);
        }
        auto receipts = receipts_.of(event_.name);
        std::ranges::reverse(receipts);
        for (const auto& receipt : receipts) {
            if (receipt.event) {
                order.push_back(last_backup_before(receipt.event->from));
            }
        }
        return order;
    }

    std::size_t last_backup_before(Timestamp time) const {
        auto index = event_.before;
        while (index > 0 && time_of_backup(chain_.ids()[index]) > time) {
            --index;
        }
        return index;
    }

    void choose_queue_definition() {
        if (event_.type == QueueType::stream) {
            return;
        }
        for (const auto index : definition_candidates()) {
            const auto backup = chain_.open(index);
            if (backup->files().is_durable(event_.name) &&
                !backup->files().is_stream(event_.name)) {
                definitions_ = index;
                return;
            }
        }
        undo_.undefined_type = event_.type.supported();
        // Its vhost may be as new as the queue.
        if (vhosts_and_exchanges(*chain_.open(event_.after)).contains({event_.name.vhost, ""})) {
            definitions_ = event_.after;
        }
    }

    // The undo log has the arguments of a queue that no backup has seen, but not its bindings.
    void declare_from_log(RemovedMessages& messages, RestoreListener& listener) {
        undo_.declarations += chunk_header(messages.declaration) + messages.declaration;
        undo_.undefined_type.reset();
        auto& result = messages.result;
        if (request_.scope.as) {
            return;
        }
        if (const auto route = find_lost_route(messages)) {
            result.gaps.push_back(
                {result.to, result.to,
                 "no backup has its bindings. Bind it again: it had messages from " + *route});
        } else {
            listener.warning(describe(result.queue) +
                             " is in no backup, so it is declared without bindings. Its messages "
                             "all came from the default exchange");
        }
    }

    void add_queue(const RemovalEvent& removal, RestoreListener& listener) {
        const auto& queue = removal.name;
        const bool is_defined =
            undo_.undefined_type || chain_.open(definitions_)->files().is_durable(queue);
        if (!is_defined && removal.messages == 0U) {
            return;
        }
        auto messages = removal.locate();
        auto& result = messages.result;
        const bool is_only_logged =
            !messages.declaration.empty() && !chain_.open(definitions_)->files().has_queue(queue);
        const auto receipts = receipts_.of(target_of(queue));
        if (const auto done = options_.again ? std::nullopt : find_undo(receipts, removal)) {
            result.gaps = gaps_of_earlier_undo(*done, removal, result);
            result_.earlier[queue] = *done;
            skipped_.push_back(std::move(result));
        } else if (!is_defined && !is_only_logged) {
            result.gaps.insert(result.gaps.begin(),
                               {result.from, result.to,
                                "no backup has a durable definition for it. Declare it, and undo "
                                "its deletion separately"});
            skipped_.push_back(std::move(result));
        } else {
            if (is_only_logged) {
                declare_from_log(messages, listener);
            }
            oldest_ = std::min(oldest_, messages.oldest_backup);
            const bool ignores_attempts = options_.again || can_resume(target_of(queue));
            const auto before = restored_since(
                removal, receipts, ignores_attempts ? OwnAttempts::ignore : OwnAttempts::count);
            // A queue that is not durable has no files to compare with.
            const bool repeats = options_.again && !undo_.undefined_type;
            if (repeats || may_be_in_queue(removal, before)) {
                request_.non_empty = NonEmptyPolicy::only_missing;
            }
            request_.scope.queues.push_back(queue);
            undo_.queues[queue] = {
                {removal.id(), removal.from, removal.to}, std::move(messages), before};
        }
    }

    // A journal resumes by position, unless its attempt compared with the live queue, or it has
    // forgotten the queue because that lost some of its messages.
    bool can_resume(const QueueName& queue) const {
        if (!journal_ || !journal_->is_own() || journal_->used_missing()) {
            return false;
        }
        const auto progress = journal_->find(queue);
        const bool is_forgotten =
            journal_->progress().contains(queue) && progress.sent == 0 && !progress.done;
        return !is_forgotten;
    }

    // No queue has an empty name, so that lock stands for the undos of a vhost.
    std::unique_ptr<TransferTarget> claim(std::unique_ptr<TransferTarget> target) const {
        if (request_.dry_run) {
            return target;
        }
        try {
            lock_live_queue(*target->plugin(), {event_.name.vhost, ""});
            const Receipts current(*target->plugin());
            if (std::ranges::all_of(undo_.queues, [&](const auto& one) {
                    return current.of(target_of(one.first)) == receipts_.of(target_of(one.first));
                })) {
                return target;
            }
        } catch (const Error& error) {
            if (error.code() != ErrorCode::locked) {
                throw;
            }
        }
        throw Error(ErrorCode::locked,
                    "another undo or restore is in progress in vhost " + event_.name.vhost,
                    "Nothing was restored. Wait until it has finished, and run the command again.");
    }

    // The queues that this run or an earlier one has restored, by their names in the broker.
    std::vector<ExpectedQueue> expected_queues() const {
        const bool with_bindings = event_.kind != RemovalEvent::Kind::purge && !request_.scope.as;
        std::vector<ExpectedQueue> queues;
        queues.reserve(chosen_.queues.size());
        for (const auto& [queue, receipt] : result_.earlier) {
            queues.push_back({target_of(queue), with_bindings, false});
        }
        // A queue that has failed may have been withdrawn.
        if (!request_.dry_run && result_.restore.failures.empty()) {
            for (const auto& queue : result_.restore.plan.queues) {
                queues.push_back({queue.move.to, with_bindings, true});
            }
        }
        return queues;
    }

    std::map<QueueName, std::string> check_live_broker() const {
        const auto queues = expected_queues();
        if (queues.empty()) {
            return {};
        }
        const DefinitionScope scope{{event_.name.vhost}};
        const auto backup = chain_.open(definitions_);
        auto metadata = backup->files().metadata();
        const auto defined = read_definitions(metadata, backup->set().rabbitmq_version, scope);
        const auto target = environment_.connect();
        // The broker's definitions omit a queue that is not durable.
        if (undo_.undefined_type && target->look_at_queues({queues.front().name}).at(0)) {
            return {};
        }
        return find_live_defects(queues, defined, target->read_definitions(scope, {}, {}));
    }

    // Only the first gap is printed. A defect in the live broker comes first. If nothing was left
    // to restore, the doubts come next, because the user probably means a later event.
    void conclude_queue(QueueResult& result, const std::map<QueueName, std::string>& defects) {
        auto& gaps = result.gaps;
        gaps.insert(result_.earlier.empty() ? gaps.end() : gaps.begin(), chosen_.doubts.begin(),
                    chosen_.doubts.end());
        auto hint =
            request_.dry_run
                ? "Nothing was changed."
                : plural(result_.restore.messages, "message was", "messages were") + " restored.";
        if (const auto defect = defects.find(target_of(result.queue)); defect != defects.end()) {
            gaps.insert(gaps.begin(), {result.to, result.to, defect->second});
            hint +=
                " --again declares what is missing, and restores the messages that the queue "
                "lacks, even if consumers have taken them.";
        } else if (!gaps.empty() && gaps.front().from != gaps.front().to) {
            const auto removal =
                std::ranges::find(chosen_.queues, result.queue, &RemovalEvent::name);
            const bool has_undo_log = !chain_.open(chain_.ids().size() - 1)->undo_logs().empty();
            if (!has_undo_log || removal->type == QueueType::stream) {
                hint += ' ' + exact_undo_hint(removal->type);
            }
        }
        if (!gaps.empty()) {
            result_.restore.failures.push_back(incomplete_result(result, hint));
        }
    }

    void conclude() {
        auto& restore = result_.restore;
        const auto defects = check_live_broker();
        for (auto& result : restore.queues) {
            conclude_queue(result, defects);
        }
        for (const auto& finding : restore.plan.difference.findings) {
            const bool is_held =
                request_.scope.definitions.hold_links && finding.kind == "parameter";
            if (finding.state == DefinitionFinding::State::withheld && !is_of_queue() && !is_held) {
                restore.failures.emplace_back(
                    ErrorCode::failed,
                    finding.kind + ' ' + finding.name + " is not restored: " + finding.detail,
                    "Declare it yourself if you need it.");
            }
        }
    }

    BackupChain& chain_;
    const ChosenEvent& chosen_;
    const RemovalEvent& event_ = chosen_.event;
    const Receipts& receipts_;
    const UndoOptions& options_;
    const RestoreEnvironment& environment_;
    RestoreRequest request_ = options_.request;
    RequestedUndo& undo_;
    std::optional<Journal> journal_ = try_inspect_journal(
        locate_journal(request_, environment_.repositories.front(), {}, options_.cluster).path);
    std::size_t definitions_ = event_.before;
    std::size_t oldest_ = event_.before;
    std::vector<QueueResult> skipped_;
    UndoResult result_;
};

}  // namespace

UndoResult undo_event(const std::shared_ptr<BackupChain>& chain, const ChosenEvent& chosen,
                      const Receipts& receipts, const UndoOptions& options,
                      const RestoreEnvironment& environment, RestoreListener& listener) {
    return UndoJob(chain, chosen, receipts, options, environment).run(listener);
}

}  // namespace hot_backup
