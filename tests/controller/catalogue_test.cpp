// The list of backups that a worker keeps for the plugin, fed with lines as `list` prints them.
#include "sidecar/base/error.hpp"
#include "sidecar/cli/worker/catalogue_queries.hpp"

#include <catch2/catch.hpp>

#include <format>

namespace catalogue_cases {
namespace {

using namespace hot_backup;
using Lines = std::vector<Json>;
using Texts = std::vector<std::string>;

Json stamp_line(const std::string& stamp, bool has_changed = true) {
    return {{"message_type", "stamp"}, {"stamp", stamp}, {"changed", has_changed}};
}

Json names_line(const Texts& ids) {
    return {{"message_type", "names"}, {"backups", ids}};
}

Json backup_line(const std::string& id, int minute, const Json& more = Json::object()) {
    Json line{{"message_type", "summary"},
              {"backup", id},
              {"instant", std::format("2027-01-08T10:{:02}:00.000000Z", minute)},
              {"bytes", minute},
              {"new_bytes", 1},
              {"tags", Json::array()}};
    line.update(more);
    return line;
}

const Json intact{
    {"verified", {{"when", "2027-01-08T11:00:00Z"}, {"outcome", "intact"}, {"findings", 0}}}};

struct Listed {
    // Without a stamp, `list` prints `all`, and otherwise `changes`.
    void refresh(const Lines& changes = {}) {
        catalogue.refresh([&](const std::string& stamp, const auto& sink) {
            stamps.push_back(stamp);
            for (const auto& line : stamp == "none" ? all : changes) {
                sink(line.dump());
            }
        });
    }
    void list(Lines lines) {
        all = std::move(lines);
        all.insert(all.begin(), stamp_line("1"));
        refresh();
    }
    Texts page(Json query = Json::object()) const {
        query["kind"] = "page";
        Texts items;
        for (const auto& item : answer(query)) {
            items.push_back(item.at("backup").get<std::string>() + item.at("bytes").dump());
        }
        return items;
    }
    Json answer(const Json& query) const {
        return Json::parse(answer_query(catalogue, query).at("text").get<std::string>());
    }

