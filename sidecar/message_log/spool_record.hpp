// Spool record: the framing of the files in both spools, `Size:32 Crc32:32 Body`.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"

namespace hot_backup {

inline constexpr std::uint64_t spool_record_header = 8;

std::string spool_record(std::string_view body);

// The size of the body at this offset. Nothing at the end of the file, or if the record is torn.
std::optional<std::uint64_t> spool_record_size(DataDirectory& files, const DataFile& file,
                                               std::uint64_t offset);
// The body, which is valid until the next read. Also nothing if it is corrupt.
std::optional<std::string_view> read_spool_record(DataDirectory& files, const DataFile& file,
                                                  std::uint64_t offset);
// The body of a file's first record. Also nothing if there is no such file.
std::optional<std::string_view> read_first_record(DataDirectory& files, std::string_view path);

}  // namespace hot_backup
