#include "sidecar/undo/plan/undo_plan.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "sidecar/undo/plan/joined_messages.hpp"
#include "sidecar/undo/plan/merged_definitions.hpp"
#include "sidecar/undo/plan/receipt_rules.hpp"

#include <algorithm>
#include <ranges>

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

class UndoPlanner {
public:
    UndoPlanner(const UndoInput& input, RestoreListener& listener)
        : input_(input), listener_(listener) {}

    UndoPlan run() {
        plan_.not_undone = input_.selection.not_undone;
        plan_.request.non_empty = NonEmptyPolicy::append;  // it decides for each queue
        plan_.request.starts_links = true;
        undo_.skips_full_queues = !input_.selection.is_single && !scope_.as;
        scope_.definitions.accepts_live_type = true;
        scope_.definitions.allow_eviction = plan_.request.allow_eviction;
        scope_.definitions.reversals = input_.selection.reversals;
        for (const auto& chosen : input_.selection.removals) {
            add_event(chosen);
        }
        for (auto& [name, queue] : plan_.queues) {
            try_add_queue(name, queue);
        }
        choose_origin();
        read_sources();
        read_.insert(plan_.origin);
        for (const auto index : read_) {
            undo_.backups.push_back(chain_.ids()[index]);
        }
        return std::move(plan_);
    }

private:
    void add_event(const ChosenEvent& chosen) {
        const auto& event = chosen.event;
        const bool is_of_vhost = event.object == RemovalEvent::Object::vhost;
        auto& wishes = scope_.definitions;
        if (event.object == RemovalEvent::Object::exchange) {
            wishes.exchanges.insert(event.name);
            sources_.try_emplace(exchange_key(event.name), event.before);
        } else if (is_of_vhost) {
            wishes.everything = wishes.permissions = wishes.parameters = true;
            wishes.whole_vhosts.insert(event.name.vhost);
            sources_.try_emplace({Category::vhosts, {}, event.name.vhost}, event.before);
        }
        for (const auto& part : chosen.queues) {
            auto& queue = plan_.queues[part.name];
            if (!std::ranges::contains(queue.events, part.id(), &RemovalEvent::id)) {
                queue.events.push_back(part);
            }
            if (queue.doubts.empty()) {
                queue.doubts = chosen.doubts;
            }
            if (is_of_vhost && !queue.vhost_backup) {
                queue.vhost_backup = event.before;
            }
        }
    }

    void try_add_queue(const QueueName& name, UndoneQueue& queue) try {
        std::ranges::stable_sort(queue.events, {}, [](const RemovalEvent& event) {
            return std::pair(event.to, event.position);
        });
        keep_one_stream_event(queue.events);
        add_queue(name, queue);
    } catch (const Error& error) {
        if (input_.selection.is_single || !is_about_backup(error)) {
            throw;
        }
        sources_.erase(queue_key(name));
        plan_.not_undone.push_back(
            {describe(name) + " cannot be read: " + error.what(), queue.events.back().id()});
    }

    // A stream is restored in chunks with their offsets, so it cannot be joined with anything.
    void keep_one_stream_event(std::vector<RemovalEvent>& events) {
        const auto is_of_stream = [](const auto& event) { return event.type == QueueType::stream; };
        if (std::ranges::none_of(events, is_of_stream)) {
            return;
        }
        for (; events.size() > 1; events.erase(events.begin())) {
            if (const auto& event = events.front(); !input_.past.is_undone({event})) {
                plan_.not_undone.push_back(
                    {describe(event) + ", because a stream gets only its last event",
                     event.id(),
                     {{UndoStep::Kind::undo, event_arguments(event)}}});
            }
        }
    }

    void add_queue(const QueueName& name, UndoneQueue& queue) {
        const auto source = find_source(name, queue);
        const auto is_empty = [](const RemovalEvent& event) { return event.messages == 0U; };
        if (!source && queue.vhost_backup && std::ranges::all_of(queue.events, is_empty)) {
            return;
        }
        const auto backup = source ? *source : backup_with_vhost(queue);
        sources_[queue_key(name)] = backup;
        queue.is_defined = source.has_value();
        auto request = collect_messages(name, queue);
        if (!request) {
            return;
        }
        auto& result = request->messages.result;
        define_as_deleted(queue, request->messages, backup);
        if (queue.is_defined) {
            scope_.queues.push_back(name);
        } else if (queue.vhost_backup) {
            result.gaps.insert(result.gaps.begin(),
                               {result.from, result.to,
                                "no backup has a durable definition for it. Declare it, and undo "
                                "its deletion separately"});
            plan_.skipped.push_back(std::move(result));
            return;
        } else {
            request->undefined_type = queue.events.back().type.supported();
        }
        // A queue that is not durable has no files to compare with.
        if (input_.options.again && queue.is_defined) {
            request->only_missing = true;
        }
        request->resumes = request->resumes && !request->only_missing;
        if (queue.events.back().type == QueueType::stream) {
            request->stream_backup = chain_.open(backup);
        }
        if (request->messages.has_unknown_order) {
            listener_.warning("the first messages of " + describe(name) +
                              " may be in another order than before, because RabbitMQ had "
                              "returned them in the order of a hash");
        }
        undo_.queues[name] = std::move(*request);
    }

