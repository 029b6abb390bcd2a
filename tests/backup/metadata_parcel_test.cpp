#include "sidecar/backup/metadata_parcel.hpp"

#include <catch2/catch.hpp>

namespace metadata_parcel_cases {

using namespace hot_backup;

TEST_CASE("a parcel returns what was appended, and is incomplete without any of its bytes") {
    const std::string large(700'000, 'q');
    MetadataParcel parcel;
    parcel.append("head");
    parcel.append(large);
    const auto sealed = std::move(parcel).seal();
    REQUIRE(sealed.size() < 10'000);
    REQUIRE(is_complete_parcel(sealed));
    std::string unpacked;
    unpack_parcel(sealed, [&](std::string_view bytes) { unpacked += bytes; });
    CHECK((unpacked == "head" + large));
    for (std::size_t offset = 0; offset < sealed.size(); ++offset) {
        CHECK_FALSE(is_complete_parcel(sealed.substr(0, offset)));
        CHECK_FALSE(is_complete_parcel(std::string(sealed).erase(offset, 1)));
    }
}

TEST_CASE("a parcel above its limit is not sent") {
    MetadataParcel parcel(16);
    parcel.append("first");
    parcel.append("second");
    const auto sealed = std::move(parcel).seal();
    CHECK(sealed.empty());
}

}  // namespace metadata_parcel_cases
