#include "sidecar/contents/queue_flow.hpp"

#include "sidecar/base/json.hpp"
#include "sidecar/base/json_value.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/stored_statistics.hpp"

namespace hot_backup {
namespace {

std::string flow_line(const QueueName& queue, const OrderedJson& counters) {
    if (QueueName{replace_invalid_utf8(queue.vhost), replace_invalid_utf8(queue.name)} != queue) {
        return {};
    }
    OrderedJson line{{"vhost", queue.vhost}, {"name", queue.name}};
    line.update(counters);
    return line.dump() + '\n';
}

template <class Value>
Value required_in_flow(std::optional<Value> value) {
    if (!value) {
        throw Error(ErrorCode::damaged, std::string(flow_path) + " has an invalid line");
    }
    return std::move(*value);
}

void add_flow_line(const JsonValue& line, NodeFlow& flow) {
    const auto number = [&](const char* key) {
        return required_in_flow(required_in_flow(line.member(key)).number());
    };
    const auto text = [&](const char* key) {
        return std::string(required_in_flow(required_in_flow(line.member(key)).text()));
    };
    if (line.member("run")) {
        flow.run = number("run");
    } else if (line.member("consumed")) {
        flow.channels[{text("vhost"), text("name")}] = {number("published"), number("consumed")};
    } else if (line.member("index")) {
        flow.depths[{text("vhost"), text("name")}] = {number("index"), number("messages")};
    } else if (line.member("process")) {
        auto& own = flow.own[{text("vhost"), text("name")}];
        own = {number("process"), number("arrivals"), number("messages")};
        if (line.member("outflow")) {
            own.outflow = Outflow{number("outflow"), number("unacknowledged")};
        }
    }
}

NodeFlow read_node_flow(const BackedUpNode& node) try {
    return parse_flow(read_small_file(*node.repository, node.backup, flow_path));
} catch (const Error& error) {
    if (error.code() != ErrorCode::damaged) {
        throw;
    }
    return {};
}

}  // namespace

std::string format_flow(const NodeFlow& flow) {
    std::string content;
    if (flow.run) {
        content += OrderedJson{{"run", *flow.run}}.dump() + '\n';
    }
    for (const auto& [queue, channels] : flow.channels) {
        content +=
            flow_line(queue, {{"published", channels.published}, {"consumed", channels.consumed}});
    }
    for (const auto& [queue, own] : flow.own) {
        OrderedJson counters{
            {"process", own.process}, {"arrivals", own.arrivals}, {"messages", own.messages}};
        if (own.outflow) {
            counters["outflow"] = own.outflow->time;
            counters["unacknowledged"] = own.outflow->unacknowledged;
        }
        content += flow_line(queue, counters);
    }
    for (const auto& [queue, depth] : flow.depths) {
        content += flow_line(queue, {{"index", depth.index}, {"messages", depth.messages}});
    }
    return content;
}

NodeFlow parse_flow(std::string_view content) {
    NodeFlow flow;
    while (!content.empty()) {
        const auto line = content.substr(0, content.find('\n'));
        add_flow_line(required_in_flow(JsonValue::parse(line)), flow);
        content.remove_prefix(std::min(content.size(), line.size() + 1));
    }
    return flow;
}

BackupFlow read_flow(const BackupSet& backup) {
    BackupFlow flow;
    for (const auto& node : backup.nodes) {
        flow[node.summary.node] = read_node_flow(node);
    }
    return flow;
}

}  // namespace hot_backup
