#include "sidecar/definitions/stray_bindings.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/definitions/item.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace hot_backup {
namespace {

std::pair<std::string, std::string> vhost_and_name(const Resource& resource) {
    return {std::string(resource.vhost), std::string(resource.name)};
}

// Accepts a binding, or the route record that wraps it in a table.
const erlang::Term& binding_in(const erlang::Term& record) {
    return record.element(0)->is_atom("binding") ? record : *record.element(1);
}

// Nothing for a binding that cannot be interpreted: it is never taken for a stray one.
std::optional<Binding> known_binding(const erlang::Term& record) {
    try {
        return binding_of(record);
    } catch (const UnknownShape&) {
        return std::nullopt;
    }
}

std::string encoded(const erlang::Term& key) {
    std::string bytes;
    erlang::encode_message(key, bytes);
    return bytes;
}

}  // namespace

bool stops_at_stray_bindings(std::string_view rabbitmq_version) {
    const auto version = RabbitmqVersion::of(rabbitmq_version);
    return version && *version < RabbitmqVersion{3, 13, 0};
}

std::string StrayBinding::describe() const {
    return "binding of " + destination_kind + " \"" + destination + "\" to exchange \"" + exchange +
           "\" (routing key \"" + routing_key + "\") in virtual host \"" + vhost + "\"";
}

void StrayBindings::write(Category category, const erlang::Term& record) {
    if (category == Category::exchanges && record.element(1) != nullptr) {
        // By its key alone: an exchange that cannot be interpreted exists all the same.
        const auto name = vhost_and_name(resource_of(*record.element(1)));
        strays_.erase(name);
        exchanges_.insert(name);
    } else if (const auto known =
                   category == Category::bindings ? known_binding(record) : std::nullopt) {
        const Binding& binding = *known;
        const auto name = vhost_and_name(binding.source);
        if (exchanges_.contains(name)) {
            return;
        }
        const erlang::Term& key = binding_in(record);
        strays_[name].insert_or_assign(
            encoded(key),
            StrayBinding{name.first, name.second, std::string(binding.destination.kind),
                         std::string(binding.destination.name), std::string(binding.routing_key),
                         key});
    }
}

void StrayBindings::remove(Category category, const erlang::Term& key) {
    if (category == Category::exchanges) {
        exchanges_.erase(vhost_and_name(resource_of(key)));
    } else if (category == Category::bindings && !strays_.empty()) {
        const auto binding = known_binding(key);
        if (!binding) {
            return;
        }
        if (const auto strays = strays_.find(vhost_and_name(binding->source));
            strays != strays_.end()) {
            strays->second.erase(encoded(key));
        }
    }
}

void StrayBindings::replay(const Item& item) {
    const auto exchange = exchange_in(item);
    if (!exchange) {
        return;
    }
    const std::string name(*exchange);
    if (item.kind == Item::Kind::deletion) {
        if (item.category == Category::exchanges) {
            encoded_.erase(name);
        }
        remove(item.category, *erlang::decode_item(item.data).element(1));
    } else if (item.category == Category::exchanges || !encoded_.contains(name)) {
        write(item.category, erlang::decode_item(item.data));
        if (item.category == Category::exchanges) {
            encoded_.insert(name);
        }
    }
}

std::vector<StrayBinding> StrayBindings::found() const {
    std::vector<StrayBinding> all;
    for (const auto& [name, strays] : strays_) {
        all.append_range(std::views::values(strays));
    }
    return all;
}

std::vector<std::string> warnings_of(const std::vector<StrayBinding>& strays,
                                     std::string_view rabbitmq_version) {
    constexpr std::size_t most = 10;
    std::vector<std::string> warnings;
    for (const StrayBinding& stray : strays) {
        if (warnings.size() == most) {
            warnings.push_back("and " + std::to_string(strays.size() - most) +
                               " more such bindings");
            break;
        }
        warnings.push_back(stray.describe() +
                           ": the exchange no longer exists. With this binding, RabbitMQ " +
                           std::string(rabbitmq_version) +
                           " would fail to restart the virtual host, so a restore skips it. To fix "
                           "the running node, declare the exchange again and delete it");
    }
    return warnings;
}

std::vector<StrayBinding> find_stray_bindings(Snapshot& snapshot,
                                              std::string_view rabbitmq_version) {
    StrayBindings strays;
    if (stops_at_stray_bindings(rabbitmq_version)) {
        for (const Category category : {Category::exchanges, Category::bindings}) {
            snapshot.for_each(category,
                              [&](const erlang::Term& record) { strays.write(category, record); });
        }
    }
    return strays.found();
}

}  // namespace hot_backup
