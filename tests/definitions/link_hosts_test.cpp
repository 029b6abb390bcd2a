#include "sidecar/definitions/link_hosts.hpp"

#include <catch2/catch.hpp>

namespace link_hosts_cases {

using namespace hot_backup;

namespace {

bool parameter_names_host(const std::string& component, const Json& value) {
    return names_host({Category::parameters, "/", "link", component}, {{"value", value}});
}

}  // namespace

TEST_CASE("a URI names a host unless it is a direct connection") {
    for (const char* uri : {"amqp://", "amqp:///shop", "amqp:///a@b", "amqp://user:secret@",
                            "amqp://user@/shop", "amqp://?heartbeat=5"}) {
        CAPTURE(uri);
        CHECK_FALSE(parameter_names_host("federation-upstream", {{"uri", uri}}));
    }
    for (const char* uri : {"amqp://localhost", "amqps://user:secret@mq1:5671/shop", "amqp://[::1]",
                            "amqp://user:a/b@mq1", "mq1"}) {
        CAPTURE(uri);
        CHECK(parameter_names_host("federation-upstream", {{"uri", uri}}));
    }
}

TEST_CASE("any URI of a link counts, and no other parameter does") {
    const auto local = "amqp://";
    const auto remote = "amqp://mq1";
    CHECK_FALSE(parameter_names_host("shovel", {{"src-uri", local}, {"dest-uri", local}}));
    CHECK(parameter_names_host("shovel", {{"src-uri", remote}, {"dest-uri", local}}));
    CHECK(parameter_names_host("shovel",
                               {{"src-uri", local}, {"dest-uri", Json::array({local, remote})}}));
    CHECK_FALSE(parameter_names_host("other", {{"uri", remote}}));
}

}  // namespace link_hosts_cases
