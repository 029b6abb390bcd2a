// Queue listing: prints the queues of a backup for `show`.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/definitions/queue_inventory.hpp"

#include <map>
#include <string>
#include <vector>

namespace hot_backup {

// "1200"; "~1200" for an estimate; "-" when unknown.
std::string ready_text(const StoredQueue& queue);
std::string unacknowledged_text(const StoredQueue& queue);
std::string size_text(const StoredQueue& queue);
// These three, the type and the name, in columns.
std::string queue_row(const StoredQueue& queue);

// Explains the mark: how many queues have only estimates, and why.
class Estimates {
public:
    void add(const StoredQueue& queue);
    void add(const std::vector<StoredVhost>& vhosts);
    std::size_t queues() const noexcept { return queues_; }
    void print(Output& output) const;

private:
    std::size_t queues_ = 0;
    std::map<std::string, std::size_t> by_reason_;
};

// Every vhost with its totals and its queues below it. Of more than 50 queues it prints the 50
// with the most messages, unless it is to print `all`.
void print_vhosts(const std::vector<StoredVhost>& vhosts, bool all, Output& output);
// Every vhost with its totals, and nothing of its queues.
void print_vhost_totals(const std::vector<StoredVhost>& vhosts, Output& output);

enum class QueueList { with, without };
// Every vhost with its totals, and with every queue where they are wanted. What is not known of a
// queue is left out.
OrderedJson to_json(const std::vector<StoredVhost>& vhosts, QueueList queues);
OrderedJson to_json(const StoredQueue& queue);

}  // namespace hot_backup
