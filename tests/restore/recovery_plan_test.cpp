// The planner of `recover-cluster`. Each letter is a node.
#include "sidecar/lost_nodes/recovery_plan.hpp"

#include <catch2/catch.hpp>

namespace recovery_plan_cases {

using namespace hot_backup::cluster_recovery;

namespace {

Nodes nodes(std::string_view letters) {
    Nodes names;
    for (const char letter : letters) {
        names.insert(std::string(1, letter));
    }
    return names;
}

ServerView view(const char* node, const char* members, LogEnd last = {}, const char* joining = "") {
    return {node, nodes(members), last, nodes(joining)};
}

struct Row {
    const char* name;
    std::vector<ServerView> views;
    const char* lost;
    std::string expected;
};

}  // namespace

TEST_CASE("only a group without a majority is forced, on its most advanced survivor") {
    const std::string force = "no majority survives, force ";
    const std::vector<Row> rows{
        {"unaffected", {view("a", "ab"), view("b", "ab")}, "c", ""},
        {"two of three", {view("a", "abc"), view("b", "abc")}, "cd", "remove c"},
        {"three of five",
         {view("a", "abcde"), view("b", "abcde"), view("c", "abcde")},
         "de",
         "remove d, e"},
        {"one of three", {view("a", "abc")}, "bc", force + "a to lead"},
        {"half", {view("a", "abcd"), view("b", "abcd")}, "cd", force + "a to lead, then rejoin b"},
        {"longer log",
         {view("a", "abcde", {2, 7}), view("b", "abcde", {2, 8})},
         "cde",
         force + "b to lead, then rejoin a"},
        {"later term",
         {view("a", "abcde", {2, 9}), view("b", "abcde", {3, 8})},
         "cde",
         force + "b to lead, then rejoin a"},
        {"outdated view", {view("a", "abcd", {1, 4}), view("b", "abc", {1, 5})}, "cd", "remove c"},
        {"lost non-voter", {view("a", "ab", {}, "b")}, "b", "remove b"},
        {"surviving non-voter",
         {view("a", "abc", {1, 5}, "b"), view("b", "abc")},
         "c",
         force + "a to lead, then rejoin b"},
        {"interrupted", {view("a", "a", {3, 9}), view("b", "abcde", {2, 7})}, "cde", "rejoin b"},
    };
    for (const auto& row : rows) {
        INFO(row.name);
        CHECK(plan_text(plan_group(row.views, nodes(row.lost))) == row.expected);
    }
}

TEST_CASE("a survivor whose server was deleted has no vote, and rejoins") {
    CHECK(plan_text(plan_group({view("a", "abcd")}, nodes("cd"), nodes("b"))) ==
          "no majority survives, force a to lead, then rejoin b");
    CHECK(plan_text(plan_group({view("a", "abc"), view("b", "abc")}, nodes("d"), nodes("c"))) ==
          "remove c, then rejoin c");
    CHECK(plan_text(plan_group({view("a", "a")}, nodes("c"), nodes("b"))).empty());
}

TEST_CASE("a group with a missing survivor or two histories gets no plan") {
    const std::vector<Row> rows{
        {"no server", {}, "c", "no member is running"},
        {"not named", {view("a", "abc")}, "c", "member b is down, but not named as lost"},
        {"both forced", {view("a", "a"), view("b", "b")}, "c", "separate groups"},
        {"forced beside a majority",
         {view("a", "a", {3, 9}), view("b", "abc"), view("c", "abc")},
         "d",
         "separate groups"},
        {"the majority is ahead",
         {view("a", "a"), view("b", "abc", {3, 9}), view("c", "abc")},
         "d",
         "separate groups"},
    };
    for (const auto& row : rows) {
        INFO(row.name);
        CHECK_THROWS_WITH(plan_group(row.views, nodes(row.lost)), Catch::Contains(row.expected));
    }
}

}  // namespace recovery_plan_cases
