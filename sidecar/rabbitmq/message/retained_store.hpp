// Retained store: reads the files in which the MQTT plugin keeps a vhost's retained messages. Each
// node has its own.
//
//     mqtt_retained_HASH.dets    the default store: a Dets set, format version 9
//     mqtt_retained_HASH.ets     the ETS store, only while the node is stopped: a disk_log
//
// Both hold `{retained_message, Topic, {mqtt_msg, Retain, Qos, Topic, Dup, PacketId, Payload}}`.
// From RabbitMQ 3.13 on, the inner record also has `Properties, Timestamp`.
#pragma once

#include "erlang_port/term.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct RetainedMessage {
    std::string topic;
    std::uint64_t qos = 0;
    std::string payload;
    // MQTT 5 properties, as `{Name, Value}` with a binary name. The values are not validated.
    std::vector<erlang::Term> properties = {};
    std::optional<std::uint64_t> expires = {};  // in seconds since 1970
};

// The file name of the vhost's retained store, without the suffix.
std::string retained_store_name(std::string_view vhost);

// Both throw Error (failed) if the bytes are not a valid store file.
std::vector<RetainedMessage> read_retained_dets(std::string_view file);
std::vector<RetainedMessage> read_retained_ets(std::string_view file);

}  // namespace hot_backup
