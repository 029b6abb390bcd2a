#include "sidecar/controller/port/plugin_link.hpp"

#include "sidecar/base/error.hpp"

namespace hot_backup::controller {

Task<Outcome<Json>> PluginLink::ask(const char* name, Json fields) {
    const auto id = ++last_id_;
    send({erlang::atom("request"), erlang::integer(id), erlang::integer(0), erlang::atom(name),
          term_of_json(fields)});
    co_await loop_.until([this, id] { return replies_.contains(id); });
    co_return std::move(replies_.extract(id).mapped());
}

Task<Json> PluginLink::require(const char* name, Json fields) {
    auto reply = co_await ask(name, std::move(fields));
    if (!reply) {
        throw Error(ErrorCode::failed, name + (" failed: " + reply.error().message));
    }
    co_return std::move(*reply);
}

void PluginLink::tell(const char* topic, const Json& fields) {
    send({erlang::atom("notice"), erlang::atom(topic), term_of_json(fields)});
}

// A running VM always reads its ports.
void PluginLink::send(std::vector<erlang::Term> message) {
    constexpr std::chrono::hours patience{24};
    channel_.send(erlang::tuple(std::move(message)), erlang::Clock::now() + patience);
}

}  // namespace hot_backup::controller
