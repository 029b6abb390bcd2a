#include "sidecar/broker/compatibility_check.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/definitions/item.hpp"
#include "sidecar/definitions/records.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>
#include <vector>

namespace hot_backup {
namespace {

struct Series {
    unsigned major;
    unsigned minor;
};

// The support matrix of docs/reference/versions.md, in order.
constexpr std::array tried_series{Series{3, 8}, Series{3, 10}, Series{3, 12}, Series{3, 13},
                                  Series{4, 0}, Series{4, 1},  Series{4, 2},  Series{4, 3}};

bool is_tried(const std::string& text) {
    const auto version = RabbitmqVersion::of(text);
    return version && std::ranges::any_of(tried_series, [&](const Series& series) {
               return series.major == version->major && series.minor == version->minor;
           });
}

// Throws for a record that is not as expected; what it says is not wanted here.
void read_record(Category category, const erlang::Term& record) {
    switch (category) {
        case Category::users:
            static_cast<void>(user_of(record));
            break;
        case Category::vhosts:
            static_cast<void>(vhost_of(record));
            break;
        case Category::permissions:
            static_cast<void>(permission_of(record));
            break;
        case Category::topic_permissions:
            static_cast<void>(topic_permission_of(record));
            break;
        case Category::parameters:
            static_cast<void>(parameter_of(record));
            break;
        case Category::global_parameters:
            static_cast<void>(global_parameter_of(record));
            break;
        case Category::policies:
            static_cast<void>(policy_of(record));
            break;
        case Category::queues:
            static_cast<void>(queue_of(record));
            break;
        case Category::exchanges:
            static_cast<void>(exchange_of(record));
            break;
        case Category::bindings:
            static_cast<void>(binding_of(record));
            break;
        case Category::other:
            break;
    }
}

}  // namespace

bool is_among_tried(const std::string& rabbitmq_version) {
    const auto version = RabbitmqVersion::of(rabbitmq_version);
    const auto& [first, last] = std::pair(tried_series.front(), tried_series.back());
    return version && *version >= RabbitmqVersion{first.major, first.minor, 0} &&
           *version < RabbitmqVersion{last.major, last.minor + 1, 0};
}

RabbitmqVersion newest_supported_series() {
    return {tried_series.back().major, tried_series.back().minor, 0};
}

CompatibilityCheck::CompatibilityCheck(const NodeDescription& node)
    : rabbitmq_version_(node.identity.rabbitmq_version), tried_(is_tried(rabbitmq_version_)) {
    if (!tried_) {
        check_layout(node);
    }
}

void CompatibilityCheck::check_layout(const NodeDescription& node) const {
    const std::filesystem::path directory = node.data_dir;
    std::vector<std::filesystem::path> all{directory / "msg_stores" / "vhosts"};
    if (node.identity.metadata_store == "khepri") {
        all.push_back(directory / "coordination");
    } else if (node.disc_node) {
        all.push_back(directory / "LATEST.LOG");
    }
    for (const auto& expected : all) {
        std::error_code error;
        if (!std::filesystem::exists(expected, error)) {
            refuse("there is no " + expected.string());
        }
    }
}

void CompatibilityCheck::check_records(std::string_view payload) const {
    if (is_among_tried(rabbitmq_version_)) {
        return;
    }
    for (erlang::ListReader items(payload); const auto encoded = items.next();) {
        const auto item = parse_item(*encoded);
        if (item.kind != Item::Kind::record || item.category == Category::other) {
            continue;
        }
        for_each_record(item, [&](const erlang::Term& record) {
            try {
                read_record(item.category, record);
            } catch (const Error& error) {
                refuse(error.what());
            }
        });
    }
}

std::string CompatibilityCheck::warning() const {
    return is_among_tried(rabbitmq_version_)
               ? ""
               : "RabbitMQ " + rabbitmq_version_ +
                     " is not a tested version. The compatibility check found nothing unusual; "
                     "test the backup with verify --boot";
}

void CompatibilityCheck::refuse(const std::string& why) const {
    throw Error(
        ErrorCode::failed,
        "RabbitMQ " + rabbitmq_version_ +
            " is not a tested version and failed the compatibility check: " + why,
        "No backup was created. Use a version of rabbitmq-hot-backup that supports this RabbitMQ.");
}

}  // namespace hot_backup
