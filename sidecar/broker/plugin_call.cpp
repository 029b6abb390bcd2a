#include "sidecar/broker/plugin_call.hpp"

#include "erlang_port/plugin_error.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/broker/fields.hpp"

#include <optional>

namespace hot_backup {
namespace {

// Of {badrpc, Reason}; null for any other answer.
const erlang::Term* reason_of_failure(const erlang::Term& answer) {
    const auto* tag = answer.element(0);
    return tag != nullptr && tag->is_atom("badrpc") ? answer.element(1) : nullptr;
}

// The Reason of {'EXIT', {Reason, Stack}}. The stack's arguments may have secrets.
erlang::Term without_stack(const erlang::Term& failure) {
    const auto* exception = failure.element(1);
    if (exception == nullptr) {
        return failure;
    }
    return exception->element(0) != nullptr ? *exception->element(0) : *exception;
}

erlang::Term rpc_on(erlang::NodeConnection& connection, const std::string& node,
                    const std::string& module, const std::string& function,
                    std::vector<erlang::Term> arguments, std::chrono::milliseconds timeout) {
    if (node == connection.node()) {
        return connection.rpc(module, function, std::move(arguments), timeout);
    }
    return connection.rpc("rpc", "call",
                          {erlang::atom(node), erlang::atom(module), erlang::atom(function),
                           erlang::list(std::move(arguments))},
                          timeout);
}

// Nothing unless the plugin is enabled there. The question needs no code of ours.
std::optional<std::string> plugin_version_on(erlang::NodeConnection& connection,
                                             const std::string& node,
                                             std::chrono::milliseconds timeout) {
    const auto answer = rpc_on(connection, node, "application", "get_key",
                               {erlang::atom("rabbitmq_hot_backup"), erlang::atom("vsn")}, timeout);
    const auto* value = answer.element(1);
    const auto* characters = value != nullptr ? value->as<erlang::List>() : nullptr;
    if (characters == nullptr) {
        return std::nullopt;
    }
    std::string version;
    for (const auto& character : characters->elements) {
        version += static_cast<char>(character.as_unsigned().value_or('?'));
    }
    return version;
}

// The error map of {error, Map}; null for any other answer.
const erlang::Map* refusal_in(const erlang::Term& answer) {
    return answer.element(1) != nullptr && answer.element(0)->is_atom("error")
               ? answer.element(1)->as<erlang::Map>()
               : nullptr;
}

}  // namespace

std::vector<erlang::Term> served_call(const char* request, RequestFields fields) {
    return {erlang::binary(program_version), erlang::atom("rabbit_hot_backup_calls"),
            erlang::atom("call"),
            erlang::list({erlang::atom(request), make_map(std::move(fields))})};
}

erlang::Term call_plugin(erlang::NodeConnection& connection, const char* request,
                         RequestFields fields, std::chrono::milliseconds timeout) {
    return call_plugin_on(connection, connection.node(), request, std::move(fields), timeout);
}

erlang::Term call_plugin_on(erlang::NodeConnection& connection, const std::string& member,
                            const char* request, RequestFields fields,
                            std::chrono::milliseconds timeout) {
    auto answer = rpc_on(connection, member, release_module, "serve",
                         served_call(request, std::move(fields)), timeout);
    const auto* failure = reason_of_failure(answer);
    if (failure == nullptr) {
        return answer;
    }
    if (failure->is_atom("nodedown")) {
        throw PluginAbsent({ErrorCode::unreachable, member + " is down", "Start it."});
    }
    const auto version = plugin_version_on(connection, member, timeout);
    if (version && *version != program_version) {
        throw PluginAbsent(erlang::other_release_error(member, *version));
    }
    const auto reason = without_stack(*failure);
    if (!version || reason.is_atom("noproc")) {
        throw plugin_not_running(member);
    }
    throw Error(ErrorCode::failed,
                std::string("the request ") + request + " failed on " + member + ": " +
                    erlang::to_string(reason),
                "Try again. If the error persists, see the broker's log, and report it.");
}

PluginAbsent plugin_not_running(const std::string& node) {
    return PluginAbsent({ErrorCode::unreachable, "the plugin is not running on " + node,
                         "Run `rabbitmq-plugins enable rabbitmq_hot_backup`."});
}

bool is_refused_as(const erlang::Term& answer, std::string_view code) {
    const auto* error = refusal_in(answer);
    return error != nullptr && MapFields("error", *error).atom("code") == code;
}

erlang::Term granted(const erlang::Term& answer) {
    if (const auto* error = refusal_in(answer)) {
        throw error_of(make_map({{"error", *error}}), "error");
    }
    return answer.element(1) != nullptr ? *answer.element(1) : answer;
}

}  // namespace hot_backup
