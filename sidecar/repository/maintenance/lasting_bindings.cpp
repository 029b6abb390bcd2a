#include "sidecar/repository/maintenance/lasting_bindings.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

QueueName name_in_vhost(const Resource& resource) {
    return {std::string(resource.vhost), std::string(resource.name)};
}

// Mnesia and Khepri wrap a binding differently, so only its fields count.
std::size_t hash_of_binding(const Binding& binding) {
    std::string bytes;
    for (const std::string_view field : {binding.source.vhost, binding.source.name,
                                         binding.destination.name, binding.routing_key}) {
        bytes += std::to_string(field.size()) + ':';
        bytes += field;
    }
    erlang::encode_message(*binding.arguments, bytes);
    return std::hash<std::string>{}(bytes);
}

}  // namespace

std::optional<LastingBindings> lasting_bindings(Snapshot& snapshot) {
    LastingBindings lasting;
    snapshot.for_each(Category::queues, [&](const erlang::Term& record) {
        if (const auto queue = queue_of(record); queue.is_lasting()) {
            lasting.of_queues.try_emplace(name_in_vhost(queue.resource));
        }
    });
    std::set<QueueName> exchanges;
    snapshot.for_each(Category::exchanges, [&](const erlang::Term& record) {
        if (const auto exchange = exchange_of(record); exchange.durable) {
            exchanges.insert(name_in_vhost(exchange.resource));
        }
    });
    snapshot.for_each(Category::bindings, [&](const erlang::Term& record) {
        const auto binding = binding_of(record);
        if (!exchanges.contains(name_in_vhost(binding.source))) {
            return;
        }
        const auto destination = name_in_vhost(binding.destination);
        if (binding.destination.kind == "exchange") {
            if (exchanges.contains(destination)) {
                lasting.of_exchanges.insert(hash_of_binding(binding));
            }
        } else if (const auto queue = lasting.of_queues.find(destination);
                   queue != lasting.of_queues.end()) {
            queue->second.insert(hash_of_binding(binding));
        }
    });
    if (!snapshot.skipped().empty()) {
        return std::nullopt;
    }
    return lasting;
}

bool has_lost_bindings(const LastingBindings& earlier, const LastingBindings& later,
                       const std::string& exclusion) {
    for (const auto& [queue, bindings] : earlier.of_queues) {
        const auto remaining = later.of_queues.find(queue);
        if (remaining != later.of_queues.end() &&
            !std::ranges::includes(remaining->second, bindings) &&
            !is_excluded_by(exclusion, queue)) {
            return true;
        }
    }
    return !std::ranges::includes(later.of_exchanges, earlier.of_exchanges);
}

std::optional<bool> BindingComparison::has_lost(const Manifests& earlier,
                                                const Manifests& later) try {
    const auto after = later == last_read_ ? std::move(last_bindings_) : read(later);
    last_read_.clear();
    last_bindings_ = read(earlier);
    last_read_ = earlier;
    if (!after || !last_bindings_ || later.empty()) {
        return std::nullopt;
    }
    const auto& before = *last_bindings_;
    // Most comparisons need no undo table.
    return has_lost_bindings(before, *after, "") &&
           (!read_exclusion_ || has_lost_bindings(before, *after, read_exclusion_(later.front())));
} catch (const Error&) {
    throw_if_interrupted();
    return std::nullopt;
}

std::optional<LastingBindings> BindingComparison::read(const Manifests& manifests) const {
    for (const std::string& manifest : manifests) {
        try {
            StoredSnapshot stored(repository_, manifest);
            Snapshot snapshot(stored, SnapshotIndex::scan(stored));
            return lasting_bindings(snapshot);
        } catch (const Error&) {
            throw_if_interrupted();  // otherwise another part may have the metadata
        }
    }
    return std::nullopt;
}

}  // namespace hot_backup