    BackupCatalogue catalogue;
    Lines all;
    Texts stamps;
};

}  // namespace

TEST_CASE_METHOD(Listed, "the list is kept until the repository changes") {
    list({backup_line("a", 1),
          {{"message_type", "repository"}, {"free_bytes", 1}, {"used_bytes", 3}}});
    refresh({stamp_line("1", false), {{"message_type", "repository"}, {"free_bytes", 2}}});
    CHECK(stamps == Texts{"none", "1"});
    CHECK(page() == Texts{"a1"});
    CHECK(catalogue.summary()["repository"]["free_bytes"] == 2);
    CHECK(catalogue.summary()["repository"]["used_bytes"] == 3);
}

TEST_CASE_METHOD(Listed, "of a known list, only the changes are read") {
    list({backup_line("a", 1), backup_line("b", 1)});
    // One went, one was marked, one came.
    refresh({stamp_line("2"), names_line({"b", "c"}), backup_line("b", 2), backup_line("c", 2)});
    CHECK(page() == Texts{"c2", "b2"});
    // Nothing is known of one, so all are read again.
    refresh({stamp_line("3"), names_line({"b", "d"})});
    CHECK(page() == Texts{"b1", "a1"});
    CHECK(stamps == Texts{"none", "1", "2", "none"});
}

TEST_CASE_METHOD(Listed, "the summary does not grow with the list") {
    const auto summary_size = [&](int count) {
        Lines lines;
        Texts others;
        for (int number = 0; number < count; ++number) {
            const auto id = std::format("{:06}", number);
            lines.push_back(backup_line(id, 1, {{"cut", {{"pause_us", 5}}}}));
            if (number % 2 == 0) {
                others.push_back(id);
            }
        }
        lines.push_back({{"message_type", "assessment"},
                         {"relations", {{"other_node", others}}},
                         {"skipped", others}});
        catalogue = {};
        list(lines);
        CHECK(catalogue.summary()["own"] == count / 2);
        return catalogue.summary().dump().size();
    };
    CHECK(summary_size(8000) == summary_size(2000));
}

TEST_CASE_METHOD(Listed, "a drill takes the node's newest verified backup that can boot") {
    auto not_bootable = backup_line("c", 3, intact);
    not_bootable["bootable"] = false;
    list({backup_line("a", 1, intact),
          backup_line("b", 2, intact),
          not_bootable,
          backup_line("d", 4),
          backup_line("e", 5, intact),
          {{"message_type", "assessment"}, {"relations", {{"other_node", {"e"}}}}}});
    CHECK(catalogue.summary()["to_drill"] == "b");
    CHECK(catalogue.summary()["newest"]["backup"] == "d");
}

TEST_CASE_METHOD(Listed, "a page is filtered, sorted and cut") {
    list({backup_line("a", 30, {{"tags", {"Größe"}}}), backup_line("b", 10), backup_line("c", 20)});
    CHECK(page({{"offset", 1}, {"limit", 1}}) == Texts{"b10"});
    CHECK(page({{"offset", 9}, {"limit", 1}}).empty());
    CHECK(page({{"sort", "bytes"}, {"sort_reverse", true}}) == Texts{"a30", "c20", "b10"});
    CHECK(page({{"sort", "tags.no.such"}}) == Texts{"c20", "b10", "a30"});
    CHECK(page({{"from", "b"}, {"to", "b"}}) == Texts{"b10"});
    CHECK(page({{"name", "GRÖ"}}) == Texts{"a30"});
    CHECK(page({{"name", "04:50:00 UTC-05:30"}, {"utc_offset", -330}}) == Texts{"c20"});
    CHECK(page({{"name", "^[ab]$"}, {"use_regex", true}}) == Texts{"b10", "a30"});
    CHECK_THROWS_AS(page({{"name", "("}, {"use_regex", true}}), Error);
}

TEST_CASE_METHOD(Listed, "the filter finds protected backups, and their reasons") {
    const auto protection = [](const char* reason) {
        return Json{{"protected", true}, {"protection", {{"reason", reason}}}};
    };
    list({backup_line("a", 1, protection("Legal hold")), backup_line("b", 2, protection("")),
          backup_line("c", 3, {{"protection", nullptr}})});
    CHECK(page({{"name", "kept"}}) == Texts{"b2", "a1"});
    CHECK(page({{"name", "legal"}}) == Texts{"a1"});
}

TEST_CASE_METHOD(Listed, "latest is the newest readable backup, or the last one before a time") {
    list({backup_line("a", 1),
          backup_line("b", 2),
          {{"message_type", "summary"}, {"backup", "c"}, {"unreadable", "it is corrupt"}}});
    Json query{{"kind", "latest"}, {"purpose", "read"}};
    CHECK(answer_query(catalogue, query) == Json{{"backup", "b"}, {"unreadable", {"c"}}});
    const auto first = parse_timestamp("2027-01-08T10:01:00Z").value().time_since_epoch();
    query["at"] = first / std::chrono::milliseconds(1);
    CHECK(answer_query(catalogue, query)["backup"] == "a");
    query["at"] = first / std::chrono::milliseconds(1) - 1;
    CHECK(answer_query(catalogue, query)["backup"].is_null());
}

TEST_CASE_METHOD(Listed, "the timeline has points until its stamp is known, or buckets") {
    list({backup_line("a", 0), backup_line("b", 1), backup_line("c", 10)});
    CHECK(answer({{"kind", "timeline"}})["backups"].size() == 3);
    CHECK(answer({{"kind", "timeline"}, {"unless", "1"}})["changed"] == false);
    const auto timeline = answer({{"kind", "timeline"}, {"buckets", 5}});
    REQUIRE(timeline["buckets"].size() == 2);
    CHECK(timeline["buckets"][0]["count"] == 2);
    CHECK(timeline["buckets"][0]["until"] == "2027-01-08T10:02:00.000Z");
    CHECK(timeline["buckets"][1]["until"] == timeline["last"]);
}

}  // namespace catalogue_cases
