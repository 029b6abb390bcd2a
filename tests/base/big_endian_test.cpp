#include "sidecar/base/big_endian.hpp"

#include <catch2/catch.hpp>

namespace big_endian_cases {

using namespace hot_backup;

TEST_CASE("big-endian numbers of each size are written and read") {
    const std::string bytes = "\xF1\xF2\xF3\xF4\xF5\xF6\xF7\xF8";
    const std::uint64_t value = 0xF1F2F3F4F5F6F7F8;
    for (std::size_t size = 1; size <= 8; ++size) {
        CHECK(to_big_endian(value, size) == bytes.substr(8 - size));
        CHECK(from_big_endian(bytes.substr(0, size)) == value >> (64 - 8 * size));
    }
    CHECK(from_big_endian({}) == 0);
    CHECK(load_big_endian<3>(bytes.data()) == 0xF1F2F3);
}

}  // namespace big_endian_cases
