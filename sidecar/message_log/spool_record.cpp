#include "sidecar/message_log/spool_record.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

namespace hot_backup {

std::string spool_record(std::string_view body) {
    return (to_big_endian(body.size(), 4) + to_big_endian(crc32_of(body), 4)).append(body);
}

std::optional<std::uint64_t> spool_record_size(DataDirectory& files, const DataFile& file,
                                               std::uint64_t offset) {
    const auto size = from_big_endian(files.read(file, offset, 4));
    const bool is_complete = size > 0 && offset + spool_record_header + size <= file.size;
    return is_complete ? std::optional(size) : std::nullopt;
}

std::optional<std::string_view> read_spool_record(DataDirectory& files, const DataFile& file,
                                                  std::uint64_t offset) {
    const auto size = spool_record_size(files, file, offset);
    if (!size) {
        return std::nullopt;
    }
    const auto crc = from_big_endian(files.read(file, offset + 4, 4));
    const auto body = files.read(file, offset + spool_record_header, *size);
    return crc32_of(body) == crc ? std::optional(body) : std::nullopt;
}

std::optional<std::string_view> read_first_record(DataDirectory& files, std::string_view path) {
    const auto file = files.find(path);
    return file ? read_spool_record(files, *file, 0) : std::nullopt;
}

}  // namespace hot_backup
