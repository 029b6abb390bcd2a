#include "sidecar/cli/undo/event_output.hpp"

#include "sidecar/base/text.hpp"

namespace hot_backup {

OrderedJson event_json(const RemovalEvent& event, const std::string& line) {
    OrderedJson json{{"message_type", event.discard ? "discard" : "event"},
                     {"event", event.id()},
                     {"kind", name_of(event.kind)},
                     {"object", name_of(event.object)},
                     {"vhost", replace_invalid_utf8(event.name.vhost)},
                     {"name", replace_invalid_utf8(event.name.name)},
                     {"from", to_text(event.from)},
                     {"to", to_text(event.to)},
                     {"recorded", event.is_recorded()},
                     {"messages", event.messages ? OrderedJson(*event.messages) : OrderedJson()},
                     {"line", line}};
    if (event.discard) {
        json["cause"] = name_of(event.discard->cause);
    } else if (event.is_by_restart) {
        json["cause"] = "restart";
    }
    return json;
}

OrderedJson event_json(const DefinitionEvent& event, const std::string& line) {
    return {{"message_type", "definition_event"},
            {"event", event.id()},
            {"kind", name_of(event.kind)},
            {"object", event.object()},
            {"vhost", replace_invalid_utf8(event.vhost())},
            {"name", replace_invalid_utf8(event.name())},
            {"from", to_text(event.from)},
            {"to", to_text(event.to)},
            {"recorded", false},
            {"messages", nullptr},
            {"line", line},
            {"access", event.is_access()}};
}

}  // namespace hot_backup
