// WAL slicer: copies the Raft entries of the logged quorum queues from a spool's write-ahead logs
// into a slice, and finds the holes in each member's indexes.
#pragma once

#include "sidecar/message_log/slice_builder.hpp"
#include "sidecar/message_log/spool.hpp"

namespace hot_backup {

// A file that is missing or corrupt leaves a hole. Throws what reading or storing throws.
void slice_wals(DataDirectory& files, const SealedSpool& spool, SliceBuilder& slice,
                SpoolRelease& release);

}  // namespace hot_backup
