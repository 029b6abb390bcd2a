#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <libdeflate.h>

namespace hot_backup {

// libdeflate uses the processor's vector instructions; zlib does not.
std::uint32_t crc32_of(std::string_view bytes) {
    return libdeflate_crc32(0, bytes.data(), bytes.size());
}

std::uint32_t adler32_of(std::string_view bytes, std::uint32_t before) {
    return libdeflate_adler32(before, bytes.data(), bytes.size());
}

}  // namespace hot_backup
