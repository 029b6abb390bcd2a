#include "sidecar/transfer/restore/delayed_messages.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::string_view table_prefix = "rabbit_delayed_message";

// Why the target takes none of the exchange's messages; empty when it does.
std::string obstacle(const DefinitionFinding& exchange, const DefinitionSet& target,
                     const DefinitionRules& rules) {
    if (!rules.exchange_types.contains(std::string(delayed_exchange_type))) {
        return rules.rabbitmq +
               " does not run the plugin rabbitmq_delayed_message_exchange: enable it, and "
               "restore again";
    }
    if (exchange.state == DefinitionFinding::State::withheld) {
        return "their exchange is not declared";
    }
    const auto type = exchange_type_in(target, {exchange.vhost, exchange.name});
    if (!type.empty() && type != delayed_exchange_type) {
        return "the exchange is of type " + type + " on the target";
    }
    return {};
}

const erlang::Term* part_of_tuple(const erlang::Term* term, std::size_t number) {
    return term == nullptr ? nullptr : term->element(number);
}

std::string binary_in(const erlang::Term* term) {
    const auto* binary = term == nullptr ? nullptr : term->as<erlang::Binary>();
    return binary == nullptr ? std::string() : binary->bytes;
}

// Parses `{Table, {delay_key, Due, Exchange}, Message, Reference}`. The exchange is RabbitMQ's
// record, which begins with its name: `{resource, VHost, exchange, Name}`.
std::optional<QueueName> waits_in(const erlang::Term& record) {
    const auto* table = record.element(0);
    const auto* name = table == nullptr ? nullptr : table->as<erlang::Atom>();
    const auto* key = record.element(1);
    if (name == nullptr || !name->name.starts_with(table_prefix) ||
        part_of_tuple(key, 0) == nullptr || !part_of_tuple(key, 0)->is_atom("delay_key") ||
        record.element(3) == nullptr) {
        return std::nullopt;
    }
    const auto* resource = part_of_tuple(part_of_tuple(key, 2), 1);
    return QueueName{binary_in(part_of_tuple(resource, 1)), binary_in(part_of_tuple(resource, 3))};
}

// Mnesia's records are tagged with the name of their table, and Khepri's with their own.
bool is_from_mnesia(Snapshot& backup) {
    bool is_mnesia = false;
    backup.for_each(Category::vhosts, [&](const erlang::Term& record) {
        const auto* tag = record.element(0);
        is_mnesia = tag != nullptr && tag->is_atom("rabbit_vhost");
    });
    return is_mnesia;
}

// Whether metadata without delayed messages proves that there were none. Khepri, which is optional
// from 3.13, never has them.
bool would_contain_delayed(Snapshot& backup, const std::string& rabbitmq_version) {
    return RabbitmqVersion::of(rabbitmq_version) < std::optional(RabbitmqVersion{4, 0, 0}) &&
           is_from_mnesia(backup);
}

erlang::Term copy_place(const QueueName& queue) {
    return erlang::tuple({erlang::atom("queue"), erlang::binary(queue.vhost),
                          erlang::binary(queue.name),
                          erlang::binary(queue_type_name(QueueType::classic)),
                          erlang::atom("false"), erlang::list({})});
}

erlang::Term copy_order(const QueueName& exchange, const QueueName& queue) {
    return erlang::tuple({erlang::atom("delayed"), erlang::binary(exchange.vhost),
                          erlang::binary(exchange.name), erlang::binary(queue.vhost),
                          erlang::binary(queue.name)});
}

}  // namespace

std::vector<DelayedMessages> find_delaying_exchanges(const DefinitionDifference& difference,
                                                     const DefinitionSet& backup,
                                                     const DefinitionSet& target,
                                                     const DefinitionRules& rules) {
    std::vector<DelayedMessages> delayed;
    for (const auto& finding : difference.findings) {
        const QueueName name{finding.vhost, finding.name};
        if (finding.kind == "exchange" && exchange_type_in(backup, name) == delayed_exchange_type) {
            delayed.push_back({.exchange = {name, name},
                               .to_declare = finding.state == DefinitionFinding::State::missing,
                               .obstacle = obstacle(finding, target, rules)});
        }
    }
    return delayed;
}

void count_in_metadata(std::vector<DelayedMessages>& delayed, Snapshot& backup,
                       const std::string& rabbitmq_version) {
    if (delayed.empty()) {
        return;
    }
    std::map<QueueName, std::uint64_t> found;
    backup.for_each(Category::other, [&](const erlang::Term& record) {
        if (const auto exchange = waits_in(record)) {
            ++found[*exchange];
        }
    });
    if (found.empty() && !would_contain_delayed(backup, rabbitmq_version)) {
        return;
    }
    for (auto& messages : delayed) {
        messages.messages = found[messages.exchange.from];
    }
}

void copy_delayed_messages(TransferPlan& plan, SandboxSource& sandbox) {
    const auto& source = sandbox.nodes();
    std::vector<DelayedMessages*> wanted;
    for (auto& delayed : plan.delayed) {
        if (delayed.wanted) {
            wanted.push_back(&delayed);
        }
    }
    if (wanted.empty() || source.empty()) {
        return;
    }
    // No policy applies to the queues of a vhost that nobody knows.
    const auto vhost = "rabbitmq-hot-backup-" + random_uuid();
    std::vector<erlang::Term> places{
        erlang::tuple({erlang::atom("vhost"), erlang::binary(vhost), erlang::map({})})};
    std::vector<erlang::Term> copies;
    std::vector<QueueName> names;
    for (auto* delayed : wanted) {
        delayed->copy = {vhost, "delayed " + std::to_string(names.size())};
        names.push_back(delayed->copy);
        places.push_back(copy_place(delayed->copy));
        copies.push_back(copy_order(delayed->exchange.from, delayed->copy));
    }
    auto& first = source.front().broker;
    for (const auto& refused : declare(first, places)) {
        throw Error(
            ErrorCode::failed,
            "the sandbox broker cannot create a queue for the delayed messages: " + refused.reason,
            "See its log.");
    }
    // Each node has those that it took.
    std::set<std::size_t> not_given;
    for (const auto& node : source) {
        for (const auto& refused : declare(node.broker, copies)) {
            not_given.insert(refused.number);
            wanted[refused.number]->obstacle =
                "the sandbox broker cannot read them: " + refused.reason;
        }
    }
    const auto found = look_at_queues(first, names);
    for (std::size_t n = 0; n < wanted.size(); ++n) {
        // Nobody knows how many there are where a node gives none, or the queue does not say.
        const bool known = found.at(n) && !not_given.contains(n);
        wanted[n]->messages = known ? std::optional(found.at(n)->messages) : std::nullopt;
    }
}

}  // namespace hot_backup
