#include "sidecar/cli/undo/undo_advice.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/nearest.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/lead_texts.hpp"
#include "sidecar/definitions/definition.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "sidecar/undo/plan/definition_search.hpp"
#include "sidecar/undo/plan/receipt_rules.hpp"
#include "sidecar/undo/plan/recent_past.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

using UndoObject = RemovalEvent::Object;

// The name without its vhost, unless it is a vhost's.
const std::string& bare_name(const QueueName& name) {
    return name.name.empty() ? name.vhost : name.name;
}

bool looks_like_event_id(const std::string& text) {
    return text.size() == RemovalEvent().id().size() &&
           text.find_first_not_of("0123456789abcdef") == std::string::npos;
}

// Such as " --message 1-40,43". Empty if there are too many ranges for a command line.
std::string message_numbers_option(const std::vector<std::uint64_t>& positions) {
    constexpr std::size_t most_ranges = 20;
    std::vector<std::string> ranges;
    for (std::size_t first = 0; first < positions.size() && ranges.size() <= most_ranges;) {
        auto last = first;
        while (last + 1 < positions.size() && positions[last + 1] == positions[last] + 1) {
            ++last;
        }
        ranges.push_back(std::to_string(positions[first] + 1) +
                         (last > first ? '-' + std::to_string(positions[last] + 1) : ""));
        first = last + 1;
    }
    return ranges.size() <= most_ranges ? " --message " + joined(ranges, ",") : "";
}

bool concerns_name(const DefinitionEvent& event, const std::string& name) {
    if (event.key.category == Category::bindings && event.old_value) {
        const auto& binding = event.old_value->declaration;
        return binding_source(binding).name == name || binding_destination(binding).name == name;
    }
    return event.name() == name || event.user() == name;
}

struct UndoCandidate {
    UndoObject object = UndoObject::queue;
    QueueName name;

    std::string text() const {
        return object == UndoObject::vhost
                   ? "vhost " + name.vhost
                   : name_of(object) + ' ' + name.name + " in vhost " + name.vhost;
    }
    std::string arguments() const {
        if (object == UndoObject::queue) {
            return undo_queue_argument(name);
        }
        const auto value = object == UndoObject::vhost ? name.vhost : queue_argument(name);
        return "--" + name_of(object) + (value.starts_with('-') ? '=' : ' ') + shell_word(value);
    }
};

class UndoAdviser {
public:
    explicit UndoAdviser(const UndoAdviceContext& context)
        : context_(context), chain_(context.chain), past_(context.chain, context.since) {}

    std::vector<Advice> on_subject(const UndoSubject& subject) {
        const auto& typed = bare_name(subject.names.front());
        if (suggest_event(subject.event.empty() ? typed : subject.event)) {
            return std::move(advice_);
        }
        const auto known = known_objects();
        const auto named = std::ranges::find_if(known, [&](const UndoCandidate& one) {
            return one.object == subject.object && std::ranges::count(subject.names, one.name) > 0;
        });
        if (named == known.end()) {
            suggest_spelling(known, subject);
        } else {
            if (subject.object == UndoObject::queue) {
                explain_messages(named->name);
            }
            suggest_other_vhosts(known, *named);
        }
        suggest_definition_events([&](const auto& event) { return concerns_name(event, typed); });
        suggest_former_host();
        return std::move(advice_);
    }

    std::vector<Advice> on_empty_list() {
        suggest_former_host();
        return std::move(advice_);
    }

    // Consumers take messages all day, so after a new undo only a fall of the depth is a lead.
    std::vector<Advice> on_later_loss(const RemovalEvent& chosen) {
        const auto withdrawals =
            RecentPast(chain_, std::max(context_.since, chosen.to)).withdrawals(chosen.name);
        suggest_withdrawals(withdrawals);
        const auto next_backup = chain_.open(chosen.after)->set().instant;
        const auto shrunken =
            RecentPast(chain_, std::max(context_.since, next_backup)).last_shrunken({chosen.name});
        const bool was_undone = find_undo(context_.receipts.of(chosen.name), chosen).has_value();
        if (shrunken && (was_undone || shrunken->has_fallen())) {
            suggest_restore(*shrunken, withdrawals);
        }
        return std::move(advice_);
    }

private:
    static constexpr std::size_t most_suggestions = 3;

    void add(const std::string& text, const std::string& purpose, const std::string& arguments) {
        advice_.push_back({text + ' ' + purpose + ':',
                           "rabbitmq-hot-backup " + arguments + context_.repository_options});
    }

