// Skipped records: metadata records that this program cannot interpret, such as the binding of an
// MQTT 5 subscription in RabbitMQ 3.13. A backup stores them unchanged. Operations that read the
// backup skip only the affected record, and report it.
#pragma once

#include "sidecar/definitions/records.hpp"

#include <compare>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

struct SkippedRecord {
    Category category = Category::other;
    // Taken from the record's key. A binding is named "SOURCE -> queue NAME (ROUTING KEY)".
    std::string vhost;
    std::string name;
    std::string queue;  // the queue that the record defines or binds; otherwise empty
    std::string reason;

    auto operator<=>(const SkippedRecord&) const = default;
};
using SkippedRecords = std::set<SkippedRecord>;

SkippedRecord skipped_record(Category category, const erlang::Term& record,
                             const UnknownShape& error);

bool contains_record(const SkippedRecords& records, Category category, const std::string& vhost,
                     const std::string& name);

// `binding "amq.topic -> queue q (k)" in vhost "/" cannot be interpreted: REASON`.
std::string describe(const SkippedRecord& record);

// One warning, ending in `consequence`, for each of the first ten records, and one for the rest.
std::vector<std::string> warnings_of(const SkippedRecords& records, const std::string& consequence);

}  // namespace hot_backup
