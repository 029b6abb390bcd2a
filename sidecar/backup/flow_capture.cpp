#include "sidecar/backup/flow_capture.hpp"

#include "sidecar/broker/fields.hpp"

namespace hot_backup {

NodeFlow capture_flow(Broker& broker) {
    NodeFlow flow;
    broker.stream_maps("flow_stream", {}, [&](const erlang::Map& map) {
        const MapFields item("flow", map);
        const auto queue = [&] { return QueueName{item.text("vhost"), item.text("name")}; };
        if (const auto run = item.optional_count("run")) {
            flow.run = run;
        } else if (const auto published = item.optional_count("published")) {
            flow.channels[queue()].published = *published;
        } else if (const auto consumed = item.optional_count("consumed")) {
            flow.channels[queue()].consumed = *consumed;
        } else if (const auto process = item.optional_count("process")) {
            auto& own = flow.own[queue()];
            own = {*process, item.count("arrivals"), item.count("messages")};
            if (const auto outflow = item.optional_count("outflow")) {
                own.outflow = Outflow{*outflow, item.count("unacknowledged")};
            }
        }
    });
    return flow;
}

void write_flow(BackupWriter& writer, const NodeFlow& flow) {
    if (const auto content = format_flow(flow); !content.empty()) {
        auto file = writer.add_file(std::string(flow_path), "statistics");
        file.append(content);
        file.close();
    }
}

}  // namespace hot_backup