    // Only a queue has a copy. Whoever asks for one expects no other change, and gets a dry run.
    std::string cautious_options(bool is_of_queue) const {
        const bool drops_copy = !is_of_queue && !context_.copy_options.empty();
        return (is_of_queue ? context_.copy_options : "") +
               (context_.is_dry_run || drops_copy ? " --dry-run" : "");
    }

    std::string undo_options(bool is_of_queue) const {
        return other_node_options(context_.node) + cautious_options(is_of_queue) +
               context_.undo_limits;
    }

    std::string undo_of(const UndoCandidate& subject) const {
        return "undo " + subject.arguments() + undo_options(subject.object == UndoObject::queue);
    }

    std::string restore_of(const std::string& backup) const {
        return "restore " + backup + into_options(context_.node);
    }

    void suggest(const UndoCandidate& candidate) {
        if (++suggestions_ <= most_suggestions) {
            add("Did you mean " + candidate.text() + '?', "Then run", undo_of(candidate));
        }
    }

    std::vector<UndoCandidate> known_objects() const {
        std::vector<UndoCandidate> known;
        for (const auto& name : past_.queues()) {
            known.push_back({UndoObject::queue, name});
        }
        for (const auto& name : past_.exchanges()) {
            known.push_back({name.name.empty() ? UndoObject::vhost : UndoObject::exchange, name});
        }
        return known;
    }

    // Returns whether the list has an event with this ID.
    bool suggest_event(const std::string& id) {
        if (!looks_like_event_id(id)) {
            return false;
        }
        const auto deadline = std::chrono::steady_clock::now() + event_listing_time;
        const auto list = list_removals(chain_, context_.since, deadline, [](const auto&) {});
        const auto event = std::ranges::find(list.removals, id, &RemovalEvent::id);
        if (event == list.removals.end()) {
            suggest_definition_events([&](const DefinitionEvent& one) { return one.id() == id; });
            return !advice_.empty();
        }
        const UndoCandidate subject{event->object, event->name};
        add("Event " + id + " is " + describe(*event) + '.', "To undo it, run",
            undo_of(subject) + " --event " + id);
        return true;
    }

    void suggest_other_vhosts(const std::vector<UndoCandidate>& known, const UndoCandidate& named) {
        for (const auto& other : known) {
            const bool is_namesake =
                other.object == named.object && bare_name(other.name) == bare_name(named.name);
            if (is_namesake && other.name != named.name) {
                suggest(other);
            }
        }
    }

    // The same name in another vhost or of another kind of object, or else a similar name.
    void suggest_spelling(const std::vector<UndoCandidate>& known, const UndoSubject& subject) {
        std::vector<std::string> spellings;
        spellings.reserve(known.size());
        for (const auto& one : known) {
            spellings.push_back(bare_name(one.name));
        }
        std::set<std::string> meant;
        for (const auto& name : subject.names) {
            const auto& typed = bare_name(name);
            const bool is_known = std::ranges::count(spellings, typed) > 0;
            meant.insert(is_known ? typed : nearest(typed, spellings));
        }
        auto matches = known;
        std::erase_if(matches,
                      [&](const auto& one) { return !meant.contains(bare_name(one.name)); });
        std::ranges::stable_partition(matches, [&](const UndoCandidate& one) {
            return one.object == subject.object && one.name.vhost == subject.names.front().vhost;
        });
        for (const auto& match : matches) {
            suggest(match);
        }
        if (matches.empty()) {
            advice_.push_back(
                {"The recent backups have no " + name_of(subject.object) + " of that name."});
        }
    }

    std::string later_restore_text(const CountedQueue& lost) const {
        const auto receipts = context_.receipts.of(lost.queue);
        const bool was_restored = !receipts.empty() && receipts.back().messages > 0U &&
                                  receipts.back().time > chain_.open(lost.backup)->set().instant;
        return was_restored ? " It already got messages from a restore at " +
                                  moment_text(receipts.back().time) + '.'
                            : "";
    }

    void explain_messages(const QueueName& queue) {
        const auto withdrawals = past_.withdrawals(queue);
        suggest_withdrawals(withdrawals);
        if (const auto shrunken = past_.last_shrunken({queue})) {
            suggest_restore(*shrunken, withdrawals);
        }
        if (const auto omitted = past_.last_omitted_transient(queue)) {
            advice_.push_back(
                {"Backup " + dated_backup(chain_, omitted->backup) + " omitted " +
                     plural(omitted->messages, "transient message", "transient messages") +
                     " of this queue. To include such messages in later backups, run:",
                 "rabbitmqctl set_hot_backup transient_messages true"});
        }
    }

