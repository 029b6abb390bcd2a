#include "sidecar/repository/format/log_event.hpp"

#include "sidecar/base/json_fields.hpp"

namespace hot_backup {

OrderedJson to_json(const LogEvent& event) {
    return {{"when", to_text(event.when)}, {"event", event.event}, {"text", event.text}};
}

LogEvent read_log_event(const Fields& fields) {
    return {fields.time("when"), fields.text("event"), fields.text("text")};
}

}  // namespace hot_backup
