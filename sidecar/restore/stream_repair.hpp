// Closes holes in the recovery of streams, so that what was confirmed stays readable.
//
// A stream's replica writes a chunk to the newest segment, then its record to the index, then
// confirms it. What has no record was not confirmed. When a replica goes on to a new segment it
// makes the index and then the segment, up to osiris 1.2.6 the segment and then the index. So a
// crash, and a backup of such an instant, may leave a newest segment of which no chunk has a
// record, or only one of the two files. Each recovery goes on with the segment before it then, but
//
// - up to osiris 1.2.6 (RabbitMQ 3.10.5) the newest files stay: who reads at the end goes on in
// them
//   and waits for ever;
// - up to 1.6.7 an index without its segment keeps the stream from starting at all;
// - from 1.2.8 to today's the newest segment is taken away only when it has no chunk: otherwise the
//   next chunk gets the same number, and readers end there with `unexpected_chunk_id` for ever.
//
// Without these files all of them go on with the segment before.
#pragma once

#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// `directory` holds the segments and indexes of one replica. Removes newest files without any
// record, as long as there are earlier ones; of the only segment the headers stay. Returns whether
// anything had to be done.
bool repair_stream(const Path& directory);

}  // namespace hot_backup
