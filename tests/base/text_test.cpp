#include "sidecar/base/text.hpp"

#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/unicode.hpp"

#include <catch2/catch.hpp>

#include <cctype>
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

TEST_CASE("base64 is decoded strictly") {
    std::string bytes;
    for (int value = 0; value < 256; ++value) {
        CHECK(from_base64(to_base64(bytes)) == bytes);
        bytes += static_cast<char>(value);
        const char sign = static_cast<char>(value);
        const bool is_digit = std::isalnum(value) != 0 || sign == '+' || sign == '/';
        for (std::size_t at = 0; at < 8; ++at) {
            std::string text(8, 'A');
            text[at] = sign;
            CAPTURE(value, at);
            CHECK(from_base64(text).has_value() == (is_digit || (sign == '=' && at == 7)));
        }
    }
    for (const char* text : {"Zg", "Zg=", "Z===", "====", "Zg==Zg==", "Zg=A", "    Zm9v", "    ",
                             "Zm9v\r\n\r\n", "Zm9v----", "Zg==\n"}) {
        CAPTURE(text);
        CHECK_FALSE(from_base64(text));
    }
}

TEST_CASE("a text file is decoded alike, whole and in blocks of any size") {
    using namespace std::string_literals;
    const std::string text = "a\xE2\x82\xAC\xF0\x9F\x90\x87\n";
    const std::string little = "\xFF\xFE\x61\0\xAC\x20\x3D\xD8\x07\xDC\n\0"s;
    CHECK(to_utf16_file(text) == little);
    struct Case {
        std::string file;
        std::string text;
        bool fails = false;
    };
    for (const Case& one :
         {Case{text, text}, Case{"\xEF\xBB\xBF" + text, text}, Case{little, text},
          Case{"\xFE\xFF\0\x61\x20\xAC\xD8\x3D\xDC\x07\0\n"s, text}, Case{"", ""},
          Case{"\xFF\xFE", ""}, Case{"\xEF\xBB", "\xEF\xBB"}, Case{"\xFFx", "\xFFx"},
          Case{little + "x", text, true}, Case{little + "\x3D\xD8", text, true},
          Case{little + "\x3D\xD8x\0"s, text, true}, Case{little + "\x07\xDCx\0"s, text, true}}) {
        CAPTURE(to_hex(one.file));
        CHECK(decode_text_file(one.file) == (one.fails ? one.file : one.text));
        for (std::size_t size = 1; size <= one.file.size(); ++size) {
            TextDecoder decoder;
            std::string decoded;
            for (std::size_t at = 0; at < one.file.size(); at += size) {
                decoded += decoder.decode(one.file.substr(at, size), false);
            }
            decoded += decoder.decode("", true);
            CHECK(decoded == one.text);
            CHECK(decoder.has_failed() == one.fails);
        }
    }
}

TEST_CASE("a UUID is random, and of version 4") {
    CHECK_THAT(random_uuid(), Catch::Matches("[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-"
                                             "[89ab][0-9a-f]{3}-[0-9a-f]{12}"));
    CHECK(random_uuid() != random_uuid());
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
    CHECK(code_points(text + "\xE9x") == U"a\u00E9\u20AC\U0001F407\u00E9x");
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
