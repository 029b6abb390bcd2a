// Requests to the plugin outside a session. Their names are in its table, rabbit_hot_backup_calls,
// and only the plugin of this program's release answers them.
#pragma once

#include "erlang_port/node_connection.hpp"
#include "sidecar/base/error.hpp"

#include <chrono>
#include <string>
#include <vector>

namespace hot_backup {

inline constexpr const char* release_module = "rabbit_hot_backup_release";

using RequestFields = std::vector<std::pair<std::string_view, erlang::Term>>;

// The arguments of `serve` in release_module, for a caller that handles {badrpc, Reason} itself.
std::vector<erlang::Term> served_call(const char* request, RequestFields fields);

// The node answers, but the plugin is not running there, or is of another release.
class PluginAbsent : public Error {
public:
    explicit PluginAbsent(const Error& error) : Error(error) {}
};

// Throws PluginAbsent, or Error failed if the plugin has raised an exception.
erlang::Term call_plugin(erlang::NodeConnection& connection, const char* request,
                         RequestFields fields, std::chrono::milliseconds timeout);

// The same on another member of the node's cluster. PluginAbsent also if that is down.
erlang::Term call_plugin_on(erlang::NodeConnection& connection, const std::string& member,
                            const char* request, RequestFields fields,
                            std::chrono::milliseconds timeout);

PluginAbsent plugin_not_running(const std::string& node);

// Whether the answer is {error, Error} with this code.
bool is_refused_as(const erlang::Term& answer, std::string_view code);
// The value of {ok, Value}, or any other answer itself. Throws the Error of {error, Error}.
erlang::Term granted(const erlang::Term& answer);

}  // namespace hot_backup
