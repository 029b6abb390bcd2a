// Raft write-ahead log: finds the end of the entries in a log that Ra preallocated. Up to RabbitMQ
// 3.8 every log is preallocated (256 MB or more, mostly zeros), later only if so configured.
#pragma once

#include "sidecar/storage/node_file.hpp"

namespace hot_backup {

// Whether there is room for an entry within the file's length, all of it zeros. An entry that ends
// in so many zeros looks the same.
bool may_be_allocated_ahead(const Descriptor& file, const std::string& path, std::uint64_t size);

// The end of the last entry that is there as a whole. The VM writes a batch of entries in several
// pieces, and confirms them when all are written: of one that is being written the rest is zeros,
// which would end Ra's recovery with a wrong checksum. `from` is the end of any entry, or 0.
// Nothing when it is no such log.
std::optional<std::uint64_t> raft_log_end(const Descriptor& file, const std::string& path,
                                          std::uint64_t from, std::uint64_t size);

}  // namespace hot_backup
