#include "sidecar/repository/format/node_state.hpp"

#include "sidecar/repository/format/summary_fields.hpp"

namespace hot_backup {
namespace {

NodeState read_node_state(const Fields& fields) {
    NodeState state{.node = fields.text("node")};
    if (!fields.has("instance")) {
        return state;
    }
    state.data = read_identity(fields);
    state.clustered = fields.boolean("clustered");
    state.instance = fields.text("instance");
    state.joined = fields.boolean("joined");
    state.forgotten = fields.number("forgotten");
    if (const auto restored = fields.number("restored"); restored > 0) {
        state.restored = Timestamp(std::chrono::microseconds(restored));
    }
    state.forked_from = fields.text("forked_from");
    const Json json = fields.json();
    json.at("issued").get_to(state.issued);
    json.at("acknowledged").get_to(state.acknowledged);
    return state;
}

}  // namespace

std::optional<NodeState> parse_node_state(std::string_view json) {
    if (json.empty()) {
        return std::nullopt;
    }
    try {
        return read_node_state(parse_object(json));
    } catch (const std::exception& error) {
        throw Error(ErrorCode::usage, std::string("invalid node state: ") + error.what(),
                    "Use the same version of the plugin and of rabbitmq-hot-backup.");
    }
}

}  // namespace hot_backup
