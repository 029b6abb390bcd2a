#include "sidecar/transfer/messages/content_filter.hpp"

#include <catch2/catch.hpp>

#include <string>

namespace message_choice_cases {

namespace {

using namespace std::string_literals;

std::string numbers(const std::string& text) {
    const auto ranges = hot_backup::parse_numbers(text);
    if (!ranges) {
        return "none";
    }
    std::string all;
    for (const auto& [first, last] : *ranges) {
        all += std::to_string(first) + "-" + std::to_string(last) + " ";
    }
    return all;
}

TEST_CASE("numbers of messages are read in any order") {
    CHECK(numbers("7") == "7-7 ");
    CHECK(numbers("9,3,5-6") == "3-3 5-6 9-9 ");
    CHECK(numbers("5-9,7-12,6") == "5-12 ");
    for (const char* text :
         {"", ",", "1,", "0", "a", "1-", "-1", "3-2", "1 ,2", "1.5", "99999999999999999999"}) {
        CAPTURE(text);
        CHECK(numbers(text) == "none");
    }
}

TEST_CASE("a text is looked for in the body and in what a publisher has written") {
    // content type, and a header "color" with the text "green"
    const hot_backup::Message message{"exchange", "key",
                                      "\xA0\0\3a/b\0\0\0\x10\5colorS\0\0\0\5green"s, "the body"};
    for (const char* text : {"body", "a/b", "color", "green"}) {
        CAPTURE(text);
        CHECK(hot_backup::ContentFilter({.text = text}).test(message).matches);
    }
    for (const char* text : {"Body", "content_type", "colorS", "exchange"}) {
        CAPTURE(text);
        CHECK_FALSE(hot_backup::ContentFilter({.text = text}).test(message).matches);
    }
}

}  // namespace

}  // namespace message_choice_cases
