// What stores answer, and what damage makes of it.
#include "sidecar/storage/http/xml.hpp"

#include "sidecar/base/error.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace xml_cases {

using namespace hot_backup;

namespace {

constexpr std::string_view listing = R"(<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE ListBucketResult>
<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/" note='a > b'>
  <!-- a comment with <tags> -->
  <Name>backups</Name><Prefix/>
  <Contents><Key>a &amp; b&#x1;&#252;</Key><Size>5</Size></Contents>
  <Contents><Key><![CDATA[<raw>]]></Key><s3:Size xmlns:s3="x" >6</s3:Size></Contents>
</ListBucketResult>
)";

// The same tree as text again.
std::string written(const XmlElement& element) {
    std::string text = '<' + element.name + '>' + xml_escape(element.text);
    for (const XmlElement& child : element.children) {
        text += written(child);
    }
    return text + "</" + element.name + '>';
}

bool is_refused(std::string_view text) {
    try {
        parse_xml(text);
        return false;
    } catch (const Error&) {
        return true;
    }
}

}  // namespace

TEST_CASE("answers in XML are read") {
    const XmlElement root = parse_xml(listing);
    CHECK(root.name == "ListBucketResult");
    CHECK(root["Name"] == "backups");
    CHECK(root["Prefix"].empty());
    CHECK(root["Nothing"].empty());
    REQUIRE(root.children.size() == 4);
    CHECK(root.children[2]["Key"] == "a & b\x01ü");
    CHECK(root.children[3]["Key"] == "<raw>");
    CHECK(root.children[3]["Size"] == "6");
}

TEST_CASE("a key in XML keeps every byte") {
    using namespace std::string_literals;
    for (const auto& key : {" "s, " a\r\n\tb "s, "a\0b"s, "<&amp;>"s, "\xFF"s}) {
        CHECK(parse_xml("\xEF\xBB\xBF<a>" + xml_escape(key) + "</a>\n").text == key);
    }
}

TEST_CASE("what is no XML is refused") {
    for (const char* text : {"", "text", "<a>", "<a></b>", "<a>&unknown;</a>", "<a>&#x110000;</a>",
                             "<a>&#;</a>", "<a", "<a b='>", "<>x</>", "<a/><b/>", "<!-- never ends",
                             "<a/>text", "text<a/>", "<a>b & c</a>", "<a><b>cut</b>"}) {
        INFO(text);
        CHECK(is_refused(text));
    }
    std::string deep;
    for (int n = 0; n < 100'000; ++n) {
        deep += "<a>";
    }
    CHECK(is_refused(deep));
}

TEST_CASE("damaged XML is refused or harmless") {
    std::mt19937 random(20'261'224);  // a fixed seed: a failure can be had again
    const auto pick = [&random](std::size_t bound) { return random() % bound; };
    static constexpr int rounds = 50'000;
    int taken = 0;
    for (int round = 0; round < rounds; ++round) {
        std::string text(listing);
        for (auto changes = pick(3) + 1; changes > 0 && !text.empty(); --changes) {
            const auto at = pick(text.size());
            switch (pick(4)) {
                case 0:
                    text[at] = "<>/&;'\"![]-?x#\0"[pick(15)];
                    break;
                case 1:
                    text.erase(at, pick(8) + 1);
                    break;
                case 2:
                    text.insert(at, text.substr(pick(text.size()), pick(16)));
                    break;
                default:
                    text.resize(at);
            }
        }
        // An allocation of exactly this size, so that a look beyond the end is seen.
        const std::vector<char> exact(text.begin(), text.end());
        try {
            const XmlElement root = parse_xml({exact.data(), exact.size()});
            ++taken;
            const std::string once = written(root);
            if (written(parse_xml(once)) != once) {
                FAIL("the round trip changed " << text);
            }
        } catch (const Error&) {
        }
    }
    CHECK(taken > rounds / 100);
    CHECK(taken < rounds * 9 / 10);
}

}  // namespace xml_cases
