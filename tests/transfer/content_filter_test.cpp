#include "sidecar/base/unicode.hpp"
#include "sidecar/transfer/messages/decoded_body.hpp"
#include "sidecar/transfer/messages/filter_caveats.hpp"
#include "sidecar/transfer/messages/json_escapes.hpp"
#include "sidecar/transfer/messages/properties_json.hpp"
#include "tests/transfer/compressed_bodies.hpp"

#include <catch2/catch.hpp>

#include <set>

namespace content_filter_cases {
namespace {

using namespace hot_backup;
using namespace std::string_literals;
using Catch::Contains;
using Strings = std::vector<std::string>;

Message sample(const std::string& body, const std::string& properties = "{}") {
    return {"shop", "order.eu", properties_bytes(OrderedJson::parse(properties)), body};
}

Message encoded_as(const std::string& encoding, const std::string& body) {
    return sample(body, R"({"content_encoding":")" + encoding + "\"}");
}

bool selects(const MessageChoice& choice, const Message& message) {
    return ContentFilter(choice).test(message).matches;
}

std::string caveat_for(const Message& message) {
    return ContentFilter({.text = "absent"}).test(message).caveat;
}

TEST_CASE("filter: a text does not match the queue's name in the default exchange") {
    auto message = sample("");
    CHECK(selects({.text = "order"}, message));
    message.exchange.clear();
    CHECK_FALSE(selects({.text = "order"}, message));
    CHECK(selects({.routing_key = "order.eu"}, message));
}

TEST_CASE("filter: a text matches the decoded body, the routing key, properties and headers") {
    const auto message =
        sample(R"({"a":"caf\u00e9"})", R"({"type":"bill","headers":{"n":771,"l":["red"]}})");
    for (const auto& text : Strings{"caf", "bill", "red", "café", "order.eu", "771"}) {
        CAPTURE(text);
        const auto verdict = ContentFilter({.text = text}).test(message);
        CHECK(verdict.matches);
        CHECK(verdict.caveat.empty());
    }
}

TEST_CASE("filter: headers of every type are compared as text") {
    const auto message = sample("", R"({"headers":{"a":771234,"b":{"$int8":-8},"c":true,"d":1.5,
        "e":{"$binary":"Ynl0ZXM="},"f":{"$decimal":"12.50"},"g":{"$timestamp":1795332761},
        "h":{"$int64":"9007199254740993"},"i":[{"reason":"expired"}],"j":"x=y","k":null}})");
    for (const auto& condition :
         Strings{"a=771234", "b=-8", "c=true", "d=1.5", "e=bytes", "f=12.50", "g=1795332761",
                 "h=9007199254740993", "i=expired", "j=x=y", "k=null"}) {
        CAPTURE(condition);
        CHECK(selects({.headers = {condition}}, message));
        CHECK(selects({.text = condition.substr(2)}, message));
    }
    for (const char* condition : {"a=7712", "A=771234", "b=771234", "i=reason", "z="}) {
        CAPTURE(condition);
        CHECK_FALSE(selects({.headers = {"c=true", condition}}, message));
    }
    for (const char* condition : {"a = 771234", "a!=1", "a==771234", "c=True"}) {
        CHECK_THAT(ContentFilter({.headers = {condition}}).test(message).caveat,
                   Contains("exact equality"));
    }
    CHECK(ContentFilter({.headers = {"c=False"}}).test(message).caveat.empty());
    CHECK(ContentFilter({.text = "7712"}).excerpt(message).field == "header a: 771234");
    CHECK_THROWS_WITH(validate_filter({.headers = {"a"}}), Contains("header filter \"a\""));
}

TEST_CASE("filter: properties are compared as a whole") {
    const auto message = sample("", R"({"delivery_mode":2,"app_id":"Café"})");
    CHECK(selects({.properties = {"delivery_mode=2", "app-id=Café"}}, message));
    CHECK(selects({.ignore_case = true, .properties = {"app_id=CAFÉ"}}, message));
    CHECK_FALSE(selects({.ignore_case = true, .properties = {"app_id=CAF"}}, message));
    CHECK_FALSE(selects({.properties = {"type="}}, message));
    CHECK_FALSE(selects({.text = "2"}, message));
    CHECK_THROWS_WITH(validate_filter({.properties = {"colour=red"}}), Contains("\"colour\""));
}

