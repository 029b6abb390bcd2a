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

TEST_CASE("a direct connection reaches the vhost of its path") {
    using Vhosts = std::set<std::string>;
    const auto reached = [](const Json& value) {
        return local_vhosts_of_link({Category::parameters, "staging", "link", "shovel"},
                                    {{"value", value}});
    };
    CHECK(reached({{"src-uri", "amqp://"}, {"dest-uri", "amqp:///%2F"}}) == Vhosts{"/"});
    CHECK(reached({{"src-uri", "amqp://user@?path=/a"}}) == Vhosts{"/"});
    CHECK(reached({{"src-uri", "amqp:///shop?heartbeat=5"},
                   {"dest-uri", Json::array({"amqp://user@/a%20b", "amqp://mq1/remote"})}}) ==
          Vhosts{"shop", "a b"});
}

}  // namespace link_hosts_cases
