// Compatibility check: tests whether an untested RabbitMQ release still matches the known ones.
//
// The plugin's successful start and hello are one half of the check. The other is the program's own
// assumptions: the layout of a node's files and the shapes of the metadata records. If they hold,
// the backup is created with a warning; otherwise it is refused, because it could not be trusted.
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/broker/broker.hpp"

#include <string>
#include <string_view>

namespace hot_backup {

// Whether the release is tested, or has tested ones before and after it.
bool is_among_tried(const std::string& rabbitmq_version);
// With patch level 0.
RabbitmqVersion newest_supported_series();

class CompatibilityCheck {
public:
    // Of a release that the tests run on (docs/reference/versions.md) nothing is checked. Error
    // failed: the data directory lacks what a node has there.
    explicit CompatibilityCheck(const NodeDescription& node);

    // Error failed: the release is outside the tested range, and a record of the stream of metadata
    // has an unknown shape. `payload` is a list of items (docs/internals/format.md).
    void check_records(std::string_view payload) const;

    // What to tell the operator; empty for a release that the tests run on.
    std::string warning() const;

private:
    void check_layout(const NodeDescription& node) const;
    [[noreturn]] void refuse(const std::string& why) const;

    std::string rabbitmq_version_;
    bool tried_;
};

}  // namespace hot_backup
