// Big-endian unsigned integers of one to eight bytes: the wrapper of Boost.Endian.
#pragma once

#include <boost/endian/conversion.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

// Reads `size` bytes.
template <std::size_t size>
std::uint64_t load_big_endian(const void* bytes) noexcept {
    return boost::endian::endian_load<std::uint64_t, size, boost::endian::order::big>(
        static_cast<const unsigned char*>(bytes));
}

// Reads all of `bytes`, or the last eight of them.
inline std::uint64_t from_big_endian(std::string_view bytes) noexcept {
    std::uint64_t value = 0;
    for (const char byte : bytes) {
        value = value << 8U | static_cast<unsigned char>(byte);
    }
    return value;
}

// Appends the lowest `size` bytes of `value`.
inline void append_big_endian(std::string& out, std::uint64_t value, std::size_t size) {
    std::array<char, 8> bytes{};
    boost::endian::store_big_u64(reinterpret_cast<unsigned char*>(bytes.data()), value);
    out += std::string_view(bytes.data(), bytes.size()).substr(bytes.size() - size);
}

inline std::string to_big_endian(std::uint64_t value, std::size_t size) {
    std::string bytes;
    append_big_endian(bytes, value, size);
    return bytes;
}

}  // namespace hot_backup
