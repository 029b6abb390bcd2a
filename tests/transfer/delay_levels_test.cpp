// The routing keys of the delay levels of NServiceBus and Celery.
#include "sidecar/transfer/messages/delay_levels.hpp"

#include <catch2/catch.hpp>

#include <bitset>

namespace delay_levels_cases {

TEST_CASE("the lower delay levels make up for whole overdue seconds") {
    using hot_backup::shorten_delay_key;
    const auto key = [](unsigned seconds) {
        std::string words;
        for (const char bit : std::bitset<28>(seconds).to_string()) {
            words += {bit, '.'};
        }
        return words + "sales.1";
    };
    CHECK(shorten_delay_key(key(32 + 8 + 6), 8000, 999) == key(32 + 8 + 6));
    CHECK(shorten_delay_key(key(32 + 8 + 6), 8000, 3999) == key(32 + 8 + 3));
    CHECK(shorten_delay_key(key(32 + 8 + 6), 8000, UINT64_MAX) == key(32 + 8));
    for (const std::uint64_t other_ttl : {0U, 6000U, 8001U, 16000U}) {
        CHECK_FALSE(shorten_delay_key(key(14), other_ttl, 5000));
    }
    CHECK_FALSE(shorten_delay_key("1.1.1.0.sales", 8000, 5000));
    CHECK_FALSE(shorten_delay_key("x." + key(28), 8000, 5000));
}

}  // namespace delay_levels_cases
