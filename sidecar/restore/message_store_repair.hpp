// Makes the files of the classic message store such that the recovery of every RabbitMQ finds each
// message in them: that of the backup's release, and of a later one that the node is started with.
//
// What lies between messages (stored_messages.hpp) is read by each release in its own way:
//
// - up to 3.13.0 the recovery goes from message to message, and ends at the first hole. Up to 3.12
//   there are none, but 3.13.0 leaves them itself.
// - 3.13.1 to 4.0.2 look at every byte of a hole and take for a message what has a mark where its
//   length says. Of zeros and the length of the next message that is a false one now and then, and
//   the next message is lost with it.
// - 4.0.3 and later look so at the bytes of each message that no queue refers to, but take only
//   what a queue refers to.
//
// Without holes all of them read the same, so a restore closes them.
//
// Up to 4.1.4 there is one more trap on the way from byte to byte. Where a false message would end
// behind what was read so far, and within the file, the recovery reads on; but "within the file"
// leaves out the eight bytes of the length itself and the mark (`Size < FileSize - Offset`). Where
// the false message would end up to eight bytes behind the end of the file it reads on at the end,
// gets nothing, and gives up all that comes after this place. 4.1.5 and 4.2.0 have
// `Size + 9 =< FileSize - Offset`. Zeros at the end of the file move its end away from there. They
// do no harm: every recovery ends at them, or cuts them off.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <string_view>

namespace hot_backup {

// Leaves of an .rdq file only its messages, each once, one behind the other.
void close_holes(const Path& path);

// Whether files of this version ("4.0.5") may be read by a recovery that needs the zeros.
bool gives_up_in_holes(std::string_view rabbitmq_version);

// How many zeros to append to an .rdq file with this content so that the scan gives up nowhere,
// whichever bytes it takes for a length: 0 for most files.
std::uint64_t missing_zeros(std::string_view content);

// Appends them to the file.
void add_missing_zeros(const Path& path);

}  // namespace hot_backup
