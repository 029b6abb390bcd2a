// Shutdown files: encodes what the classic queues of a vhost and their shared store save at a clean
// shutdown.
#pragma once

#include "sidecar/restore/classic_recovery.hpp"

#include <functional>
#include <map>
#include <string>

namespace hot_backup {

// By the name of the queue's directory. Each queue has at least one message.
using RecoveredQueues = std::map<std::string, std::vector<RecoveredSegment>>;

// The space used by the referenced records in a file of the shared store.
struct SharedFileUsage {
    std::uint64_t bytes = 0;
    std::uint64_t end = 0;
};
using SharedFileUsages = std::map<std::uint32_t, SharedFileUsage>;

using AppendBytes = std::function<void(std::string_view)>;

void encode_recovery_terms(const RecoveredQueues& queues, const AppendBytes& append);
void encode_store_clients(const RecoveredQueues& queues, const AppendBytes& append);
void encode_store_index(const StoreIndexRecords& records, const AppendBytes& append);
void encode_file_summary(const SharedFileUsages& files, const AppendBytes& append);

}  // namespace hot_backup