    std::optional<std::size_t> find_source(const QueueName& name, const UndoneQueue& queue) const {
        if (queue.vhost_backup && chain_.open(*queue.vhost_backup)->files().is_durable(name)) {
            return queue.vhost_backup;
        }
        return find_defining_backup(chain_, queue.events, input_.past.receipts.of(name));
    }

    // The vhost of a queue that no backup defines may be as new as the queue.
    std::size_t backup_with_vhost(const UndoneQueue& queue) const {
        if (queue.vhost_backup) {
            return *queue.vhost_backup;
        }
        const auto& event = queue.events.back();
        const auto later = vhosts_and_exchanges(*chain_.open(event.after));
        return later.contains({event.name.vhost, ""}) ? event.after : event.before;
    }

    // Nothing if all its events are undone. One that is undone still contributes its gaps.
    std::optional<RequestedUndo::Queue> collect_messages(const QueueName& name,
                                                         const UndoneQueue& queue) {
        const auto receipts = input_.past.receipts.of(input_.target_of(name));
        RequestedUndo::Queue request;
        std::vector<RemovalEvent> open_events;
        std::vector<RemovedMessages> open_parts;
        std::vector<RemovedMessages> undone_parts;
        Receipt earlier{.messages = 0};
        for (const auto& event : queue.events) {
            auto part = event.locate();
            if (const auto done =
                    input_.options.again ? std::nullopt : find_undo(receipts, event)) {
                part.result.gaps = gaps_of_earlier_undo(*done, event, part.result);
                undone_parts.push_back(std::move(part));
                earlier.time = std::max(earlier.time, done->time);
                *earlier.messages += done->messages.value_or(0);
                continue;
            }
            const auto may_share = [&](const RemovalEvent& other) {
                return may_repeat_messages(other, event, input_.past.receipts.of(name));
            };
            if (std::ranges::any_of(open_events, may_share)) {
                part = without_repeats(std::move(part), join_messages(open_parts));
            }
            for (auto n = std::min(part.oldest_backup, event.before); n <= event.after; ++n) {
                read_.insert(n);
            }
            request.parts.push_back({{event.id(), event.from, event.to, event.discard.has_value()},
                                     part.count,
                                     part.result.gaps.empty()});
            open_parts.push_back(std::move(part));
            open_events.push_back(event);
        }
        if (open_events.empty()) {
            plan_.earlier[name] = earlier;
            plan_.skipped.push_back(join_messages(undone_parts).result);
            return std::nullopt;
        }
        request.messages = join_messages(open_parts);
        for (const auto& part : undone_parts) {
            request.messages.result.gaps.append_range(part.result.gaps);
        }
        consider_other_restores(request, open_events, receipts);
        return request;
    }

    void consider_other_restores(RequestedUndo::Queue& request,
                                 const std::vector<RemovalEvent>& events,
                                 const std::vector<Receipt>& receipts) const {
        request.resumes = can_resume(input_.target_of(events.front().name), request, receipts);
        const bool ignores_attempts = input_.options.again || request.resumes;
        request.restored_before = restored_since_any(
            events, receipts, ignores_attempts ? OwnAttempts::ignore : OwnAttempts::count);
        request.follows_restore =
            !ignores_attempts && request.restored_before.value_or(0) > 0 &&
            request.restored_before == restored_since(events.back(), receipts, OwnAttempts::count);
        request.only_missing = std::ranges::any_of(events, [&](const RemovalEvent& event) {
            return may_be_in_queue(event, request.restored_before);
        });
    }

    // A journal resumes by position, unless its attempt had other events or compared with the live
    // queue, another undo has been interrupted since, or the queue has lost some of its messages.
    bool can_resume(const QueueName& queue, const RequestedUndo::Queue& request,
                    const std::vector<Receipt>& receipts) const {
        if (!journal_ || journal_->used_missing()) {
            return false;
        }
        const auto& context = journal_->context();
        const bool has_other_events =
            context && context->undo &&
            !std::ranges::contains(context->undo->deliveries, request.delivery_key());
        const bool is_overtaken = std::ranges::any_of(receipts, [&](const Receipt& receipt) {
            constexpr std::chrono::seconds file_time_precision{1};
            return !receipt.messages && receipt.time > journal_->modified() + file_time_precision;
        });
        const auto progress = journal_->find(queue);
        const bool is_forgotten = begun_.contains(queue) && progress.sent == 0 && !progress.done;
        return !has_other_events && !is_overtaken && !is_forgotten;
    }

