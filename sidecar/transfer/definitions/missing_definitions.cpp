#include "sidecar/transfer/definitions/missing_definitions.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/definitions/declaration.hpp"
#include "sidecar/transfer/definitions/adaptation.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>

namespace hot_backup {
namespace {

using State = DefinitionFinding::State;

// The plugin that brings an exchange type, where it is one of RabbitMQ's own or widely used.
std::string_view plugin_of(std::string_view exchange_type) {
    constexpr std::array<std::pair<std::string_view, std::string_view>, 8> plugins{
        {{"x-consistent-hash", "rabbitmq_consistent_hash_exchange"},
         {"x-delayed-message", "rabbitmq_delayed_message_exchange"},
         {"x-event", "rabbitmq_event_exchange"},
         {"x-jms-topic", "rabbitmq_jms_topic_exchange"},
         {"x-message-deduplication", "rabbitmq_message_deduplication"},
         {"x-modulus-hash", "rabbitmq_sharding"},
         {"x-random", "rabbitmq_random_exchange"},
         {"x-recent-history", "rabbitmq_recent_history_exchange"}}};
    const auto* const found = std::ranges::find(
        plugins, exchange_type, &std::pair<std::string_view, std::string_view>::first);
    return found == plugins.end() ? std::string_view() : found->second;
}

class Comparison {
public:
    Comparison(const DefinitionSet& backup, const DefinitionSet& target,
               const DefinitionRules& rules, const DefinitionWishes& wishes)
        : backup_(backup), target_(target), rules_(rules), wishes_(wishes) {
        for (const auto& binding : backup.bindings) {
            bindings_to_[destination_of(binding.text)].push_back(&binding);
        }
        for (const auto& binding : target.bindings) {
            known_bindings_.insert(to_line(binding.text));
        }
    }

    DefinitionDifference compare(const std::vector<QueueMove>& queues) {
        check_types(queues);
        for (const auto& move : queues) {
            vhost(move.to.vhost);
            queue(move);
            collect(move);
        }
        if (wishes_.everything) {
            collect_everything();
        }
        if (wishes_.permissions) {
            collect_restricted_exchanges();
        }
        follow_exchanges();
        policies();
        exchanges();
        bindings();
        limits();
        if (wishes_.users) {
            others("user");
        }
        if (wishes_.permissions) {
            others("permission");
            others("topic permission");
        }
        if (wishes_.parameters) {
            others("parameter");
            others("global parameter");
        }
        sort_missing();
        return std::move(result_);
    }

private:
    // The name of an exchange or a policy, with its vhost.
    using Name = QueueName;
    // "queue" or "exchange", and its name.
    using Destination = std::pair<std::string, Name>;

    static Destination destination_of(const Json& binding) {
        return {text_of(binding, "destination_type"),
                {text_of(binding, "vhost"), text_of(binding, "destination")}};
    }

    void check_types(const std::vector<QueueMove>& queues) const {
        std::string wrong;
        for (const auto& move : queues) {
            const auto found = target_.queues.find(move.to);
            if (found == target_.queues.end()) {
                continue;
            }
            const auto& ours = backup_.queues.at(move.from);
            const auto& theirs = found->second.type;
            if (ours.type != theirs && !(theirs == "quorum" && may_be_quorum(ours, wishes_))) {
                wrong += (wrong.empty() ? "" : "; ") + describe(move.to) + " is a " + theirs +
                         " queue, but in the backup it is a " + ours.type + " queue";
            }
        }
        if (!wrong.empty()) {
            throw Error(ErrorCode::usage, wrong,
                        "Nothing was changed. Leave these queues out, or restore one under another "
                        "name.");
        }
    }

    // What applies to a queue comes before it, what is bound to it after it.
    void sort_missing() {
        constexpr std::array<std::string_view, 11> order{
            "user",  "vhost",   "permission", "policy",    "exchange",        "topic permission",
            "queue", "binding", "limits",     "parameter", "global parameter"};
        std::ranges::stable_sort(result_.missing, {}, [&](const MissingDefinition& missing) {
            return std::ranges::find(order, result_.findings[missing.finding].kind) - order.begin();
        });
    }

    void find(State state, const std::string& kind, const std::string& vhost,
              const std::string& name, const std::string& detail = {}) {
        result_.findings.push_back({state, kind, vhost, name, detail});
    }

