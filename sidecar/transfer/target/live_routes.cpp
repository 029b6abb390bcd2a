#include "sidecar/transfer/target/live_routes.hpp"

#include "sidecar/broker/fields.hpp"

namespace hot_backup {
namespace {

template <typename T>
const T& route_reply_part(const erlang::Term* term) {
    const auto* value = term == nullptr ? nullptr : term->as<T>();
    if (value == nullptr) {
        MapFields::throw_unexpected("answer to route", "routes");
    }
    return *value;
}

}  // namespace

LiveRoutes find_routes(Broker& target, const std::string& vhost,
                       const std::vector<MessageAddress>& addresses) {
    std::vector<erlang::Term> terms;
    terms.reserve(addresses.size());
    for (const auto& [exchange, key, properties] : addresses) {
        terms.push_back(erlang::tuple(
            {erlang::binary(exchange), erlang::binary(key), erlang::binary(properties)}));
    }
    const auto reply = target.call(
        "route",
        make_map({{"vhost", erlang::binary(vhost)}, {"messages", erlang::list(std::move(terms))}}),
        std::chrono::minutes(1));
    LiveRoutes routes;
    for (const auto& [name, type] : route_reply_part<erlang::Map>(reply.find("types")).pairs) {
        routes.types[route_reply_part<erlang::Binary>(&name).bytes] =
            AnyQueueType::from_name(route_reply_part<erlang::Binary>(&type).bytes);
    }
    for (const auto& route : route_reply_part<erlang::List>(reply.find("routes")).elements) {
        auto& names = routes.queues.emplace_back();
        for (const auto& name : route_reply_part<erlang::List>(&route).elements) {
            names.push_back(route_reply_part<erlang::Binary>(&name).bytes);
        }
    }
    return routes;
}

}  // namespace hot_backup