    // The queue may have been declared again since the backup. The undo log has its last type and
    // arguments, but not its bindings.
    void define_as_deleted(UndoneQueue& queue, RemovedMessages& messages, std::size_t backup) {
        const auto last_first = queue.events | std::views::reverse;
        const auto deletion =
            std::ranges::find(last_first, RemovalEvent::Kind::deletion, &RemovalEvent::kind);
        if (deletion == last_first.end()) {
            return;
        }
        const auto opened = chain_.open(backup);
        const auto& definitions = opened->files().definitions();
        const auto stored = definitions.find(deletion->name);
        if (const auto& record = deletion->declaration; !record.empty()) {
            logged_queues_[backup] += chunk_header(record) + record;
            queue.is_defined = true;
            if (stored == definitions.end()) {
                name_unknown_bindings(messages);
            }
        } else if (stored != definitions.end() && stored->second.type != deletion->type &&
                   !chain_.open(chain_.ids().size() - 1)->files().has_queue(deletion->name)) {
            messages.result.gaps.push_back({deletion->to, deletion->to,
                                            "it was deleted as a " + deletion->type.name() +
                                                " queue, but only an older definition is known"});
        }
    }

    void name_unknown_bindings(RemovedMessages& messages) {
        auto& result = messages.result;
        if (scope_.as) {
            return;
        }
        if (const auto route = find_lost_route(messages)) {
            result.gaps.push_back(
                {result.to, result.to,
                 "no backup has its bindings. Bind it again: it had messages from " + *route});
        } else {
            listener_.warning(describe(result.queue) +
                              " is in no backup, so it is declared without bindings. Its messages "
                              "all came from the default exchange");
        }
    }

    // The job takes the state of plugins from one backup: that of a vhost, or else the oldest.
    void choose_origin() {
        plan_.origin = chain_.ids().size() - 1;
        for (const auto& [key, backup] : sources_) {
            plan_.origin = std::min(plan_.origin, backup);
        }
        for (const auto& event : input_.selection.definitions) {
            plan_.origin = std::min(plan_.origin, event.before);
        }
        for (const auto& vhost : scope_.definitions.whole_vhosts) {
            const auto backup = sources_.at({Category::vhosts, {}, vhost});
            if (undo_.stateful_vhosts.empty() || backup == plan_.origin) {
                plan_.origin = backup;
                undo_.stateful_vhosts.insert(vhost);
            } else if (may_have_plugin_messages(backup)) {
                plan_.not_undone.push_back(
                    {"any delayed and retained messages of vhost " + vhost +
                         ", because they are in another backup",
                     "",
                     {{UndoStep::Kind::undo, " --vhost=" + shell_word(vhost)}}});
            }
        }
    }

    bool may_have_plugin_messages(std::size_t backup) const {
        const auto opened = chain_.open(backup);
        return std::ranges::any_of(opened->set().with_metadata().summary.plugins,
                                   [](const PluginVersion& plugin) {
                                       return plugin.name == "rabbitmq_mqtt" ||
                                              plugin.name == "rabbitmq_delayed_message_exchange";
                                   });
    }

    void read_sources() {
        std::map<std::size_t, std::set<std::string>> vhosts;
        for (const auto& [key, backup] : sources_) {
            vhosts[backup].insert(key.category == Category::vhosts ? key.name : key.vhost);
        }
        std::map<std::size_t, DefinitionSet> backups;
        for (const auto& [backup, names] : vhosts) {
            auto stored = definitions_in(*chain_.open(backup), names, logged_queues_[backup]);
            backups[backup] = std::move(stored.definitions);
            scope_.merged_skipped.merge(stored.skipped);
            read_.insert(backup);
        }
        scope_.merged_definitions =
            std::make_shared<const DefinitionSet>(merge_definitions(backups, sources_));
    }

    const UndoInput& input_;
    RestoreListener& listener_;
    BackupChain& chain_ = input_.past.chain;
    UndoPlan plan_{input_.options.request};
    TransferRequest& scope_ = plan_.request.scope;
    RequestedUndo& undo_ = plan_.request.undo.value();
    std::optional<Journal> journal_ =
        find_undo_journal(input_.options, input_.environment.repositories.front());
    std::map<QueueName, std::uint64_t> begun_ =
        journal_ ? journal_->progress() : std::map<QueueName, std::uint64_t>();
    DefiningBackups sources_;
    std::map<std::size_t, std::string> logged_queues_;  // metadata chunks, by backup
    std::set<std::size_t> read_;                        // the backups that the job must pin
};

}  // namespace

UndoPlan plan_undo(const UndoInput& input, RestoreListener& listener) {
    return UndoPlanner(input, listener).run();
}

}  // namespace hot_backup