    void find_existing(const std::string& kind, const Name& name, const Json& ours,
                       const Definition& theirs) {
        const auto what =
            theirs.verdict ? theirs.verdict->detail : resource_difference(ours, theirs.text);
        const bool same = theirs.verdict ? theirs.verdict->same : what.empty();
        find(same ? State::same : State::differs, kind, name.vhost, name.name, what);
    }

    void declare(const std::string& kind, const std::string& vhost, const std::string& name,
                 erlang::Term declaration, const std::string& detail = {}) {
        result_.missing.push_back({result_.findings.size(), std::move(declaration)});
        find(State::missing, kind, vhost, name, detail);
    }

    void vhost(const std::string& name) {
        if (!vhosts_.insert(name).second) {
            return;
        }
        if (target_.vhosts.contains(name)) {
            find(State::same, "vhost", name, name);
        } else if (const auto ours = backup_.vhosts.find(name); ours != backup_.vhosts.end()) {
            declare("vhost", name, name, ours->second.declaration);
        }
    }

    // They might keep what comes back from being declared.
    void limits() {
        for (const auto& vhost : vhosts_) {
            const auto found = backup_.limits.find(vhost);
            if (found != backup_.limits.end() && !target_.vhosts.contains(vhost)) {
                declare("limits", vhost, vhost, found->second.declaration);
            }
        }
    }

    void queue(const QueueMove& move) {
        const auto& ours = backup_.queues.at(move.from);
        Definition adapted{ours.text, ours.declaration};
        const auto refused = drop_settings(adapted, [&](const std::string& key) {
            return rules_.refused_arguments.contains(key);
        });
        const auto found = target_.queues.find(move.to);
        if (found != target_.queues.end()) {
            find_existing("queue", move.to, adapted.text, found->second);
            return;
        }
        rename_queue(adapted.declaration, move.to.name);
        auto detail = without(refused, "refuses");
        if (wishes_.quorum && ours.type == "classic") {
            const auto lost = convert_to_quorum(adapted, rules_);
            detail +=
                std::string(detail.empty() ? "" : "; ") + "as a quorum queue" +
                (lost.empty() ? "" : ", without " + lost + ", which quorum queues do not support");
        }
        declare("queue", move.to.vhost, move.to.name, std::move(adapted.declaration), detail);
    }

    // Empty when there are none.
    std::string without(const std::string& names, const std::string& why) const {
        return names.empty() ? "" : "without " + names + ", which " + rules_.rabbitmq + " " + why;
    }

    // What belongs to a queue.
    void collect(const QueueMove& move) {
        const auto& queue = backup_.queues.at(move.from);
        const auto& vhost = move.from.vhost;
        for (const auto* policy : queue.policies) {
            policies_.insert({vhost, text_of(policy->text, "name")});
            add_exchange(vhost,
                         text_of(part_of(policy->text, "definition"), "dead-letter-exchange"));
        }
        add_exchange(vhost, text_of(part_of(queue.text, "arguments"), "x-dead-letter-exchange"));
        if (move.from == move.to) {
            collect_bindings({"queue", move.from});
        }
    }

    void collect_everything() {
        for (const auto& [name, definition] : backup_.vhosts) {
            vhost(name);
        }
        for (const auto& [name, policy] : backup_.policies) {
            policies_.insert(name);
        }
        for (const auto& [name, exchange] : backup_.exchanges) {
            if (add_exchange(name.vhost, name.name)) {
                collect_bindings({"exchange", name});
            }
        }
    }

    // From 4.3.2, RabbitMQ rejects a topic permission for an exchange that does not exist.
    void collect_restricted_exchanges() {
        const auto permissions = backup_.others.find("topic permission");
        if (permissions == backup_.others.end()) {
            return;
        }
        for (const auto& [name, permission] : permissions->second) {
            const auto exchange = text_of(permission.text, "exchange");
            if (backup_.exchanges.contains({name.vhost, exchange}) &&
                has_user(text_of(permission.text, "user"))) {
                add_exchange(name.vhost, exchange);
            }
        }
    }

    // What leads to a queue or an exchange, directly or through others.
    void collect_bindings(const Destination& destination) {
        const auto found = bindings_to_.find(destination);
        if (found == bindings_to_.end()) {
            return;
        }
        for (const auto* binding : found->second) {
            bindings_.push_back(binding);
            const Name source{destination.second.vhost, text_of(binding->text, "source")};
            if (add_exchange(source.vhost, source.name)) {
                collect_bindings({"exchange", source});
            }
        }
    }

