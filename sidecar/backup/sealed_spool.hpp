// Sealed spool: lists the spool of the message log, through a running node or from the directory of
// a stopped one. Both functions fill in the pattern, `keep` and `from` of the summary.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/message_log/spool.hpp"

namespace hot_backup {

SealedSpool seal_spool(Broker& broker, SliceSummary& summary);

// Nothing if the data directory has no spool.
std::optional<std::string> find_spool(const std::string& data_dir);
// `files` is that directory. Error failed: it is unreadable.
SealedSpool list_stopped_spool(DataDirectory& files, const std::string& data_dir,
                               SliceSummary& summary);

}  // namespace hot_backup
