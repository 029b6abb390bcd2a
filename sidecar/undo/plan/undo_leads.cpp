#include "sidecar/undo/plan/undo_leads.hpp"

#include "sidecar/base/nearest.hpp"
#include "sidecar/definitions/definition.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "sidecar/undo/plan/definition_search.hpp"
#include "sidecar/undo/plan/receipt_rules.hpp"

#include <algorithm>
#include <ranges>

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

bool concerns_name(const DefinitionEvent& event, const std::string& name) {
    if (event.key.category == Category::bindings && event.old_value) {
        const auto& binding = event.old_value->declaration;
        return binding_source(binding).name == name || binding_destination(binding).name == name;
    }
    return event.name() == name || event.user() == name;
}

class UndoLeadSearch {
public:
    explicit UndoLeadSearch(const UndoLeadScope& scope)
        : scope_(scope), chain_(scope.chain), past_(scope.chain, scope.since) {}

    std::vector<UndoLead> on_subject(const UndoSubject& subject) {
        const auto& typed = bare_name(subject.names.front());
        if (suggest_event(subject.event.empty() ? typed : subject.event)) {
            return std::move(leads_);
        }
        const auto known = known_objects();
        const auto named = std::ranges::find_if(known, [&](const NameLead& one) {
            return one.object == subject.object && std::ranges::contains(subject.names, one.name);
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
        suggest_former_data();
        return std::move(leads_);
    }

    std::vector<UndoLead> on_empty_list() {
        suggest_former_data();
        return std::move(leads_);
    }

    // Consumers take messages all day, so after a new undo only a fall of the depth is a lead.
    std::vector<UndoLead> on_later_loss(const RemovalEvent& chosen) {
        const auto withdrawals =
            RecentPast(chain_, std::max(scope_.since, chosen.to)).withdrawals(chosen.name);
        suggest_withdrawals(withdrawals);
        const auto next_backup = chain_.open(chosen.after)->set().instant;
        const auto shrunken =
            RecentPast(chain_, std::max(scope_.since, next_backup)).last_shrunken({chosen.name});
        const bool was_undone = find_undo(scope_.receipts.of(chosen.name), chosen).has_value();
        if (shrunken && (was_undone || shrunken->has_fallen())) {
            suggest_restore(*shrunken, withdrawals);
        }
        return std::move(leads_);
    }

private:
    static constexpr std::size_t most_suggestions = 3;

    void suggest(const NameLead& candidate) {
        if (++suggestions_ <= most_suggestions) {
            leads_.emplace_back(candidate);
        }
    }

    std::vector<NameLead> known_objects() const {
        std::vector<NameLead> known;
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
        const auto list = list_removals(chain_, scope_.since, deadline, [](const auto&) {});
        const auto event = std::ranges::find(list.removals, id, &RemovalEvent::id);
        if (event == list.removals.end()) {
            suggest_definition_events([&](const DefinitionEvent& one) { return one.id() == id; });
            return !leads_.empty();
        }
        leads_.emplace_back(EventLead{*event});
        return true;
    }

    void suggest_other_vhosts(const std::vector<NameLead>& known, const NameLead& named) {
        for (const auto& other : known) {
            const bool is_namesake =
                other.object == named.object && bare_name(other.name) == bare_name(named.name);
            if (is_namesake && other.name != named.name) {
                suggest(other);
            }
        }
    }

    // The same name in another vhost or of another kind of object, or else a similar name.
    void suggest_spelling(const std::vector<NameLead>& known, const UndoSubject& subject) {
        std::vector<std::string> spellings;
        spellings.reserve(known.size());
        for (const auto& one : known) {
            spellings.push_back(bare_name(one.name));
        }
        std::set<std::string> meant;
        for (const auto& name : subject.names) {
            const auto& typed = bare_name(name);
            const bool is_known = std::ranges::contains(spellings, typed);
            meant.insert(is_known ? typed : nearest(typed, spellings));
        }
        auto matches = known;
        std::erase_if(matches,
                      [&](const auto& one) { return !meant.contains(bare_name(one.name)); });
        std::ranges::stable_partition(matches, [&](const NameLead& one) {
            return one.object == subject.object && one.name.vhost == subject.names.front().vhost;
        });
        for (const auto& match : matches) {
            suggest(match);
        }
        if (matches.empty()) {
            leads_.emplace_back(UnknownNameLead{subject.object});
        }
    }

    std::optional<Timestamp> later_restore(const CountedQueue& lost) const {
        const auto receipts = scope_.receipts.of(lost.queue);
        const bool was_restored = !receipts.empty() && receipts.back().messages > 0U &&
                                  receipts.back().time > chain_.open(lost.backup)->set().instant;
        return was_restored ? std::optional(receipts.back().time) : std::nullopt;
    }

    void explain_messages(const QueueName& queue) {
        const auto withdrawals = past_.withdrawals(queue);
        suggest_withdrawals(withdrawals);
        if (const auto shrunken = past_.last_shrunken({queue})) {
            suggest_restore(*shrunken, withdrawals);
        }
        if (const auto omitted = past_.last_omitted_transient(queue)) {
            leads_.emplace_back(
                TransientLead{DatedBackup::of(chain_, omitted->backup), omitted->messages});
        }
    }

    void suggest_withdrawals(std::vector<Withdrawal> withdrawals) {
        std::erase_if(withdrawals, [&](const Withdrawal& one) {
            return find_undo(scope_.receipts.of(one.event.name), one.event).has_value();
        });
        withdrawals.resize(std::min(withdrawals.size(), most_suggestions));
        leads_.append_range(std::views::as_rvalue(withdrawals));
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
        const MessagesLead loss{DatedBackup::of(chain_, before.backup), shrunken};
        const auto newest = chain_.open(chain_.ids().size() - 1)->set().instant;
        leads_.emplace_back(
            UnexplainedLossLead{loss, later_restore(before), log_after(before), newest});
    }

    UnexplainedLossLead::Log log_after(const CountedQueue& lost) const {
        using enum UnexplainedLossLead::Log;
        const auto next = chain_.open(lost.backup + 1);
        if (next->has_log(lost.queue)) {
            return message;
        }
        return next->files().has_type(lost.queue, QueueType::quorum) ? raft : none;
    }

    void suggest_definition_events(const std::function<bool(const DefinitionEvent&)>& is_meant) {
        const auto deadline = std::chrono::steady_clock::now() + lead_search_time;
        auto events =
            find_definition_events(chain_, {.since = scope_.since, .deadline = deadline}).events;
        std::erase_if(events, [&](const DefinitionEvent& event) {
            return event.kind == DefinitionEvent::Kind::addition || !is_meant(event);
        });
        if (events.empty()) {
            return;
        }
        const auto live = newest_definitions(chain_);
        std::erase_if(events, [&](const DefinitionEvent& event) { return event.is_undone(live); });
        events.resize(std::min(events.size(), most_suggestions));
        leads_.append_range(std::views::as_rvalue(events));
    }

    void suggest_former_data() {
        const auto origins = read_origins(scope_.repository).readable;
        if (const auto former = find_former_data(origins, chain_.ids().back())) {
            leads_.emplace(former->has_same_name ? leads_.begin() : leads_.end(), *former);
        }
    }

    const UndoLeadScope& scope_;
    BackupChain& chain_;
    RecentPast past_;
    std::vector<UndoLead> leads_;
    std::size_t suggestions_ = 0;
};

}  // namespace

std::vector<UndoLead> leads_without_event(const UndoLeadScope& scope, const UndoSubject& subject) {
    return UndoLeadSearch(scope).on_subject(subject);
}

std::vector<UndoLead> leads_for_empty_list(const UndoLeadScope& scope) {
    return UndoLeadSearch(scope).on_empty_list();
}

std::vector<UndoLead> leads_after_event(const UndoLeadScope& scope, const RemovalEvent& chosen) {
    return UndoLeadSearch(scope).on_later_loss(chosen);
}

}  // namespace hot_backup
