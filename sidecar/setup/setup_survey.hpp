// Setup survey: the facts that only a process on a member's own machine can find.
#pragma once

#include "sidecar/broker/node_inquiry.hpp"

namespace hot_backup {

// Returns an object with:
//   `written`: the names of the key and storage settings that the node's files have now
//   `written_key`: the name of the key in them; empty if there is none, or it is unreadable
//   `in_data_directory`: those of `locations` that are inside one of the node's directories
Json survey_machine(NodeInquiry& node, const std::vector<std::string>& locations);

}  // namespace hot_backup
