// Result output: the closing line of a queue, and its JSON. docs/reference/json.md, "queue_result".
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/contents/queue_result.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"

namespace hot_backup {

std::string result_line(const QueueResult& result);
OrderedJson to_json(const QueueResult& result);

// After the messages were read: says how many IDs of --only-ids and --skip-ids they had.
void print_id_matches(const MessageChoice& choice, Output& output);

}  // namespace hot_backup
