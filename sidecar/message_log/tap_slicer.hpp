// Tap slicer: copies the messages of the logged classic queues from a spool's tap files into a
// slice.
//
// A file is audited once, up to the seal. Its messages after the backup's instant belong to the
// next slice, so the file stays in the spool until then.
#pragma once

#include "sidecar/message_log/slice_builder.hpp"
#include "sidecar/message_log/spool.hpp"

namespace hot_backup {

// A file that is missing or corrupt leaves a gap. Throws what reading or storing throws.
void slice_taps(DataDirectory& files, const SealedSpool& spool, SliceBuilder& slice,
                SpoolRelease& release);

}  // namespace hot_backup
