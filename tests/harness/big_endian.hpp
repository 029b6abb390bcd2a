// Numbers as RabbitMQ's files have them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace harness {

// The lowest `size` bytes of `value`, of eight at the most, the highest first.
inline std::string big_endian(std::uint64_t value, std::size_t size) {
    std::string bytes;
    while (size-- > 0) {
        bytes += static_cast<char>(value >> (8 * size));
    }
    return bytes;
}

}  // namespace harness
