// Damage report: the findings in a stopped node's directory, as text and as JSON.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/rabbitmq/salvage/findings.hpp"

#include <string>
#include <vector>

namespace hot_backup {

// "quorum/rabbit@a/00000001.wal is damaged at offset 812: checksum mismatch"
std::string describe_damage(const FileDamage& damage);
// "3 messages lost, more possibly lost". Empty if the queue is not affected.
std::string describe_loss(const QueueLoss& loss);

// A line for each of the first damaged places, for each affected queue, and for the metadata.
std::vector<std::string> damage_warnings(const Findings& findings);
OrderedJson damage_json(const std::vector<FileDamage>& damage);

}  // namespace hot_backup