    // Whether it was not known yet.
    bool add_exchange(const std::string& vhost, const std::string& name) {
        return !name.empty() && exchanges_.insert({vhost, name}).second;
    }

    // Alternate exchanges, and theirs.
    void follow_exchanges() {
        std::vector<Name> todo(exchanges_.begin(), exchanges_.end());
        while (!todo.empty()) {
            const auto name = todo.back();
            todo.pop_back();
            const auto found = backup_.exchanges.find(name);
            if (found == backup_.exchanges.end()) {
                continue;
            }
            const auto next =
                text_of(part_of(found->second.text, "arguments"), "alternate-exchange");
            if (add_exchange(name.vhost, next)) {
                todo.push_back({name.vhost, next});
            }
        }
    }

    void policies() {
        for (const auto& name : policies_) {
            const auto& ours = backup_.policies.at(name);
            if (rules_.only_amqp) {
                find(State::withheld, "policy", name.vhost, name.name,
                     "AMQP cannot declare policies; it defines " +
                         to_line(part_of(ours.text, "definition")));
                continue;
            }
            Definition adapted{ours.text, ours.declaration};
            const auto unknown = drop_settings(
                adapted, [&](const std::string& key) { return !rules_.policy_keys.contains(key); });
            const auto found = target_.policies.find(name);
            if (found != target_.policies.end()) {
                const bool same = found->second.text == adapted.text;
                find(same ? State::same : State::differs, "policy", name.vhost, name.name,
                     same ? "" : "it is " + to_line(found->second.text));
            } else if (!unknown.empty() && adapted.text["definition"].empty()) {
                find(State::withheld, "policy", name.vhost, name.name,
                     rules_.rabbitmq + " does not support " + unknown +
                         (has_weaker(ours) ? "; policies of lower priority may apply in its place"
                                           : ""));
            } else if (const auto other = existing_match(name.vhost, ours); !other.empty()) {
                find(State::withheld, "policy", name.vhost, name.name,
                     "it would change " + other + ", which exists");
            } else {
                declare("policy", name.vhost, name.name, std::move(adapted.declaration),
                        without(unknown, "does not support"));
            }
        }
    }

    // Only one policy applies to a queue: one that is not there any more uncovers another.
    bool has_weaker(const PolicyDefinition& policy) const {
        return std::ranges::any_of(backup_.queues, [&](const auto& queue) {
            const auto& all = queue.second.policies;
            const auto found = std::ranges::find(all, &policy);
            return found != all.end() && all.size() > 1 &&
                   (std::next(found) != all.end() || all.front()->priority == policy.priority);
        });
    }

    // What of the target a policy would apply to; empty when nothing.
    std::string existing_match(const std::string& vhost, const PolicyDefinition& policy) const {
        for (const auto& [name, queue] : target_.queues) {
            if (name.vhost == vhost && policy.applies_to_queue(name.name, queue.type)) {
                return "queue " + name.name;
            }
        }
        for (const auto& [name, exchange] : target_.exchanges) {
            if (name.vhost == vhost && policy.applies_to_exchange(name.name)) {
                return "exchange " + name.name;
            }
        }
        return {};
    }

    // Every vhost has those of amq.*.
    static bool is_own(const Name& exchange) { return exchange.name.starts_with("amq."); }

    bool exists(const Name& exchange) const {
        return is_own(exchange) || target_.exchanges.contains(exchange);
    }

    // Internal ones are in no definitions.
    bool is_unknown(const Name& exchange) const {
        return !exists(exchange) && !backup_.exchanges.contains(exchange);
    }

    // Whether the target has no exchanges of its type.
    bool is_foreign(const Name& exchange) const {
        const auto ours = backup_.exchanges.find(exchange);
        return !exists(exchange) && ours != backup_.exchanges.end() &&
               !rules_.exchange_types.contains(text_of(ours->second.text, "type"));
    }

    std::string reason_against_type(const std::string& type) const {
        const auto plugin = plugin_of(type);
        return rules_.rabbitmq + " has no exchanges of type " + type + ": enable " +
               (plugin.empty() ? "the plugin that provides them" : std::string(plugin)) +
               ", and restore again";
    }

