#include "sidecar/transfer/undo/undo.hpp"

#include "sidecar/transfer/restore/restore_account.hpp"
#include "sidecar/transfer/target/live_messages.hpp"
#include "sidecar/transfer/undo/receipt_rules.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class UndoJob {
public:
    UndoJob(const std::shared_ptr<BackupChain>& chain, const ChosenEvent& chosen,
            const Receipts& receipts, const UndoOptions& options, RestoreEnvironment& environment)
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
            add_queue(removal);
        }
        auto& restore = result_.restore;
        restore.origin = read_origin(environment_.repositories.front(), chain_.ids()[definitions_]);
        if (!is_of_queue() || !undo_.queues.empty()) {
            for (auto index = oldest_; index <= event_.after; ++index) {
                undo_.backups.push_back(chain_.ids()[index]);
            }
            if (definitions_ > event_.after) {
                undo_.backups.push_back(restore.origin.id);
            }
            environment_.choose_backup = [origin = restore.origin] { return origin; };
            environment_.connect = [this, connect = environment_.connect] {
                return claim(connect());
            };
            restore = restore_queues(request_, environment_, listener);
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
        if (event_.object == RemovalEvent::Object::exchange) {
            wishes.exchanges = {event_.name};
        } else if (event_.object == RemovalEvent::Object::vhost) {
            wishes.everything = wishes.permissions = wishes.parameters = true;
            wishes.whole_vhosts = {event_.name.vhost};
        } else {
            choose_queue_definition();
        }
    }

    // A purge changes no definition, so it must not bring back a binding that was removed since.
    void choose_queue_definition() {
        const auto& queue = event_.name;
        const auto newest = chain_.ids().size() - 1;
        const auto type_in = [&](std::size_t index) {
            const auto backup = chain_.open(index);
            return backup->files().is_durable(queue)
                       ? std::optional(backup->files().definitions().at(queue).type)
                       : std::nullopt;
        };
        const auto present = type_in(newest);
        std::vector order{event_.before, event_.after, newest};
        if (event_.kind == RemovalEvent::Kind::purge ||
            (present && present != type_in(event_.before))) {
            std::ranges::reverse(order);
        }
        const auto found = std::ranges::find_if(order, [&](std::size_t index) {
            const auto type = type_in(index);
            return event_.type == QueueType::stream ? index == event_.before
                                                    : type && *type != QueueType::stream;
        });
        if (found != order.end()) {
            definitions_ = *found;
        } else {
            undo_.undefined_type = event_.type.supported();
        }
    }

    void add_queue(const RemovalEvent& removal) {
        const auto& queue = removal.name;
        const bool is_defined =
            undo_.undefined_type || chain_.open(definitions_)->files().is_durable(queue);
        if (!is_defined && removal.messages == 0U) {
            return;
        }
        auto messages = removal.locate();
        auto& result = messages.result;
        const auto receipts = receipts_.of(target_of(queue));
        if (const auto done = options_.again ? std::nullopt : find_undo(receipts, removal)) {
            result.gaps = gaps_of_earlier_undo(*done, removal, result);
            result_.earlier[queue] = *done;
            skipped_.push_back(std::move(result));
        } else if (!is_defined) {
            result.gaps.insert(result.gaps.begin(),
                               {result.from, result.to,
                                "no backup has a durable definition for it. Declare it, and undo "
                                "its deletion separately"});
            skipped_.push_back(std::move(result));
        } else {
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

    void conclude() {
        auto& restore = result_.restore;
        const auto total =
            request_.dry_run
                ? "Nothing was changed."
                : plural(restore.messages, "message was", "messages were") + " restored.";
        for (auto& result : restore.queues) {
            const auto removal =
                std::ranges::find(chosen_.queues, result.queue, &RemovalEvent::name);
            result.gaps.insert(result_.earlier.empty() ? result.gaps.end() : result.gaps.begin(),
                               chosen_.doubts.begin(), chosen_.doubts.end());
            if (!result.gaps.empty()) {
                const auto& gap = result.gaps.front();
                restore.failures.push_back(incomplete_result(
                    result,
                    total + (gap.from == gap.to ? "" : " " + exact_undo_hint(removal->type))));
            }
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
    RestoreEnvironment& environment_;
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
                      RestoreEnvironment& environment, RestoreListener& listener) {
    return UndoJob(chain, chosen, receipts, options, environment).run(listener);
}

}  // namespace hot_backup
