// Closes holes in the recovery of classic queues of version 1 (RabbitMQ up to 3.13).
//
// The index of such a queue has a journal (`journal.jif`) and segments (`N.idx`). Entries go into
// the journal, by way of a buffer. Now and then the queue flushes: it appends all entries to their
// segments, deletes the segments that are acknowledged, and then empties the journal. That takes
// many system calls, and a crash or a backup may come between any two. RabbitMQ's recovery then
// crashes, and the node never comes up, where
//
// - a segment ends within an entry;
// - a segment is ahead of the journal's file, because the buffer held a delivery or an
//   acknowledgement.
//
// Nothing confirmed is lost by the repair: until the flush is over the journal has it all.
//
// A segment's entry begins with 16 bits: `1` for a message, or `01` for a delivery or an
// acknowledgement. A journal's entry begins with 64: `0` for a message, `10` for a delivery, `11`
// for an acknowledgement, and in the last 62 the message's number. A message goes on with 28 bytes,
// a length of 32 bits, and so many bytes.
#pragma once

#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// Cuts off a last entry that is not whole, or zeros in its place. Other damage stays as it is.
void repair_index_segment(const Path& segment);

// Makes the journal fit any state of the segments. Each message in it gets a delivery. A delivery
// without its message and its acknowledgement is taken out. Neither changes what consumers get: a
// recovery marks all messages as delivered. A last entry that is not whole is cut off.
void repair_index_journal(const Path& journal);

}  // namespace hot_backup
