// Earlier restores: which receipts of a queue concern a new restore into it.
#pragma once

#include "sidecar/transfer/restore/receipts.hpp"

#include <string>
#include <vector>

namespace hot_backup {

struct NewRestore {
    ReceiptJob job;
    bool is_same_broker = false;  // the backup is of the target's data
    Timestamp since = {};         // all of its messages were in their queue then, or later
    std::string queue = {};       // as in DeliveryRecord
};

// The receipts of the deliveries that may have had messages of the restore, oldest first. Its own
// unfinished attempts are not among them, because its journal knows more.
std::vector<Receipt> find_earlier_restores(std::vector<Receipt> receipts,
                                           const NewRestore& restore);

}  // namespace hot_backup
