#include "sidecar/base/timestamp.hpp"

#include <catch2/catch.hpp>

namespace timestamp_cases {

using namespace hot_backup;

TEST_CASE("times of stores are read") {
    const auto time = parse_http_date("Thu, 24 Dec 2026 18:00:01 GMT");
    REQUIRE(time);
    CHECK(parse_timestamp("2026-12-24T18:00:01Z") == time);
    CHECK(parse_timestamp("2026-12-24T18:00:01.25Z") == *time + std::chrono::milliseconds(250));
    CHECK(iso_time(std::chrono::floor<std::chrono::seconds>(*time)) == "2026-12-24T18:00:01Z");
    CHECK(!parse_http_date(""));
    CHECK(!parse_timestamp("2026-12-24"));
    CHECK(!parse_timestamp("2026-12-24T18:00:01.5"));
}

}  // namespace timestamp_cases