    void suggest_withdrawals(std::vector<Withdrawal> withdrawals) {
        std::erase_if(withdrawals, [&](const Withdrawal& one) {
            return find_undo(context_.receipts.of(one.event.name), one.event).has_value();
        });
        withdrawals.resize(std::min(withdrawals.size(), most_suggestions));
        for (const auto& [way, event] : withdrawals) {
            const auto loss = " took " + plural(event.messages.value_or(0), "message", "messages") +
                              " from " + describe(event.name) + " at " + moment_text(event.to) +
                              '.';
            add(way == Withdrawal::Way::get ? "Get messages, or an application that polls," + loss
                                            : "Move messages, or another shovel," + loss +
                                                  " The destination keeps its copies.",
                "If that was a mistake, run",
                undo_of({UndoObject::queue, event.name}) + " --event " + event.id());
        }
    }

    // Not if withdrawals explain most of the loss, because their undo repeats no other message.
    void suggest_restore(const ShrunkenQueue& shrunken,
                         const std::vector<Withdrawal>& withdrawals) {
        const auto& before = shrunken.before;
        std::uint64_t withdrawn = 0;
        for (const auto& [way, event] : withdrawals) {
            withdrawn += event.before == before.backup ? event.messages.value_or(0) : 0;
        }
        if (2 * withdrawn > shrunken.gone.size()) {
            return;
        }
        const bool has_kept_some = shrunken.gone.size() < before.messages;
        add(describe_shrunken(chain_, shrunken) +
                " Consumers may have taken them, or Get messages, Move messages or a limit." +
                later_restore_text(before) +
                " A restore also repeats those that consumers have processed, and lacks messages "
                "that arrived after that backup. If they were moved, move them back instead.",
            "To restore them, run",
            restore_of(chain_.ids()[before.backup]) + " --queue " +
                shell_word(queue_argument(before.queue)) +
                (has_kept_some ? message_numbers_option(shrunken.gone) : "") + " --missing" +
                cautious_options(true));
    }

    void suggest_definition_events(const std::function<bool(const DefinitionEvent&)>& is_meant) {
        const auto deadline = std::chrono::steady_clock::now() + lead_search_time;
        auto events =
            find_definition_events(chain_, {.since = context_.since, .deadline = deadline}).events;
        std::erase_if(events, [&](const DefinitionEvent& event) {
            return event.kind == DefinitionEvent::Kind::addition || !is_meant(event);
        });
        if (events.empty()) {
            return;
        }
        const auto live = newest_definitions(chain_);
        std::erase_if(events, [&](const DefinitionEvent& event) { return event.is_undone(live); });
        events.resize(std::min(events.size(), most_suggestions));
        for (const auto& event : events) {
            add("Event " + event.id() + " is " + describe(event) + '.', "To undo it, run",
                "undo --event " + event.id() + undo_options(false));
        }
    }

    // The command is a dry run, because the backups may be those of an unrelated broker.
    void suggest_former_host() {
        const auto origins = read_origins(context_.repository).readable;
        if (const auto* former = last_backup_of_former_host(origins, chain_.ids().back())) {
            add(describe_former_host(*former), "To see what a restore would add, run",
                restore_of(former->id) + " --everything --missing --dry-run");
        }
    }

    const UndoAdviceContext& context_;
    BackupChain& chain_;
    RecentPast past_;
    std::vector<Advice> advice_;
    std::size_t suggestions_ = 0;
};

}  // namespace

AdvisedError with_undo_advice(const UndoAdviceContext& context, const UndoSubject& subject,
                              const Error& error) {
    return {error, UndoAdviser(context).on_subject(subject)};
}

void advise_on_empty_list(const UndoAdviceContext& context, Output& output) {
    for (const auto& advice : UndoAdviser(context).on_empty_list()) {
        print_advice(advice, output);
    }
}

void advise_on_later_loss(const UndoAdviceContext& context, const RemovalEvent& chosen,
                          Output& output) try {
    for (const auto& advice : UndoAdviser(context).on_later_loss(chosen)) {
        print_advice(advice, output);
    }
} catch (const Error& error) {
    // A backup that was deleted meanwhile must not fail an undo that is done.
    if (!is_about_backup(error)) {
        throw;
    }
}

}  // namespace hot_backup
