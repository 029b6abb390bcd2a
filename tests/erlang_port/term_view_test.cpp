// TermView reads terms in place.
#include "erlang_port/term_view.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/error.hpp"

#include <catch2/catch.hpp>

#include <vector>

namespace term_view_cases {

using namespace std::string_view_literals;
using erlang::TermView;
using hot_backup::Error;

TEST_CASE("a view reads the elements of a tuple, and ends with its term") {
    std::string bytes;
    erlang::encode_message(erlang::tuple({erlang::Atom{"entry"}, std::int64_t{-5'000'000'000},
                                          erlang::binary("body")}),
                           bytes);
    const auto size = bytes.size();
    bytes += "more";
    const auto view = TermView::of_message(bytes);
    CHECK(view.bytes().size() == size - 1);
    CHECK(view.is_record("entry"));
    CHECK(view.arity() == 3);
    CHECK(view[1].integer() == -5'000'000'000);
    CHECK(view[2].binary() == "body");
    CHECK_THROWS_AS(view[3], Error);
    CHECK_THROWS_AS(view[2].integer(), Error);
    for (std::size_t length = 0; length < size; ++length) {
        CHECK_THROWS_AS(TermView::of_message(bytes.substr(0, length)), Error);
    }
}

TEST_CASE("a view walks strings and improper lists") {
    std::vector<std::int64_t> seen;
    const auto note = [&](TermView item) { seen.push_back(item.integer()); };
    CHECK_FALSE(TermView::of_message("\x83\x6b\0\2\1\xff"sv).for_each(note));
    const auto tail = TermView::of_message("\x83\x6c\0\0\0\1\x61\7\x61\x08"sv).for_each(note);
    CHECK(seen == std::vector<std::int64_t>{1, 255, 7});
    REQUIRE(tail);
    CHECK(tail->integer() == 8);
}

TEST_CASE("a view finds the atom keys of a map") {
    const auto map = TermView::of_message("\x83\x74\0\0\0\2\x61\1\x61\2\x77\1k\x61\3"sv);
    REQUIRE(map.find("k"));
    CHECK(map.find("k")->integer() == 3);
    CHECK_FALSE(map.find("other"));
}

TEST_CASE("a view refuses an integer beyond 64 bits") {
    CHECK_THROWS_AS(TermView::of_message("\x83\x6e\x09\0\0\0\0\0\0\0\0\0\1"sv).integer(), Error);
}

}  // namespace term_view_cases
