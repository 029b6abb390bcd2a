#include "sidecar/base/text.hpp"

#include <catch2/catch.hpp>

#include <string>

namespace text_cases {

using namespace hot_backup;

TEST_CASE("UTF-8 is told from what only looks like it") {
    CHECK(is_utf8(""));
    CHECK(is_utf8(std::string("a\0z", 3)));
    CHECK(is_utf8("\xC3\xA9 \xE2\x82\xAC \xF0\x9F\x90\x87"));
    CHECK(is_utf8("\xED\x9F\xBF\xEE\x80\x80\xF4\x8F\xBF\xBF"));
    CHECK_FALSE(is_utf8("\x80"));              // a continuation on its own
    CHECK_FALSE(is_utf8("\xC0\x80"));          // overlong
    CHECK_FALSE(is_utf8("\xE0\x9F\xBF"));      // overlong
    CHECK_FALSE(is_utf8("\xF0\x8F\xBF\xBF"));  // overlong
    CHECK_FALSE(is_utf8("\xED\xA0\x80"));      // a surrogate
    CHECK_FALSE(is_utf8("\xF4\x90\x80\x80"));  // beyond U+10FFFF
    CHECK_FALSE(is_utf8("\xF5\x80\x80\x80"));
    CHECK_FALSE(is_utf8("\xE2\x82"));  // cut off
    CHECK_FALSE(is_utf8("\xE2(\xA1"));
    CHECK(valid_utf8_prefix("ab\xC3\xA9\xFFzz") == 4);
}

TEST_CASE("each byte that is not UTF-8 is replaced") {
    CHECK(replace_invalid_utf8("") == "");
    CHECK(replace_invalid_utf8("a\xC3\xA9z") == "a\xC3\xA9z");
    CHECK(replace_invalid_utf8("\xFF") == replacement_character);
    CHECK(replace_invalid_utf8("a\xE2\x82z\x80") == "a\xEF\xBF\xBD\xEF\xBF\xBDz\xEF\xBF\xBD");
}

TEST_CASE("base64 as in RFC 4648") {
    CHECK(to_base64("") == "");
    CHECK(to_base64("f") == "Zg==");
    CHECK(to_base64("fo") == "Zm8=");
    CHECK(to_base64("foo") == "Zm9v");
    CHECK(to_base64("\xFB\xFF\xFE") == "+//+");
}

TEST_CASE("an argument that is not UTF-8 becomes a text that holds its base64") {
    CHECK(exported_argument("\xC3\xA9") == "\xC3\xA9");
    CHECK(exported_argument("\xFF\xFE") == "Not UTF-8, base64 is: //4=");
    // 57 bytes make a line of 76 characters: RabbitMQ ends it, although nothing follows.
    CHECK(exported_argument(std::string(57, '\xFF')) ==
          "Not UTF-8, base64 is: " + std::string(76, '/') + "\n");
    CHECK(exported_argument(std::string(58, '\xFF')) ==
          "Not UTF-8, base64 is: " + std::string(76, '/') + "\n/w==");
}

TEST_CASE("code points are encoded and counted") {
    std::string text;
    for (const std::uint32_t code_point : {0x61U, 0xE9U, 0x20ACU, 0x1F407U}) {
        append_utf8(text, code_point);
    }
    CHECK(text == "a\xC3\xA9\xE2\x82\xAC\xF0\x9F\x90\x87");
    CHECK(count_code_points(text) == 4);
}

TEST_CASE("hexadecimal digits are read only as they are written") {
    CHECK(to_hex("\x01\xAB\xFF") == "01abff");
    CHECK(to_hex("\x01\xAB\xFF", LetterCase::upper) == "01ABFF");
    std::string bytes(3, '\0');
    CHECK(decode_hex("01abff", bytes));
    CHECK(bytes == "\x01\xAB\xFF");
    for (const char* other : {"01ABFF", "01abf", "01abff00", "01abfg", ""}) {
        CHECK_FALSE(decode_hex(other, bytes));
    }
}

TEST_CASE("sizes are formatted in powers of 1,000") {
    CHECK(format_bytes(0) == "0 B");
    CHECK(format_bytes(999) == "999 B");
    CHECK(format_bytes(1000) == "1.0 kB");
    CHECK(format_bytes(41'234'567) == "41.2 MB");
    CHECK(format_bytes(999'960) == "1.0 MB");
    CHECK(format_bytes(UINT64_MAX) == "18.4 EB");
    CHECK(megabytes(5'012'999'999) == "5012 MB");
}

TEST_CASE("texts are trimmed and joined") {
    CHECK(trimmed(" \ta b\r") == "a b");
    CHECK(trimmed("  ").empty());
    CHECK(trimmed("' a'", "'") == " a");
    CHECK(joined({}, ", ").empty());
    CHECK(joined({"a", "b", "c"}, ", ") == "a, b, c");
}

}  // namespace text_cases
