#include "sidecar/cli/create/await_copies.hpp"

#include "sidecar/broker/plugin_call.hpp"

namespace hot_backup {

bool await_copies(const erlang::NodeOptions& node, const std::string& backup,
                  std::vector<std::string>& warnings) try {
    // A copy has its own timeouts, and the first one of a large broker takes hours.
    constexpr std::chrono::days timeout{7};
    erlang::NodeConnection connection(node);
    granted(call_plugin(connection, "await_copies", {{"backup", erlang::binary(backup)}}, timeout));
    return true;
} catch (const Error& error) {
    warnings.push_back("backup " + backup + " was created, but its off-site copy is not " +
                       "confirmed: " + error.what() +
                       (error.hint().empty() ? "" : ". " + error.hint()));
    return false;
}

}  // namespace hot_backup
