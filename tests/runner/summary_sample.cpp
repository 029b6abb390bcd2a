// Cases with every possible result, for summary_test.sh.
#include "sidecar/base/environment.hpp"
#include "tests/harness/skip.hpp"

#include <catch2/catch.hpp>

TEST_CASE("passes") {
    SUCCEED();
}

TEST_CASE("fails") {
    FAIL();
}

TEST_CASE("asserts nothing") {}

TEST_CASE("skips") {
    harness::skip("a reason");
}

TEST_CASE("fails before it skips") {
    FAIL_CHECK();
    harness::skip("a reason");
}

TEST_CASE("needs Debian") {
    if (hot_backup::environment_value("HOT_BACKUP_TEST_RABBITMQ") != "debian") {
        harness::skip("another broker");
    }
    SUCCEED();
}

TEST_CASE("has two parts") {
    SUCCEED();
    const bool is_debian = hot_backup::environment_value("HOT_BACKUP_TEST_RABBITMQ") == "debian";
    if (harness::can_check("the second", is_debian, "another broker")) {
        SUCCEED();
    }
}
