// The terms that libei alone would change or misread. Each case shows libei's behaviour beside the
// codec's: if the former changes on all supported systems, the codec's special handling can go.
#include "erlang_port/external_term.hpp"
#include "tests/erlang_port/recorded.hpp"

#include <ei.h>
#include <catch2/catch.hpp>

#include <array>

namespace libei_cases {

using namespace erlang;
using namespace std::string_literals;
using recorded::from_hex;
using recorded::to_hex;

namespace {

std::string by_codec(const Term& term) {
    std::string bytes;
    encode_item(term, bytes);
    return to_hex(bytes);
}

std::string by_libei(auto encode, auto value) {
    std::array<char, 256> bytes{};
    int length = 0;
    REQUIRE(encode(bytes.data(), &length, value) == 0);
    return to_hex(std::string(bytes.data(), static_cast<std::size_t>(length)));
}

template <class Identifier>
void check_identifier(const std::string& hex, int (*decode)(const char*, int*, Identifier*),
                      int (*encode)(char*, int*, const Identifier*)) {
    const auto bytes = from_hex(hex);
    Identifier identifier{};
    int index = 0;
    REQUIRE(decode(bytes.data(), &index, &identifier) == 0);
    CHECK(by_libei(encode, &identifier) != hex);
    CHECK(by_codec(decode_item(bytes)) == hex);
    if constexpr (std::is_same_v<Identifier, erlang_fun>) {
        free_fun(&identifier);
    }
}

}  // namespace

TEST_CASE("libei encodes integers of 29 to 32 bits as big ones") {
    const std::vector<std::pair<std::int64_t, std::string>> widened{{134'217'728, "6208000000"},
                                                                    {-134'217'729, "62f7ffffff"},
                                                                    {2'147'483'647, "627fffffff"},
                                                                    {-2'147'483'648, "6280000000"}};
    for (const auto& [value, by_erlang] : widened) {
        CHECK(by_libei(ei_encode_longlong, value).starts_with("6e04"));
        CHECK(by_codec(value) == by_erlang);
    }
    CHECK(by_codec(std::int64_t{134'217'727}) == "6207ffffff");
    CHECK(by_codec(std::int64_t{-134'217'728}) == "62f8000000");
    CHECK(by_codec(std::int64_t{2'147'483'648}) == "6e040000000080");
    CHECK(by_codec(std::int64_t{-2'147'483'649}) == "6e040101000080");
}

TEST_CASE("libei changes the identifiers that Erlang 25 writes") {
    const std::string name = "64000161";  // in Latin-1
    check_identifier("58" + name + "000000010000000200000003", ei_decode_pid, ei_encode_pid);
    check_identifier("59" + name + "0000000100000003", ei_decode_port, ei_encode_port);
    check_identifier("5a0001" + name + "0000000300000001", ei_decode_ref, ei_encode_ref);
    check_identifier("71" + name + name + "6102", ei_decode_fun, ei_encode_fun);
}

TEST_CASE("libei returns an atom as a C string, which ends at a zero byte") {
    for (const auto* hex : {"6400036100e9", "73036100e9", "77046100c3a9", "7600046100c3a9"}) {
        const auto bytes = from_hex(hex);
        std::array<char, MAXATOMLEN> name{};
        int index = 0;
        REQUIRE(ei_decode_atom(bytes.data(), &index, name.data()) == 0);
        CHECK(name.data() == "a"s);
        CHECK(decode_item(bytes) == atom("a\0\xc3\xa9"s));
        CHECK(by_codec(decode_item(bytes)) == "77046100c3a9");
    }
}

TEST_CASE("libei reads beyond an old float that has no padding") {
    const auto item = "c" + std::string(30, '0') + "1";
    const auto memory = item + "5";
    int index = 0;
    double value = 0;
    REQUIRE(ei_decode_double(memory.data(), &index, &value) == 0);
    CHECK(value == 15.0);
    CHECK(decode_item(std::string_view(memory).substr(0, item.size())) == Term(1.0));
}

}  // namespace libei_cases