    void exchanges() {
        for (const auto& name : exchanges_) {
            const auto ours = backup_.exchanges.find(name);
            const auto theirs = target_.exchanges.find(name);
            if (is_unknown(name)) {
                find(State::withheld, "exchange", name.vhost, name.name,
                     "the backup's definitions do not have it");
            } else if (is_foreign(name)) {
                find(State::withheld, "exchange", name.vhost, name.name,
                     reason_against_type(text_of(ours->second.text, "type")));
            } else if (ours == backup_.exchanges.end()) {
                continue;
            } else if (theirs == target_.exchanges.end()) {
                declare("exchange", name.vhost, name.name, ours->second.declaration);
            } else {
                find_existing("exchange", name, ours->second.text, theirs->second);
            }
        }
    }

    void bindings() {
        for (const auto* binding : bindings_) {
            const auto [type, destination] = destination_of(binding->text);
            const Name source{destination.vhost, text_of(binding->text, "source")};
            const auto title = binding_title(binding->text);
            const bool to_exchange = type == "exchange";
            if (known_bindings_.contains(to_line(binding->text))) {
                find(State::same, "binding", destination.vhost, title);
            } else if (is_unknown(source) || (to_exchange && is_unknown(destination))) {
                find(State::withheld, "binding", destination.vhost, title,
                     "the backup's definitions do not have its exchange");
            } else if (is_foreign(source) || (to_exchange && is_foreign(destination))) {
                find(State::withheld, "binding", destination.vhost, title,
                     "its exchange is not declared");
            } else if (to_exchange && exists(destination)) {
                // Live messages would come to whatever else is behind that exchange.
                find(State::withheld, "binding", destination.vhost, title,
                     "it would route messages to exchange " + destination.name + ", which exists");
            } else {
                const bool may_exist =
                    rules_.only_amqp && exists(source) && target_.queues.contains(destination);
                declare("binding", destination.vhost, title, binding->declaration,
                        may_exist ? "unless it exists, which AMQP cannot tell" : "");
            }
        }
    }

    void others(const std::string& kind) {
        static const std::map<QueueName, Definition> none;
        const auto all_of = [&](const DefinitionSet& set) -> const std::map<Name, Definition>& {
            const auto found = set.others.find(kind);
            return found == set.others.end() ? none : found->second;
        };
        const auto& theirs = all_of(target_);
        for (const auto& [name, ours] : all_of(backup_)) {
            const auto found = theirs.find(name);
            if (found != theirs.end()) {
                // Not how it differs: passwords are among these.
                find(found->second.text == ours.text ? State::same : State::differs, kind,
                     name.vhost, name.name);
            } else if (const auto user = text_of(ours.text, "user");
                       kind.ends_with("permission") && !has_user(user)) {
                find(State::withheld, kind, name.vhost, name.name,
                     "user " + user + " does not exist");
            } else {
                declare(kind, name.vhost, name.name, ours.declaration);
            }
        }
    }

    // The target does, or will have.
    bool has_user(const std::string& user) const {
        const auto is_in = [&](const DefinitionSet& set) {
            const auto users = set.others.find("user");
            return users != set.others.end() && users->second.contains({"", user});
        };
        return is_in(target_) || (wishes_.users && is_in(backup_));
    }

    const DefinitionSet& backup_;
    const DefinitionSet& target_;
    const DefinitionRules& rules_;
    const DefinitionWishes& wishes_;
    std::map<Destination, std::vector<const Definition*>> bindings_to_;
    std::set<std::string> known_bindings_;
    std::set<std::string> vhosts_;
    std::set<Name> policies_;
    std::set<Name> exchanges_;
    std::vector<const Definition*> bindings_;
    DefinitionDifference result_;
};

}  // namespace

bool may_be_quorum(const QueueDefinition& queue, const DefinitionWishes& wishes) {
    return queue.is_mirrored() || (wishes.quorum && queue.type == "classic");
}

DefinitionDifference compare_definitions(const DefinitionSet& backup, const DefinitionSet& target,
                                         const std::vector<QueueMove>& queues,
                                         const DefinitionRules& rules,
                                         const DefinitionWishes& wishes) {
    return Comparison(backup, target, rules, wishes).compare(queues);
}

}  // namespace hot_backup
