#include "sidecar/cli/output/origin_output.hpp"

#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

std::string source_name(const BackupOrigin& origin) {
    return (origin.of_cluster ? "cluster " : "") + origin.name;
}

// The count comes from the broker's statistics, which lag by seconds.
std::string describe_origin(const BackupOrigin& origin) {
    return "backup " + origin.id + " of " + source_name(origin) + ": " +
           plural(origin.queues, "queue", "queues") + ", " +
           (origin.messages ? "~" + plural(*origin.messages, "message", "messages")
                            : "messages not counted");
}

OrderedJson to_json(const BackupOrigin& origin) {
    OrderedJson json{{"backup", origin.id},
                     {origin.of_cluster ? "cluster" : "node", origin.name},
                     {"instant", to_text(origin.instant)},
                     {"queues", origin.queues}};
    if (origin.messages) {
        json["messages"] = *origin.messages;
    }
    if (!origin.identity.empty()) {
        json["identity"] = origin.identity;
    }
    return json;
}

}  // namespace hot_backup
