// The parts of a restore over AMQP that need no broker.
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/transfer/amqp/amqp_endpoint.hpp"
#include "sidecar/transfer/amqp/publishable_properties.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace amqp_part_cases {

using namespace hot_backup;

TEST_CASE("an AMQP URL gives only the parts that it has") {
    const auto full = parse_amqp_url("amqps://us%40er:p%2Fw@[::1]:5999/a%2Fb");
    CHECK(full.name() == "amqps://[::1]:5999");
    CHECK(full.user == "us@er");
    CHECK(full.password == "p/w");
    CHECK(full.vhost == "a/b");
    for (const char* url : {"amqp://host", "amqp://host/"}) {
        const auto bare = parse_amqp_url(url);
        CHECK(bare.name() == "amqp://host:5672");
        CHECK_FALSE((bare.user || bare.password || bare.vhost));
    }
    CHECK(parse_amqp_url("amqps://guest@host/%2F").vhost == "/");
    CHECK(parse_amqp_url("amqp://guest@host:5672//").vhost == "/");
    CHECK(parse_amqp_url("amqp://host/caf%C3%a9%25C3").vhost == "café%C3");
    CHECK(parse_amqp_url("amqp://user:%E2%82%AC@host").password == "€");
    CHECK_FALSE(parse_amqp_url("amqps://guest@host").password);
    CHECK(parse_amqp_url("amqps://host").port == 5671);
    for (const char* url :
         {"http://host", "amqp://host:0", "amqp://host:70000", "amqp://h/a/b", "amqp://h/a//",
          "amqp://h/%C", "amqp://host?heartbeat=5", "amqp://host/a%00b", "user:secret@host"}) {
        CAPTURE(url);
        CHECK(is_url(url));
        CHECK_THROWS_AS(parse_amqp_url(url), Error);
    }
    CHECK_FALSE(is_url("rabbit@host"));
    CHECK_FALSE(is_url("rabbit@::1"));
}

TEST_CASE("no password of a URL is quoted, whatever characters it has") {
    std::mt19937 random(38);
    const std::string alphabet = "a1:@/%?#[] ";
    for (int round = 0; round < 5000; ++round) {
        std::string password = "SECRET";
        for (auto count = random() % 4; count > 0; --count) {
            password.insert(random() % 2 == 0 ? 0 : password.size(), 1,
                            alphabet[random() % alphabet.size()]);
        }
        const auto url = "amqp://user:" + password + "@host/v";
        auto said = hide_password("unknown " + url + " and " + url, "--node=" + url);
        try {
            said += parse_amqp_url(url).name();
        } catch (const Error& error) {
            said += error.what() + error.hint();
        }
        CAPTURE(url);
        REQUIRE(said.find("SECRET") == std::string::npos);
    }
    CHECK(hide_password("amqp://user@host:5672", "amqp://user@host:5672") ==
          "amqp://user@host:5672");
}

TEST_CASE("only what a broker would act on is moved to other headers") {
    const auto is_accepted = [](const std::string& user) { return user == "me"; };
    BasicProperties properties;
    properties.user_id = "me";
    properties.headers = {{"cc", "V"}, {"ACCOUNT", sized_field('S', "CC")}};
    auto bytes = properties.encode();
    CHECK_FALSE(make_publishable(bytes, is_accepted));
    CHECK(bytes == properties.encode());

    properties.user_id = "you";
    properties.headers = {{"CC", "V"}, {"BCC", "V"}};
    bytes = properties.encode();
    CHECK(make_publishable(bytes, is_accepted));
    properties.user_id.reset();
    properties.headers = {{"x-original-user-id", sized_field('S', "you")},
                          {"x-original-CC", "V"},
                          {"x-original-BCC", "V"}};
    CHECK(bytes == properties.encode());
}

}  // namespace amqp_part_cases
