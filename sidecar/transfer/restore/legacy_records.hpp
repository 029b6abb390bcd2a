// Legacy records: counts stream records from before RabbitMQ 3.13 that a later target serves
// differently, although their bytes are the same.
#pragma once

#include "sidecar/rabbitmq/message/amqp10_message.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

#include <string>
#include <vector>

namespace hot_backup {

class LegacyRecords {
public:
    LegacyRecords() = default;
    LegacyRecords(const std::string& backup_version, const std::string& target_version)
        : applies_(RabbitmqVersion::of(backup_version) < containers_version &&
                   RabbitmqVersion::of(target_version) >= containers_version) {}

    void inspect(const Message& message) {
        if (applies_) {
            const auto properties = BasicProperties::decode(message.properties);
            affected_ += properties.type || properties.app_id ? 1U : 0U;
        }
    }

    void add_warning_to(std::vector<std::string>& warnings) const {
        if (affected_ > 0) {
            warnings.push_back("AMQP 0-9-1 consumers get the type and app_id of " +
                               std::to_string(affected_) +
                               " of its messages as the headers x-basic-type and x-basic-app-id, "
                               "because they were stored before RabbitMQ 3.13. A restore with "
                               "--boot keeps these properties, but not the offsets");
        }
    }

private:
    bool applies_ = false;
    std::uint64_t affected_ = 0;
};

}  // namespace hot_backup
