// Plugin link: the controller's requests to the plugin, any number of which can be open.
#pragma once

#include "erlang_port/channel.hpp"
#include "sidecar/controller/event_loop.hpp"
#include "sidecar/controller/port/message_fields.hpp"

#include <map>

namespace hot_backup::controller {

// The names are those of rabbit_hot_backup_calls.
class PluginLink {
public:
    PluginLink(EventLoop& loop, erlang::Channel& channel) : loop_(loop), channel_(channel) {}

    Task<Outcome<Json>> ask(const char* name, Json fields = Json::object());
    // For what fails only if the plugin is faulty. It then throws Error, which ends the controller.
    Task<Json> require(const char* name, Json fields = Json::object());
    void tell(const char* topic, const Json& fields = Json::object());

    void accept_reply(std::uint64_t id, Outcome<Json> reply) { replies_[id] = std::move(reply); }
    void send(std::vector<erlang::Term> message);
    EventLoop& loop() { return loop_; }

private:
    EventLoop& loop_;
    erlang::Channel& channel_;
    std::uint64_t last_id_ = 0;
    std::map<std::uint64_t, Outcome<Json>> replies_;
};

inline Outcome<> without_fields(const Outcome<Json>& reply) {
    return reply.transform([](const Json&) {});
}

}  // namespace hot_backup::controller
