#include "sidecar/base/byte_scan.hpp"

#include "sidecar/base/json.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace byte_scan_cases {

using namespace hot_backup;

TEST_CASE("find_bytes() agrees with find() at every length and alignment") {
    std::mt19937 random(54);
    const auto bytes = [&](std::size_t size) {
        std::vector<char> text(size);  // without a terminator that would hide an overrun
        std::ranges::generate(text, [&] { return random() % 3 == 0 ? '\xE4' : 'a'; });
        return text;
    };
    for (int round = 0; round < 3000; ++round) {
        const auto text = bytes(random() % 600);
        const auto wanted = bytes(random() % 20);
        const std::string_view haystack(text.data(), text.size());
        const std::string_view needle(wanted.data(), wanted.size());
        REQUIRE(find_bytes(haystack, needle) == haystack.find(needle));
    }
}

TEST_CASE("a prefix ends at the first byte outside its range") {
    for (std::size_t at = 0; at < 40; ++at) {
        for (const int byte : {0, 0x1F, 0x20, 0x7E, 0x7F, 0x80, 0xFF}) {
            std::string text(40, 'a');
            text[at] = static_cast<char>(byte);
            REQUIRE(ascii_prefix(text) == (byte < 0x80 ? 40 : at));
            REQUIRE(printable_ascii_prefix(text) == (byte == 0x20 || byte == 0x7E ? 40 : at));
        }
    }
}

TEST_CASE("a JSON string is written as the JSON library writes it") {
    std::string text = "größe \U0001F407" + std::string(700, '\1');
    for (int byte = 0; byte < 0x80; ++byte) {
        text += static_cast<char>(byte);
    }
    std::string line = "[";
    append_json_string(line, text);
    append_json_string(line.append(","), "");
    CHECK(line + ']' == to_line(Json::array({text, ""})));
}

}  // namespace byte_scan_cases
