#include "sidecar/diagnostics/node_facts.hpp"

#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/broker/node_inquiry.hpp"

namespace hot_backup {
namespace {

Timestamp time_of_event(const MapFields& event) {
    return Timestamp(std::chrono::milliseconds(event.integer("time")));
}

JobFailure job_failure_of(const MapFields& failure) {
    const auto error = failure.object("error");
    return {time_of_event(failure), error.text("message"), error.text("hint")};
}

void add_job_facts(const MapFields& metrics, NodeFacts& facts) {
    const auto unresolved = metrics.object("unresolved");
    for (const char* kind : {"backup", "verify", "drill", "prune", "copy"}) {
        if (unresolved.find(kind) != nullptr) {
            facts.failures[kind] = job_failure_of(unresolved.object(kind));
        }
    }
    if (metrics.find("last_drill") != nullptr) {
        const auto drill = metrics.object("last_drill");
        facts.drill = {drill.text("backup"), time_of_event(drill), drill.atom("state") == "done"};
    }
}

}  // namespace

Broker connect_to_plugin(const erlang::NodeOptions& node) {
    return Broker(std::make_unique<erlang::NodeChannel>(node), throw_if_interrupted);
}

NodeFacts ask_for_node_facts(const erlang::NodeOptions& node) {
    Broker broker = connect_to_plugin(node);
    const auto& identity = broker.identity();
    NodeFacts facts;
    facts.versions = identity.plugin_version + " on RabbitMQ " + identity.rabbitmq_version;
    facts.state = identity.state;
    if (identity.members.size() > 1) {
        facts.member = ask_for_member_setup(node);
    }
    facts.standby = find_active_standby(broker);
    facts.spool = ask_for_spool_status(node);
    facts.limits = ask_for_node_limits(node);

    erlang::NodeConnection connection(node);
    const auto ask = [&](const std::string& module, const char* function) {
        return connection.rpc("rabbit_hot_backup_" + module, function, {}, node.timeout);
    };
    const auto features = ask("features", "warnings");
    if (const auto* warnings = features.as<erlang::List>()) {
        for (const auto& warning : warnings->elements) {
            if (const auto* text = warning.as<erlang::Binary>()) {
                facts.features_off.push_back(text->bytes);
            }
        }
    }
    const auto retention = ask("settings", "retention");
    const auto* rules = retention.as<erlang::List>();
    facts.has_retention = rules != nullptr && !rules->elements.empty();
    facts.verifies = !ask("settings", "verify_after_backup").is_atom("false");
    const auto metrics = ask("monitor", "metrics");
    if (const auto* map = metrics.element(1); map != nullptr && map->as<erlang::Map>() != nullptr) {
        add_job_facts(MapFields("metrics", *map->as<erlang::Map>()), facts);
    }
    const auto notification = ask("notifier", "failure");
    if (const auto* failure = notification.as<erlang::Map>()) {
        facts.failures["notify"] = job_failure_of(MapFields("notification", *failure));
    }
    return facts;
}

std::optional<Timestamp> ask_when_due(const erlang::NodeOptions& node, Timestamp time) {
    const auto after = std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
    const auto due = erlang::NodeConnection(node)
                         .rpc("rabbit_hot_backup_protection", "due_after",
                              {erlang::integer(static_cast<std::uint64_t>(after))}, node.timeout)
                         .as_unsigned();
    return due ? std::optional(Timestamp(std::chrono::seconds(*due))) : std::nullopt;
}

}  // namespace hot_backup
