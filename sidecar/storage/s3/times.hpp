// Times as stores of objects write them.
#pragma once

#include "sidecar/storage/s3/object_store.hpp"

#include <optional>
#include <string>

namespace hot_backup {

// Thu, 24 Dec 2026 18:00:00 GMT, in headers.
std::optional<StoreTime> parse_http_date(const std::string& text);
// 2026-12-24T18:00:00.000Z, with or without a fraction, in documents.
std::optional<StoreTime> parse_iso_time(const std::string& text);
// The same without a fraction.
std::string iso_time(std::chrono::sys_seconds time);

}  // namespace hot_backup
