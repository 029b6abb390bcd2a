// Metadata services: the local services from which a VM or a pod gets its credentials.
//
// They are the last resort of a search for credentials, and most machines have none. So one that
// does not respond is waited for only if something indicates that it exists.
#pragma once

#include "sidecar/storage/http/http_client.hpp"

namespace hot_backup {

// The retry time for a failure that is more likely a misconfiguration than an outage.
inline constexpr std::chrono::seconds brief_outage{8};

// The manufacturer that the firmware reports, such as "Google"; empty if it is unknown.
std::string machine_vendor();

// How long a service may take to respond at all: in a new pod it needs some seconds.
// `is_configured`: a setting names its address. `is_in_its_cloud`: by machine_vendor().
std::chrono::seconds metadata_startup_time(bool is_configured, bool is_in_its_cloud = false);

// Never uses a proxy. If nothing responds, throws an HttpFailure that lasts for `startup_time`; if
// HOT_BACKUP_NO_METADATA_SERVICE is true, Error. `hint` names the other sources of credentials.
HttpAnswer ask_metadata_service(const HttpOptions& options, HttpRequest request,
                                std::chrono::seconds startup_time, const std::string& hint);

}  // namespace hot_backup
