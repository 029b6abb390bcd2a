// Queue index repair: fixes crash recovery of version 1 classic queues (RabbitMQ up to 3.13).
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
// The repair loses no confirmed data: the journal holds all of it until the flush completes.
//
// A segment's entry begins with 16 bits: `1` for a message, or `01` for a delivery or an
// acknowledgement. A journal's entry begins with 64: `0` for a message, `10` for a delivery, `11`
// for an acknowledgement, and in the last 62 the message's number. A message continues with 28
// bytes, a length of 32 bits, and that many bytes.
#pragma once

#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// Truncates an incomplete last entry, or zeros in its place. Other corruption is left unchanged.
void repair_index_segment(const Path& segment);

// Makes the journal consistent with any state of the segments: adds a delivery for each message,
// and removes deliveries that lack both message and acknowledgement. Consumers see no difference,
// because recovery marks all messages as delivered. Truncates an incomplete last entry.
void repair_index_journal(const Path& journal);

}  // namespace hot_backup
