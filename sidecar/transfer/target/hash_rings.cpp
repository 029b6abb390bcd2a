#include "sidecar/transfer/target/hash_rings.hpp"

#include "sidecar/broker/fields.hpp"
#include "sidecar/definitions/records.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <tuple>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds ring_answer_time{60};

// `{chx_hash_ring, Exchange, #{Bucket => Destination}, NextBucket}`. In Mnesia's checkpoint it
// begins with the name of its table.
bool is_ring_record(const erlang::Term& record) {
    return record.element(3) != nullptr &&
           (record.element(0)->is_atom("chx_hash_ring") ||
            record.element(0)->is_atom("rabbit_exchange_type_consistent_hash_ring_state")) &&
           record.element(2)->as<erlang::Map>() != nullptr;
}

HashRing ring_of_buckets(const erlang::Map& buckets) {
    std::map<std::uint64_t, Resource> ordered;
    for (const auto& [number, destination] : buckets.pairs) {
        ordered.emplace(number.as_unsigned().value_or(0), resource_of(destination));
    }
    HashRing ring;
    for (const auto& [number, destination] : ordered) {
        if (ring.empty() || ring.back().name != destination.name ||
            ring.back().kind != destination.kind) {
            ring.push_back({std::string(destination.kind), std::string(destination.name)});
        }
        ++ring.back().weight;
    }
    return ring;
}

// Returns an element of `{binding, VHost, Source, Kind, Destination, Key, Arguments}`.
const std::string& binding_part(const MissingDefinition& binding, std::size_t number) {
    const auto* part = binding.declaration.element(number);
    const auto* atom = part->as<erlang::Atom>();
    return atom != nullptr ? atom->name : part->as<erlang::Binary>()->bytes;
}

// Without a ring, the order is the one in which RabbitMQ rebuilds it after a restart with Mnesia.
// Of several bindings to one destination, the first gives it its weight.
void order_as_ring(const std::vector<MissingDefinition*>& slots, const HashRing& ring) {
    std::map<std::pair<std::string, std::string>, std::size_t> places;
    for (const auto& member : ring) {
        places.emplace(std::pair(member.kind, member.name), places.size());
    }
    std::vector<MissingDefinition> bindings;
    for (auto* slot : slots) {
        bindings.push_back(std::move(*slot));
    }
    std::ranges::stable_sort(bindings, {}, [&](const MissingDefinition& binding) {
        const auto& kind = binding_part(binding, 3);
        const auto& name = binding_part(binding, 4);
        const auto& key = binding_part(binding, 5);
        const auto found = places.find({kind, name});
        const auto place = found == places.end() ? ring.size() : found->second;
        const bool other_weight = place < ring.size() && key != std::to_string(ring[place].weight);
        return std::tuple(place, other_weight, key, kind, name);
    });
    for (std::size_t n = 0; n < slots.size(); ++n) {
        *slots[n] = std::move(bindings[n]);
    }
}

std::string describe_ring(const HashRing& ring) {
    constexpr std::size_t most = 20;
    std::string text;
    for (std::size_t n = 0; n < std::min(most, ring.size()); ++n) {
        text += (n == 0 ? "" : ", ") + ring[n].name + " (" + std::to_string(ring[n].weight) + ")";
    }
    return "[" + text +
           (ring.size() > most ? " and " + std::to_string(ring.size() - most) + " more]" : "]");
}

