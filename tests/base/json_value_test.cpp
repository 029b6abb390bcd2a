// Lines of JSON, damaged at random: JsonValue reads just what nlohmann/json does.
#include "sidecar/base/json_value.hpp"
#include "tests/base/same_json.hpp"

#include <catch2/catch.hpp>
#include <random>

namespace json_value_cases {

using namespace hot_backup;
using same_json::is_same;

TEST_CASE("a line is read as nlohmann/json reads it, or refused by both") {
    const std::vector<std::string> lines{
        R"({"file":"data/ü\n\"\\\u00e4\ud83d\ude00","a":1,"\u0061":[{},[]]})",
        R"( [0, -0, 10, -9223372036854775808, 18446744073709551615, 1.5e+30] )",
        R"({"":null,"b":{"c":true,"d":false},"e":""})"};
    const std::string signs = "{}[]:,\"\\ \t\n019-+.eEu";
    std::mt19937 random(1);
    unsigned accepted = 0;
    for (unsigned round = 0; round < 30'000; ++round) {
        std::string line = lines[round % lines.size()];
        for (auto changes = random() % 4; changes > 0; --changes) {
            // No zero byte: nlohmann/json takes it for the end.
            const char sign = random() % 4 == 0 ? static_cast<char>(1 + random() % 255)
                                                : signs[random() % signs.size()];
            line.replace(random() % (line.size() + 1),
                         random() % 20 == 0 ? line.size() : random() % 2, random() % 2, sign);
        }
        const auto ours = JsonValue::parse(line);
        const auto theirs = Json::parse(line, nullptr, false);
        if (ours ? theirs.is_discarded() || !is_same(*ours, theirs) : !theirs.is_discarded()) {
            FAIL(line);
        }
        accepted += ours ? 1U : 0U;
    }
    CHECK(accepted > 10'000);
    CHECK(accepted < 20'000);
}

TEST_CASE("endless nesting and zero bytes are refused") {
    CHECK_FALSE(JsonValue::parse(std::string(100'000, '[') + std::string(100'000, ']')));
    CHECK_FALSE(JsonValue::parse(std::string_view("{}\0", 3)));
    CHECK_FALSE(JsonValue::parse(std::string_view("\"\0\"", 3)));
}

TEST_CASE("a wide line is refused, unless it is read without depth") {
    std::string line = R"({"wide":[)";
    for (int count = 0; count < 1'000'000; ++count) {
        line += "[],";
    }
    line += R"("\n"],"last":"\t"})";
    CHECK_FALSE(JsonValue::parse(line));
    const auto shallow = JsonValue::parse_shallow(line).value();
    CHECK(shallow.member("wide")->source().size() == 3'000'006);
    CHECK(shallow.member("wide")->items().empty());
    CHECK(shallow.member("last")->text() == "\t");
    CHECK_FALSE(JsonValue::parse_shallow(R"({"a":[["\x"]]})"));
}

}  // namespace json_value_cases
