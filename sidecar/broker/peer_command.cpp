#include "sidecar/broker/peer_command.hpp"

#include "sidecar/broker/audit_actor.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/broker/plugin_call.hpp"

#include <algorithm>
#include <map>

namespace hot_backup {
namespace {

Error peer_error(const MapFields& error) {
    const std::map<std::string, ErrorCode> codes{{"damaged", ErrorCode::damaged},
                                                 {"not_found", ErrorCode::not_found},
                                                 {"locked", ErrorCode::locked},
                                                 {"protected", ErrorCode::kept}};
    const auto code = codes.find(error.atom("code"));
    return {code != codes.end() ? code->second : ErrorCode::failed, error.text("message"),
            error.text("hint")};
}

// A command that changes the repository has a backup as its first argument.
erlang::Term audit_of(const PeerCommand& command) {
    const auto& words = command.arguments;
    if (words.front() == "verify" || std::ranges::contains(words, "--dry-run")) {
        return erlang::atom("none");
    }
    return make_map({{"action", erlang::atom(words.front())},
                     {"backup", erlang::binary(words.at(1))},
                     {"actor", audit_actor()}});
}

}  // namespace

PeerResult run_on_peer(const erlang::NodeOptions& entry, const ClusterPart& part,
                       const PeerCommand& command) {
    // A connection that is kept would time out during a long local verification.
    erlang::NodeConnection connection(entry);
    auto arguments = command.arguments;
    arguments.push_back("--peer-repository=" + part.repository);
    const std::chrono::milliseconds timeout = command.timeout;
    const auto request =
        erlang::map({{"caller", connection.self()},
                     {"repository", erlang::binary(part.repository)},
                     {"path", erlang::binary(part.path)},
                     {"arguments", binaries(arguments)},
                     {"audit", audit_of(command)},
                     {"timeout", erlang::integer(static_cast<std::uint64_t>(timeout.count()))}});
    const auto answer = call_plugin(connection, "run_on_peer",
                                    {{"node", erlang::binary(part.node)}, {"command", request}},
                                    timeout + entry.timeout);
    if (answer.is_atom("down")) {
        throw Error(ErrorCode::unreachable, "the node is down or does not respond");
    }
    const auto* map = answer.as<erlang::Map>();
    if (map == nullptr) {
        throw Error(ErrorCode::unreachable,
                    "the plugin on " + part.node + " is not running, or has another version");
    }
    const MapFields fields("peer command", *map);
    PeerResult result;
    result.lines = Json::parse(fields.text("output"), nullptr, false);
    if (!result.lines.is_array()) {
        MapFields::throw_unexpected("peer command", "output");
    }
    if (fields.find("error") != nullptr) {
        result.error = peer_error(fields.object("error"));
    }
    return result;
}

}  // namespace hot_backup
