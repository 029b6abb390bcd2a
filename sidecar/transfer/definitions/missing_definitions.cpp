#include "sidecar/transfer/definitions/missing_definitions.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/secrets.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/definitions/declaration.hpp"
#include "sidecar/definitions/definition_comparison.hpp"
#include "sidecar/definitions/link_hosts.hpp"
#include "sidecar/transfer/definitions/adaptation.hpp"
#include "sidecar/transfer/definitions/isolated_copy.hpp"
#include "sidecar/transfer/definitions/links.hpp"
#include "sidecar/transfer/definitions/reversal_plan.hpp"
#include "sidecar/transfer/definitions/shards.hpp"
#include "sidecar/transfer/definitions/type_conflicts.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>

namespace hot_backup {
namespace {

using State = DefinitionFinding::State;

// The plugin that brings an exchange type, where it is one of RabbitMQ's own or widely used.
std::string_view exchange_type_plugin(std::string_view exchange_type) {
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

constexpr const char* held_link =
    "held back; to start it, restore this backup with --parameters --definitions-only "
    "--no-hold-links";

// A cluster keeps its own name, tags and backup settings.
bool is_cluster_setting(const DefinitionKey& key) {
    return key.category == Category::global_parameters &&
           (key.name.starts_with("cluster_") || key.name == "hot_backup");
}

class MissingDefinitionFinder {
public:
    MissingDefinitionFinder(const DefinitionSet& backup, const DefinitionSet& target,
                            const DefinitionRules& rules, const DefinitionWishes& wishes)
        : backup_(backup),
          target_(target),
          rules_(rules),
          wishes_(wishes),
          queues_(match_policies(backup)) {
        for (const auto& binding : in_category(backup, Category::bindings)) {
            bindings_to_[destination_of(binding)].emplace(binding.second.position, &binding);
        }
        for (const auto& [key, binding] : in_category(target, Category::bindings)) {
            known_bindings_.insert(to_line(binding.text));
        }
    }

    DefinitionDifference compare(const std::vector<QueueMove>& queues) {
        require_same_types(queues, queues_, target_, wishes_);
        for (const auto& move : queues) {
            vhost(move.to.vhost);
            queue(move);
            if (!is_isolated(move)) {
                collect(move);
            }
        }
        collect_whole_vhosts();
        for (const auto& name : wishes_.exchanges) {
            collect_exchange(exchange_key(name));
        }
        for (const auto& name : wishes_.sharded_exchanges) {
            collect_sharded_exchange(name);
        }
        if (wishes_.permissions) {
            collect_restricted_exchanges();
        }
        follow_exchanges();
        policies();
        exchanges();
        bindings();
        limits();
        others(Category::users, wishes_.users, "--users");
        others(Category::permissions, wishes_.permissions, "--permissions");
        others(Category::topic_permissions, wishes_.permissions, "--permissions");
        others(Category::parameters, wishes_.parameters, "--parameters");
        others(Category::global_parameters, wishes_.parameters && !is_limited(), "--parameters");
        plan_reversals(result_, target_, wishes_);
        sort_missing();
        return std::move(result_);
    }

private:
    using Key = DefinitionKey;
    using Entry = DefinitionSet::value_type;

    static Key source_of(const Entry& binding) {
        return as_exported(binding_source(binding.second.declaration));
    }
    static Key destination_of(const Entry& binding) {
        return as_exported(binding_destination(binding.second.declaration));
    }

    bool is_limited() const { return wishes_.everything && !wishes_.whole_vhosts.empty(); }

    bool is_whole(const std::string& vhost) const {
        return (wishes_.everything && !is_limited()) || wishes_.whole_vhosts.contains(vhost);
    }

    // Only in a whole vhost, because the change also concerns queues that are not selected.
    std::string convert(const std::string& vhost, const Key& key, Definition& definition) const {
        return wishes_.quorum && is_whole(vhost) ? convert_to_quorum(key, definition, rules_) : "";
    }

    // What applies to a queue comes before it, what is bound to it after it.
    void sort_missing() {
        constexpr std::array<std::string_view, 11> order{
            "user",  "vhost",   "permission", "policy",    "exchange",        "topic permission",
            "queue", "binding", "limits",     "parameter", "global parameter"};
        std::ranges::stable_sort(result_.missing, {}, [&](const MissingDefinition& missing) {
            const auto& kind = result_.findings[missing.finding].kind;
            const bool is_early = kind == "limits" && admits_all_queues(missing);
            return std::ranges::find(order, is_early ? "permission" : kind) - order.begin();
        });
    }

    // A new vhost has the broker's default limits, which may be too low for its queues. But so may
    // its own be, if they were tightened later.
    bool admits_all_queues(const MissingDefinition& limits) const {
        const auto most = part_of(limits.text, "value").value("max-queues", Json(-1));
        const auto queues = std::ranges::count_if(
            queues_, [&](const auto& queue) { return queue.first.vhost == limits.key.vhost; });
        return !most.is_number() || most < 0 || most >= queues;
    }

    void find(State state, const Key& key, const std::string& detail = {}) {
        if (!is_decided_by_reversal(key, target_, wishes_)) {
            result_.findings.push_back(finding_for(key, state, detail));
        }
    }

    // Returns false if the target does not have the definition.
    bool report_existing(const Key& key, const Definition& ours) {
        const auto found = target_.find(key);
        if (found == target_.end()) {
            return false;
        }
        const auto& theirs = found->second;
        // Users and parameters get no detail, because they may contain passwords.
        DefinitionVerdict verdict{ours.text == theirs.text, {}};
        if (theirs.verdict) {
            verdict = *theirs.verdict;
        } else if (key.category == Category::queues || key.category == Category::exchanges) {
            verdict.detail = resource_difference(ours.text, theirs.text);
            verdict.same = verdict.detail.empty();
        } else if (key.category == Category::policies && !verdict.same) {
            verdict.detail = "it is " + to_line(mask_secrets(theirs.text));
        }
        find(verdict.same ? State::same : State::differs, key, verdict.detail);
        return true;
    }

    void declare(const Key& key, Definition definition, const std::string& detail = {},
                 bool may_exist = false) {
        if (is_decided_by_reversal(key, target_, wishes_)) {
            return;
        }
        if (wishes_.messages_only) {
            find(State::withheld, key, "--messages-only declares nothing");
            return;
        }
        result_.missing.push_back({result_.findings.size(), std::move(definition.declaration), key,
                                   std::move(definition.text), may_exist});
        find(State::missing, key, detail);
    }

    void vhost(const std::string& name) {
        if (!vhosts_.insert(name).second) {
            return;
        }
        const Key key{Category::vhosts, {}, name};
        if (target_.contains(key)) {
            find(State::same, key);
        } else if (backup_.contains(key)) {
            auto adapted = backup_.at(key);
            const auto change = convert(name, key, adapted);
            declare(key, std::move(adapted), change);
        }
    }

    // Only a vhost that the restore creates gets its limits.
    void limits() {
        for (const auto& [key, ours] : in_category(backup_, Category::parameters)) {
            if (!key.is_parameter("vhost-limits") || !vhosts_.contains(key.vhost)) {
                continue;
            }
            const auto live = target_.find(key);
            const bool is_same = live != target_.end() && live->second.text == ours.text;
            if (!has_vhost(key.vhost) || (key.vhost == wishes_.seeded_vhost && !is_same)) {
                declare(key, ours);
            } else if (is_whole(key.vhost) && !rules_.only_amqp && !report_existing(key, ours)) {
                find(State::withheld, key,
                     "the vhost exists; they were " + to_line(part_of(ours.text, "value")));
            }
        }
    }

    bool has_vhost(const std::string& name) const {
        return target_.contains({Category::vhosts, {}, name});
    }

    void queue(const QueueMove& move) {
        auto adapted = backup_.at(queue_key(move.from));
        const bool is_quorum = will_be_quorum(adapted, wishes_.quorum);
        const auto refused = drop_settings(adapted, [&](const std::string& key) {
            return rules_.refuses_argument(key, is_quorum);
        });
        auto isolated = adapted;
        const auto lossy = is_isolated(move) ? drop_lossy_arguments(isolated) : "";
        const auto existing = target_.find(queue_key(move.to));
        if (existing == target_.end() ||
            resource_difference(isolated.text, existing->second.text).empty()) {
            adapted = std::move(isolated);
        }
        if (report_existing(queue_key(move.to), adapted)) {
            return;
        }
        if (wishes_.messages_only) {
            throw Error(ErrorCode::usage,
                        describe(move.to) + " does not exist, and --messages-only declares nothing",
                        "Nothing was changed. Declare the queue, skip it with --exclude-queue, or "
                        "omit --messages-only.");
        }
        rename_queue(adapted.declaration, move.to.name);
        auto detail = without(refused, "refuses");
        if (!lossy.empty()) {
            result_.isolates_copy = true;
            detail +=
                (detail.empty() ? "without " : "; without ") + lossy +
                ", so that the copy keeps its messages (--keep-dead-lettering keeps the settings)";
        }
        if (wishes_.quorum && queue_type_of(adapted) == QueueType::classic) {
            const auto change = convert_to_quorum(queue_key(move.to), adapted, rules_);
            result_.converted.push_back(move.to);
            detail += std::string(detail.empty() ? "" : "; ") + "as a quorum queue" +
                      (change.empty() ? "" : ", " + change);
        }
        if (is_isolated(move)) {
            shield(move.to, queue_type_of(adapted));
        }
        declare(queue_key(move.to), std::move(adapted), detail);
    }

    bool is_isolated(const QueueMove& move) const {
        return move.from != move.to && !wishes_.keep_dead_lettering;
    }

    // AMQP does not show policies, so the backup's are the best guess.
    void shield(const QueueName& copy, const AnyQueueType& type) {
        const auto policy = shielding_policy(rules_.only_amqp ? backup_ : target_, copy, type);
        if (policy && rules_.only_amqp) {
            throw Error(ErrorCode::usage,
                        "policy " + policy->overridden +
                            " of the backup would drop or dead-letter messages of " +
                            describe(copy) + ", and AMQP cannot override a policy",
                        "Nothing was changed. Choose a name for --as that the policy does not "
                        "match, declare the queue yourself, or add --keep-dead-lettering.");
        }
        if (policy) {
            result_.isolates_copy = true;
            declare(
                policy->key, policy->definition,
                "it overrides policy " + policy->overridden +
                    " for the copy alone, so that it keeps its messages; delete it with the copy");
        }
    }

    // Empty when there are none.
    std::string without(const std::string& names, const std::string& why) const {
        return names.empty() ? "" : "without " + names + ", which " + rules_.rabbitmq + " " + why;
    }

    // What belongs to a queue.
    void collect(const QueueMove& move) {
        const auto& queue = queues_.at(move.from);
        const auto& vhost = move.from.vhost;
        for (const auto* policy : queue.policies) {
            policies_.insert({Category::policies, vhost, text_of(policy->text, "name")});
            add_exchange(vhost,
                         text_of(part_of(policy->text, "definition"), "dead-letter-exchange"));
        }
        add_exchange(vhost, text_of(part_of(queue.text, "arguments"), "x-dead-letter-exchange"));
        if (move.from == move.to) {
            collect_bindings(queue_key(move.from));
        }
    }

    void collect_whole_vhosts() {
        for (const auto& [key, definition] : backup_) {
            if (!is_whole(key.category == Category::vhosts ? key.name : key.vhost) ||
                (key.category == Category::exchanges && is_non_durable(backup_, key))) {
                continue;
            }
            if (key.category == Category::vhosts) {
                vhost(key.name);
            } else if (key.category == Category::policies) {
                policies_.insert(key);
            } else if (key.category == Category::exchanges) {
                exchanges_.insert(key);
            } else if (key.category == Category::bindings) {
                const auto destination = as_exported(binding_destination(definition.declaration));
                if (destination.category == Category::exchanges &&
                    !is_non_durable(backup_, destination)) {
                    collect_bindings(destination);
                }
            }
        }
    }

    // Whether the restore declares this queue or exchange if it is missing.
    bool is_restored(const Key& key) const {
        if (key.category == Category::exchanges) {
            return exchanges_.contains(key) || wishes_.exchanges.contains(key.resource());
        }
        return std::ranges::contains(result_.missing, key, &MissingDefinition::key);
    }

    void collect_exchange(const Key& exchange) {
        vhost(exchange.vhost);
        exchanges_.insert(exchange);
        for (const auto& binding : in_category(backup_, Category::bindings)) {
            const auto source = source_of(binding);
            const auto destination = destination_of(binding);
            if (source != exchange && destination != exchange) {
                continue;
            }
            if (const auto& other = source == exchange ? destination : source;
                exists(other) || is_restored(other)) {
                bindings_.push_back(&binding);
            } else {
                find(State::withheld, binding.first, other.name + " no longer exists");
            }
        }
    }

    void collect_sharded_exchange(const QueueName& name) {
        vhost(name.vhost);
        exchanges_.insert(exchange_key(name));
        for (const auto& [key, policy] : in_category(backup_, Category::policies)) {
            if (key.vhost == name.vhost &&
                part_of(policy.text, "definition").contains(sharding_key) &&
                PolicyMatcher(policy).applies_to_exchange(name.name)) {
                policies_.insert(key);
            }
        }
    }

    // From 4.3.2, RabbitMQ rejects a topic permission for an exchange that does not exist.
    void collect_restricted_exchanges() {
        for (const auto& [key, permission] : in_category(backup_, Category::topic_permissions)) {
            const Key exchange{Category::exchanges, key.vhost,
                               text_of(permission.text, "exchange")};
            if (backup_.contains(exchange) && has_user(text_of(permission.text, "user"))) {
                exchanges_.insert(exchange);
            }
        }
    }

    // What leads to a queue or an exchange, directly or through others. Each binding is collected
    // once.
    void collect_bindings(const Key& destination) {
        for (const auto& [position, binding] : std::exchange(bindings_to_[destination], {})) {
            bindings_.push_back(binding);
            exchanges_.insert(source_of(*binding));
            collect_bindings(source_of(*binding));
        }
    }

    // Whether it was not known yet.
    bool add_exchange(const std::string& vhost, const std::string& name) {
        return !name.empty() && exchanges_.insert({Category::exchanges, vhost, name}).second;
    }

    // Alternate exchanges, and theirs.
    void follow_exchanges() {
        std::vector<Key> todo(exchanges_.begin(), exchanges_.end());
        while (!todo.empty()) {
            const auto name = todo.back();
            todo.pop_back();
            const auto found = backup_.find(name);
            if (found == backup_.end()) {
                continue;
            }
            const auto next =
                text_of(part_of(found->second.text, "arguments"), "alternate-exchange");
            if (add_exchange(name.vhost, next)) {
                todo.push_back({Category::exchanges, name.vhost, next});
            }
        }
    }

    void policies() {
        for (const auto& name : policies_) {
            const auto& ours = backup_.at(name);
            if (rules_.only_amqp) {
                find(State::withheld, name,
                     "AMQP cannot declare policies; it defines " +
                         to_line(mask_secrets(part_of(ours.text, "definition"))));
                continue;
            }
            auto adapted = ours;
            const auto unknown = drop_settings(
                adapted, [&](const std::string& key) { return !rules_.policy_keys.contains(key); });
            const auto live = target_.find(name);
            const auto change = live != target_.end() && live->second.text == adapted.text
                                    ? ""
                                    : convert(name.vhost, name, adapted);
            if (report_existing(name, adapted)) {
                continue;
            }
            if (!unknown.empty() && adapted.text["definition"].empty()) {
                find(State::withheld, name,
                     rules_.rabbitmq + " does not support " + unknown +
                         (has_weaker(ours) ? "; policies of lower priority may apply in its place"
                                           : ""));
            } else if (!change.empty() && adapted.text["definition"].empty()) {
                find(State::withheld, name, "nothing is left " + change);
            } else if (const auto other = existing_match(name.vhost, PolicyMatcher(ours));
                       !other.empty() && !wishes_.replaces_broker) {
                find(State::withheld, name, "it would change " + other + ", which exists");
            } else {
                declare(name, std::move(adapted),
                        without(unknown, "does not support") +
                            (unknown.empty() || change.empty() ? "" : "; ") + change);
            }
        }
    }

    // Only one policy applies to a queue: one that is not there any more uncovers another.
    bool has_weaker(const Definition& policy) const {
        return std::ranges::any_of(queues_, [&](const auto& queue) {
            const auto& all = queue.second.policies;
            const auto found = std::ranges::find(all, &policy);
            return found != all.end() && all.size() > 1 &&
                   (std::next(found) != all.end() ||
                    policy_priority(*all.front()) == policy_priority(policy));
        });
    }

    // What of the target a policy would apply to; empty when nothing.
    std::string existing_match(const std::string& vhost, const PolicyMatcher& policy) const {
        for (const auto& [name, queue] : in_category(target_, Category::queues)) {
            if (name.vhost == vhost && policy.applies_to_queue(name.name, queue_type_of(queue))) {
                return "queue " + name.name;
            }
        }
        for (const auto& [name, exchange] : in_category(target_, Category::exchanges)) {
            if (name.vhost == vhost && !is_non_durable(target_, name) &&
                policy.applies_to_exchange(name.name)) {
                return "exchange " + name.name;
            }
        }
        return {};
    }

    bool exists(const Key& exchange) const {
        return exchange.is_predeclared() || target_.contains(exchange);
    }

    bool is_unknown(const Key& exchange) const {
        return !exists(exchange) && !backup_.contains(exchange);
    }

    // Why a missing exchange of the backup cannot be declared. Empty if it can, or is not missing.
    std::string obstacle_to(const Key& exchange) const {
        const auto ours = backup_.find(exchange);
        if (exists(exchange) || ours == backup_.end()) {
            return {};
        }
        const auto type = text_of(ours->second.text, "type");
        return rules_.exchange_types.contains(type) ? "" : reason_against_type(type);
    }

    bool is_foreign(const Key& exchange) const { return !obstacle_to(exchange).empty(); }

    std::string reason_against_type(const std::string& type) const {
        const auto plugin = exchange_type_plugin(type);
        return rules_.rabbitmq + " has no exchanges of type " + type + ": enable " +
               (plugin.empty() ? "the plugin that provides them" : std::string(plugin)) +
               ", and restore again";
    }

    void exchanges() {
        for (const auto& key : exchanges_) {
            const auto ours = backup_.find(key);
            if (is_unknown(key)) {
                find(State::withheld, key, "the backup's definitions do not have it");
            } else if (is_foreign(key)) {
                find(State::withheld, key, obstacle_to(key));
            } else if (ours != backup_.end() && !report_existing(key, ours->second)) {
                declare(key, ours->second);
            }
        }
    }

    void bindings() {
        std::set<const Entry*> seen;  // both ends may have collected a binding
        for (const auto* binding : bindings_) {
            if (!seen.insert(binding).second) {
                continue;
            }
            const auto& [key, ours] = *binding;
            const auto source = source_of(*binding);
            const auto destination = destination_of(*binding);
            const bool to_exchange = destination.category == Category::exchanges;
            if (known_bindings_.contains(to_line(ours.text))) {
                find(State::same, key);
            } else if (is_unknown(source) || (to_exchange && is_unknown(destination))) {
                find(State::withheld, key, "the backup's definitions do not have its exchange");
            } else if (is_foreign(source) || (to_exchange && is_foreign(destination))) {
                find(State::withheld, key, "its exchange is not declared");
            } else if (to_exchange && exists(destination) && has_vhost(key.vhost) &&
                       !wishes_.everything && wishes_.exchanges.empty()) {
                // Live messages would come to whatever else is behind that exchange.
                find(State::withheld, key,
                     "it would route messages to exchange " + destination.name + ", which exists");
            } else {
                const bool may_exist =
                    rules_.only_amqp && exists(source) && target_.contains(destination);
                declare(key, ours, may_exist ? "unless it exists, which AMQP cannot tell" : "",
                        may_exist);
            }
        }
    }

    void others(Category category, bool is_wanted, const std::string& option) {
        for (const auto& [key, ours] : in_category(backup_, category)) {
            // Links that are left behind have a notice of their own.
            const bool is_named =
                wishes_.whole_vhosts.contains(key.vhost) && !rules_.only_amqp && !is_link(key);
            if (!(is_wanted || is_named) || key.is_parameter("vhost-limits") ||
                is_cluster_setting(key) || is_unrelated_user(key) || report_existing(key, ours)) {
                continue;
            }
            if (!is_wanted) {
                find(State::withheld, key, option + " restores it");
            } else if (is_guarded(key)) {
                result_.held_access.push_back(result_.findings.size());
                find(State::withheld, key,
                     "it may have been deleted on purpose; --restore-access restores it");
            } else if (const auto user = text_of(ours.text, "user");
                       is_permission(category) && !has_user(user)) {
                find(State::withheld, key, "user " + user + " does not exist");
            } else if (wishes_.hold_links && is_link(key)) {
                find(State::withheld, key, held_link);
            } else if (wishes_.holds_outside_links && reaches_outside(key, ours)) {
                result_.held_links.push_back(result_.findings.size());
                find(State::withheld, key, held_link);
            } else {
                auto adapted = ours;
                const auto change = key.is_policy() ? convert(key.vhost, key, adapted) : "";
                if (!change.empty() && adapted.text["value"]["definition"].empty()) {
                    find(State::withheld, key, "nothing is left " + change);
                } else {
                    declare(key, std::move(adapted), change);
                }
            }
        }
    }

    // `backup_` has only the restored vhosts, under their names in the target.
    bool reaches_outside(const Key& key, const Definition& link) const {
        const auto is_restored = [&](const std::string& name) {
            return backup_.contains({Category::vhosts, {}, name});
        };
        return names_host(key, link.text) ||
               !std::ranges::all_of(local_vhosts_of_link(key, link.text), is_restored);
    }

    // The permissions in a deleted vhost went with it, unless their user is gone too.
    bool is_guarded(const Key& key) const {
        if (key.category == Category::users) {
            return wishes_.guards_users && has_had_users_;
        }
        return is_permission(key.category) && wishes_.guards_permissions && has_had_users_ &&
               has_vhost(key.vhost);
    }

    bool is_unrelated_user(const Key& key) const {
        return key.category == Category::users && is_limited() &&
               std::ranges::none_of(wishes_.whole_vhosts, [&](const std::string& vhost) {
                   return backup_.contains({Category::permissions, vhost, key.name, key.name});
               });
    }

    // Whether the target has the user after the restore.
    bool has_user(const std::string& user) const {
        const Key key{Category::users, {}, user};
        const auto reversal = wishes_.reversals.find(key);
        const bool returns = reversal != wishes_.reversals.end() && reversal->second.wanted &&
                             reversal->second.was_removed;
        return target_.contains(key) || returns ||
               (wishes_.users && backup_.contains(key) && !is_unrelated_user(key) &&
                !is_guarded(key));
    }

    const DefinitionSet& backup_;
    const DefinitionSet& target_;
    const DefinitionRules& rules_;
    const DefinitionWishes& wishes_;
    const QueueDefinitions queues_;
    const bool has_had_users_ = wishes_.is_same_broker || shares_password_hash(backup_, target_);
    std::map<Key, std::map<std::size_t, const Entry*>> bindings_to_;  // by destination and position
    // The target's bindings as JSON, which ignores the order and AMQP types of their arguments.
    std::set<std::string> known_bindings_;
    std::set<std::string> vhosts_;
    std::set<Key> policies_;
    std::set<Key> exchanges_;
    std::vector<const Entry*> bindings_;
    DefinitionDifference result_;
};

}  // namespace

DefinitionFinding finding_for(const DefinitionKey& key, State state, const std::string& detail) {
    DefinitionFinding finding{state, std::string(singular_of(key.category)), key.vhost, key.name,
                              detail};
    if (key.category == Category::vhosts) {
        finding.vhost = key.name;
    } else if (key.is_parameter("vhost-limits")) {
        finding.kind = "limits";
        finding.name = key.vhost;
    } else if (key.is_user_limits()) {
        finding.kind = "user limits";
        finding.name = "of " + key.name;
    } else if (is_permission(key.category)) {
        if (key.category == Category::topic_permissions) {
            finding.name.insert(replace_invalid_utf8(key.qualifier).size(), " for exchange");
        }
        finding.name = "of " + finding.name;
    }
    return finding;
}

bool shares_password_hash(const DefinitionSet& backup, const DefinitionSet& target) {
    return std::ranges::any_of(in_category(backup, Category::users), [&](const auto& user) {
        const auto hash = text_of(user.second.text, "password_hash");
        const auto live = target.find(user.first);
        return !hash.empty() && live != target.end() &&
               hash == text_of(live->second.text, "password_hash");
    });
}

bool may_be_quorum(const QueueDefinition& queue, const DefinitionWishes& wishes) {
    return queue.is_mirrored() || (wishes.quorum && queue.type == QueueType::classic);
}

DefinitionDifference compare_definitions(const DefinitionSet& backup, const DefinitionSet& target,
                                         const std::vector<QueueMove>& queues,
                                         const DefinitionRules& rules,
                                         const DefinitionWishes& wishes) {
    return MissingDefinitionFinder(backup, target, rules, wishes).compare(queues);
}

}  // namespace hot_backup
