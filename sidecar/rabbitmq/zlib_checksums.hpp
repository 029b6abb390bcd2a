// CRC-32 and Adler-32, as RabbitMQ writes them with erlang:crc32/1 and erlang:adler32/1.
#pragma once

#include <cstdint>
#include <string_view>

namespace hot_backup {

std::uint32_t crc32_of(std::string_view bytes);
// `before`: the checksum of the bytes that precede these.
std::uint32_t adler32_of(std::string_view bytes, std::uint32_t before = 1);

}  // namespace hot_backup