TEST_CASE("filter: bodies are decoded") {
    namespace bodies = compressed_bodies;
    const auto utf16 = to_utf16_file("in Zürich");
    for (const auto& message :
         {sample(bodies::plain), sample(bodies::gzip), sample(bodies::zstd),
          encoded_as("gzip:UTF-8", bodies::gzip), encoded_as("Deflate", bodies::zlib),
          encoded_as("deflate", bodies::raw_deflate), encoded_as("gzip", "mislabelled Zürich"),
          sample(bodies::zlib, R"({"headers":{"compression":"application/x-gzip"}})"),
          sample(utf16), sample(utf16.substr(2)), encoded_as("UTF-16BE", "\0Z\0\xFC\0r\0i\0c\0h"s),
          sample("Z\xFCrich", R"({"content_type":"text/plain; charset=ISO-8859-1"})"),
          sample(R"({"inner":"{\"city\":\"Z\\u00FCrich\"}"})"), sample("\x80\xFFZürich")}) {
        CAPTURE(to_hex(message.body));
        CHECK(selects({.text = "Zürich"}, message));
        CHECK(selects({.text = "ZÜRICH", .ignore_case = true}, message));
        CHECK(selects({.text = "Z.ri(ch|x)", .regex = true}, message));
        CHECK_FALSE(selects({.text = "Z.rich", .ignore_case = true}, message));
        CHECK_THAT(ContentFilter({.text = "Zürich"}).excerpt(message).body, Contains("Zürich"));
        CHECK(caveat_for(message).empty());
    }
    CHECK(selects({.text = "u00fc"}, sample(bodies::gzip)));
    CHECK(selects({.text = "\xFF"}, sample("a\xFF")));
    CHECK(resolve_json_escapes("\"\\/ \\ud83d\\ude00 \\ud83d \\q \\u12\\") ==
          "\"/ 😀 \\ud83d \\q \\u12\\");
    CHECK_FALSE(resolve_json_escapes("C:\\new"));
}

TEST_CASE("filter: undecodable messages are reported") {
    CHECK_THAT(caveat_for(encoded_as("br", "\x8B\x02")), Contains("encoding \"br\""));
    CHECK_THAT(caveat_for(sample("BZh91AY&SY\xFF")), Contains("bzip2"));
    CHECK_THAT(caveat_for(sample(compressed_bodies::gzip.substr(0, 20))), Contains("invalid"));
    CHECK_THAT(caveat_for({"", "", "\xFF\xFF", ""}), Contains("malformed"));
    const auto large = sample(compressed_bodies::gzip);
    CHECK(DecodedBody(large, compressed_bodies::plain.size()).problem().empty());
    CHECK_THAT(DecodedBody(large, 321).problem(), Contains("more than 321 bytes"));

    FilterCaveats caveats;
    for (std::uint64_t number = 1; number <= 100; ++number) {
        caveats.record({false, std::to_string(number)}, number);
    }
    const auto warnings = caveats.warnings({"/", "q"}, CaveatNumbers::shown);
    REQUIRE(warnings.size() == 11);
    CHECK_THAT(warnings.back(), Contains("90 messages (numbers 11, 12, 13, 14, 15, ...)"));
}

TEST_CASE("filter: an expensive regular expression is an error") {
    CHECK_THROWS_WITH(validate_filter({.text = "(", .regex = true}), Contains("invalid regular"));
    const auto message = sample(std::string(100'000, 'a') + "!");
    // Exponential, and quadratic.
    for (const char* expression : {"(a+)+$", "a+\\d"}) {
        CHECK_THROWS_AS(selects({.text = expression, .regex = true}, message), MatchLimitExceeded);
    }
    CHECK(selects({.text = "^a.*!$", .regex = true}, message));
}

TEST_CASE("filter: IDs select and skip") {
    const auto message = sample("", R"({"message_id":"m","headers":{"id":7}})");
    const IdList by_property(Strings{"m"});
    CHECK(selects({.only_ids = by_property}, message));
    CHECK_FALSE(selects({.only_ids = IdList(Strings())}, message));
    CHECK_FALSE(selects({.only_ids = by_property, .skip_ids = by_property}, message));
    CHECK(selects({.only_ids = IdList(Strings{"7"}), .match_by = MessageKey{"id"}}, message));
    const auto without_id = ContentFilter({.skip_ids = by_property}).test(sample(""));
    CHECK(without_id.matches);
    CHECK_THAT(without_id.caveat, Contains("no ID in message-id"));
}

TEST_CASE("filter: an ID file is read correctly or rejected") {
    for (const auto& content : Strings{"x\ny z", "\xEF\xBB\xBFx\r\n\r\n y z\t\r\n", "x\ry z\r",
                                       "\"x\"\ny z\xC2\xA0\n", to_utf16_file("x\r\ny z\r\n")}) {
        CHECK(parse_id_file(decode_text_file(content), "ids") == Strings{"x", "y z"});
    }
    for (const char* line : {"x,1", "x\t1", "[\"x\"]", "\"x", "Z\xFCrich"}) {
        CHECK_THROWS_WITH(parse_id_file("ok\r\n"s + line, "ids"),
                          Contains("line 2 of the ID file"));
    }
    CHECK_THROWS_WITH(read_id_file("/"), Contains("cannot read the ID file /"));
}

TEST_CASE("filter: each option has its own journal") {
    CHECK(to_text(MessageChoice{{{1, 2}}, "x"}) == "1-2 with x");
    CHECK(to_text(MessageChoice{.headers = {"a=1", "b=2"}}) ==
          to_text(MessageChoice{.headers = {"b=2", "a=1"}}));
    std::set<std::string> seen;
    for (const auto& choice : {MessageChoice(),
                               {.regex = true},
                               {.ignore_case = true},
                               {.headers = {"type=1"}},
                               {.properties = {"type=1"}},
                               {.routing_key = ""},
                               {.only_ids = IdList(Strings())},
                               {.only_ids = IdList(Strings{"1"})},
                               {.skip_ids = IdList(Strings{"1"})},
                               {.match_by = MessageKey()}}) {
        CHECK(seen.insert(to_text(choice)).second);
    }
}

}  // namespace
}  // namespace content_filter_cases