std::optional<StateNotice> restore_ring(const PlannedRing& planned, TransferTarget& target) {
    const auto notice = [&](bool restored, const std::string& text) {
        const auto& [vhost, name] = planned.exchange;
        return StateNotice{"hash_ring", vhost, name, restored,
                           "consistent hash exchange " + name + " in vhost " + vhost + " " + text};
    };
    if (!planned.ring) {
        return notice(false,
                      "may route keys to different queues: the backup does not have its ring, so "
                      "its queues were bound in the order that a restart gives them");
    }
    if (target.plugin() == nullptr) {
        return notice(false,
                      "cannot be inspected over AMQP: it routes keys as before only if its queues "
                      "were bound in the order " +
                          describe_ring(*planned.ring));
    }
    std::vector<erlang::Term> order;
    if (planned.gets_bindings) {
        for (const auto& [kind, name, weight] : *planned.ring) {
            order.push_back(
                erlang::tuple({erlang::atom(kind), erlang::binary(name), erlang::integer(weight)}));
        }
    }
    erlang::Map reply;
    try {
        reply = target.plugin()->call("hash_ring",
                                      make_map({{"vhost", erlang::binary(planned.exchange.vhost)},
                                                {"exchange", erlang::binary(planned.exchange.name)},
                                                {"order", erlang::list(std::move(order))}}),
                                      ring_answer_time);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted || error.code() == ErrorCode::unreachable) {
            throw;
        }
        return notice(false, std::string("was not compared with the backup's: ") + error.what());
    }
    const MapFields fields("answer to hash_ring", reply);
    HashRing live;
    for (const auto& member : fields.maps("ring")) {
        live.push_back({member.atom("kind"), member.text("name"), member.count("weight")});
    }
    if (live != *planned.ring) {
        return notice(false, "routes keys differently from the backup: its ring is " +
                                 describe_ring(live) + ", and was " + describe_ring(*planned.ring) +
                                 ". For the old routing, rebind exactly these queues, in that "
                                 "order and with those weights");
    }
    if (fields.atom("reordered") == "true") {
        return notice(true, "has the backup's ring again: " + describe_ring(live));
    }
    return {};
}

}  // namespace

std::map<QueueName, HashRing> read_hash_rings(Snapshot& metadata) {
    std::map<QueueName, HashRing> stored;
    metadata.for_each(Category::other, [&](const erlang::Term& record) {
        if (is_ring_record(record)) {
            const auto exchange = resource_of(*record.element(1));
            stored[{std::string(exchange.vhost), std::string(exchange.name)}] =
                ring_of_buckets(*record.element(2)->as<erlang::Map>());
        }
    });
    return stored;
}

std::vector<PlannedRing> plan_hash_rings(DefinitionDifference& difference, Snapshot& metadata,
                                         const DefinitionSet& backup,
                                         const std::optional<std::string>& moved_from) {
    using State = DefinitionFinding::State;
    std::map<QueueName, std::vector<MissingDefinition*>> bindings;
    for (const auto& finding : difference.findings) {
        const QueueName name{finding.vhost, finding.name};
        if (finding.kind == "exchange" && finding.state != State::withheld &&
            exchange_type_in(backup, name) == "x-consistent-hash") {
            bindings[name];
        }
    }
    if (bindings.empty()) {
        return {};
    }
    for (auto& missing : difference.missing) {
        if (difference.findings[missing.finding].kind == "binding") {
            const auto found = bindings.find({binding_part(missing, 1), binding_part(missing, 2)});
            if (found != bindings.end()) {
                found->second.push_back(&missing);
            }
        }
    }
    const auto stored = read_hash_rings(metadata);
    std::vector<PlannedRing> rings;
    for (const auto& [exchange, slots] : bindings) {
        const auto found = stored.find({moved_from.value_or(exchange.vhost), exchange.name});
        if (found != stored.end()) {
            order_as_ring(slots, found->second);
            rings.push_back({exchange, found->second, !slots.empty()});
        } else if (!slots.empty()) {
            order_as_ring(slots, {});
            rings.push_back({exchange, std::nullopt, true});
        }
    }
    return rings;
}

std::vector<StateNotice> restore_hash_rings(const std::vector<PlannedRing>& rings,
                                            TransferTarget& target) {
    std::vector<StateNotice> notices;
    for (const auto& ring : rings) {
        if (auto notice = restore_ring(ring, target)) {
            notices.push_back(std::move(*notice));
        }
    }
    return notices;
}

}  // namespace hot_backup
