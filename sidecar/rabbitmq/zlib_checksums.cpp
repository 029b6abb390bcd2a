#include "sidecar/rabbitmq/zlib_checksums.hpp"

#define ZLIB_CONST
#include <zlib.h>

namespace hot_backup {

std::uint32_t crc32_of(std::string_view bytes) {
    return static_cast<std::uint32_t>(
        crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

std::uint32_t adler32_of(std::string_view bytes, std::uint32_t before) {
    return static_cast<std::uint32_t>(
        adler32_z(before, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

}  // namespace hot_backup
