// Notification: reports the outcome of a scheduled run to a heartbeat service or a webhook.
// docs/monitoring.md, "Get an alert when backups fail".
//
// The URL is a secret, including its host name: no Error contains any part of it.
#pragma once

#include "sidecar/base/json.hpp"

namespace hot_backup {

// `request` is from rabbit_hot_backup_calls, which also limits the time. Returns the
// state to pass as `previous` next time; empty if `notify.on` suppressed the event.
std::string send_notification(const Json& request);

}  // namespace hot_backup
