// What manifests say about the message log: a cluster's slice, retention, and the logged period.
#include "sidecar/repository/maintenance/cluster_slice.hpp"
#include "sidecar/repository/maintenance/log_window.hpp"
#include "sidecar/repository/maintenance/logged_period.hpp"

#include <catch2/catch.hpp>

#include <deque>

namespace message_log_cases {

using namespace hot_backup;
using namespace std::chrono_literals;

namespace {

Timestamp at(int second) {
    return Timestamp{std::chrono::seconds(second)};
}

SliceSummary slice(int from, std::vector<LogGap> gaps = {}) {
    return {.pattern = "^orders", .keep = 100s, .from = at(from), .gaps = std::move(gaps)};
}

LogGap gap(const std::string& queue, int from, int to, std::vector<std::string> others = {}) {
    return {"a", "/", queue, at(from), at(to), "killed", std::move(others)};
}

std::string span(const auto& period) {
    return std::to_string((period.from - at(0)) / 1s) + '-' +
           std::to_string((period.to - at(0)) / 1s);
}

std::string spans(const std::vector<LogGap>& gaps) {
    std::string text;
    for (const LogGap& one : gaps) {
        text += '[' + span(one) + ']';
    }
    return text;
}

using Slice = std::optional<SliceSummary>;

SliceSummary merged(const Slice& a, const Slice& b, const Slice& c, bool missing = false) {
    const auto whole =
        merge_slices({{"a", at(20), a}, {"b", at(20), b}, {"c", at(20), c}}, at(20), missing);
    REQUIRE(whole);
    return whole.value_or(SliceSummary());
}

class Backups {
public:
    // `nodes`: one letter each. Several make a backup of the cluster of a, b and c.
    BackupOrigin& add(int instant, Slice stored, const std::string& nodes = "a") {
        BackupOrigin& backup = origins_.emplace_back();
        backup.instant = at(instant);
        backup.message_log = std::move(stored);
        backup.position = all_.size();
        backup.name = nodes;
        backup.of_cluster = nodes.size() > 1;
        if (backup.of_cluster) {
            backup.members = {"a", "b", "c"};
        }
        for (const char node : nodes) {
            backup.nodes[std::string(1, node)] = {};
        }
        all_.push_back(&backup);
        return backup;
    }

    // L: a slice of the log. S: its start.
    std::string roles(int time) const {
        std::string text;
        for (const LogRole role : log_roles(all_, at(time))) {
            text += std::string_view("-LS").at(static_cast<std::size_t>(role));
        }
        return text;
    }

    std::string period(int time, const std::optional<LoggedPeriodFilter>& filter = {}) const {
        const auto found = find_logged_period(all_, at(time), filter);
        return !found ? "none"
                      : span(*found) + spans(found->gaps) + std::string(found->unlisted_gaps, '+');
    }

private:
    std::deque<BackupOrigin> origins_;
    std::vector<const BackupOrigin*> all_;
};

const LoggedPeriodFilter classic{{"/", "orders.classic"}, true};
const LoggedPeriodFilter quorum{{"/", "orders"}, false};

}  // namespace

TEST_CASE("a cluster has a slice if any part has one") {
    CHECK_FALSE(merge_slices({{"a", at(20), {}}}, at(20), false));
    auto restored = slice(10);
    restored.has_restores = true;
    restored.bytes = 5;
    const auto whole = merged(restored, restored, slice(0));
    CHECK(whole.has_restores);
    CHECK(whole.bytes == 10);
    CHECK(whole.from == at(10));
    CHECK(whole.gaps.empty());
    CHECK(spans(merged(slice(10), slice(10), slice(15)).gaps) == "[10-15]");
    const auto partial = merged(slice(10), {}, slice(10));
    CHECK(spans(partial.gaps) == "[10-20]");
    CHECK(partial.gaps.at(0).node == "b");
}

TEST_CASE("a hole in a member's log is a gap only if no other member fills it") {
    const auto a = slice(10, {gap("orders", 11, 15, {"b", "c"})});
    const auto b = slice(10, {gap("orders", 12, 18, {"a", "c"})});
    const auto c = [](const std::string& queue, int from) {
        return slice(10, {gap(queue, from, 19, {"a", "b"})});
    };
    CHECK(merged(a, b, slice(10)).gaps.empty());
    CHECK(merged(a, b, c("other", 13)).gaps.empty());
    CHECK(merged(a, b, c("orders", 16)).gaps.empty());
    CHECK(spans(merged(a, b, c("orders", 13)).gaps) == "[13-15]");
    CHECK(spans(merged(a, b, {}).gaps) == "[10-20][12-15]");
    auto truncated = slice(10);
    truncated.unlisted_gaps = 1;
    CHECK(spans(merged(a, b, truncated).gaps) == "[12-15]");
}

TEST_CASE("the many holes of a returning member neither count as gaps nor hide one") {
    auto returned = slice(0);
    for (int queue = 0; queue < 60; ++queue) {
        returned.add_gap(gap(std::to_string(queue), 1, 15, {"b", "c"}));
    }
    returned.add_gap(gap("", 1, 2));
    const auto whole = merged(returned, slice(10), slice(10));
    CHECK(spans(whole.gaps) == "[1-2]");
    CHECK(whole.unlisted_gaps == 0);
    CHECK(merged(returned, slice(10), {}).unlisted_gaps == 11);
    CHECK(merged(returned, slice(10), slice(10), true).unlisted_gaps == 11);
}

TEST_CASE("the log needs the slices within keep, and the backup before them") {
    Backups backups;
    backups.add(1, {});
    backups.add(2, {});
    CHECK(backups.roles(2) == "--");
    backups.add(10, slice(5));
    backups.add(20, slice(10));
    CHECK(backups.roles(109) == "-SLL");
    CHECK(backups.roles(110) == "--SL");
    CHECK(backups.roles(120) == "---S");

    auto changed = slice(20);
    changed.keep = 5s;
    SECTION("a lower keep applies to earlier slices") {
        backups.add(30, changed);
        CHECK(backups.roles(30) == "---SL");
    }
    SECTION("but not to those of another node or timeline") {
        backups.add(30, changed, "b");
        backups.add(31, changed).timeline = "restored";
        CHECK(backups.roles(31) == "-SLLLL");
    }
    SECTION("the log is turned off") {
        backups.add(30, {});
        CHECK(backups.roles(30) == "-SLL-");
        CHECK(backups.roles(120) == "-----");
    }
    SECTION("a backup fails to store its slice") {
        backups.add(30, {});
        backups.add(40, slice(20));
        CHECK(backups.roles(135) == "---SSL");
        CHECK(backups.period(40) == "5-40");
    }
}

TEST_CASE("the logged period names the gaps within keep, and starts after older ones") {
    Backups backups;
    CHECK(backups.period(0) == "none");
    backups.add(10, slice(5, {gap("", 6, 7), gap("orders", 8, 9)}));
    backups.add(30, slice(20));
    CHECK(backups.period(30) == "5-30[6-7][8-9][10-20]");
    CHECK(backups.period(30, classic) == "5-30[6-7][10-20]");
    CHECK(backups.period(30, quorum) == "5-30[8-9][10-20]");
    CHECK(backups.period(30, {{{"other", "orders"}}}) == "5-30[10-20]");
    CHECK(backups.period(30, {{{"/", "audit"}}}) == "none");
    CHECK(backups.period(110) == "9-30[10-20]");
    CHECK(backups.period(130) == "20-30");

    SECTION("unlisted gaps may be those of any queue") {
        auto truncated = slice(30);
        truncated.unlisted_gaps = 2;
        backups.add(40, truncated);
        CHECK(backups.period(130, quorum) == "20-40++");
        CHECK(backups.period(140, quorum) == "40-40");
    }
    SECTION("a queue is deselected for a while") {
        auto other = slice(30);
        other.pattern = "^audit";
        backups.add(40, other);
        CHECK(backups.period(130, quorum) == "20-30");
        backups.add(50, slice(40));
        CHECK(backups.period(130, quorum) == "20-50[30-40][40-50]");
    }
    SECTION("a rollback is a gap, and a concurrent timeline is ignored") {
        backups.add(38, slice(30)).sequence = 2;
        BackupOrigin& restored = backups.add(40, slice(35));
        restored.timeline = restored.head = "restored";
        restored.head_since = 1;
        CHECK(backups.period(130) == "20-40[30-35]");
    }
}

TEST_CASE("a cluster's logged period starts when its last node has turned the log on") {
    Backups backups;
    const auto staggered = merged(slice(10), slice(10), slice(15));
    SECTION("which is no gap") {
        backups.add(20, staggered, "abc");
        CHECK(backups.period(20) == "15-20");
    }
    SECTION("other gaps of the first slice remain") {
        backups.add(20, merged(slice(10, {gap("", 10, 17)}), {}, slice(10)), "abc");
        CHECK(backups.period(20) == "10-20[10-17][10-20]");
    }
    SECTION("a late start in a later slice is a gap") {
        backups.add(10, slice(5), "abc");
        backups.add(20, staggered, "abc");
        CHECK(backups.period(20) == "5-20[10-15]");
    }
}

TEST_CASE("a missing node is a gap of classic queues until its spool is stored") {
    Backups backups;
    backups.add(10, slice(5), "abc").instant -= 3ms;
    backups.add(20, slice(10), "ab");
    backups.add(30, slice(20), "ab");
    CHECK(backups.period(30, classic) == "5-30[10-30]");
    CHECK(backups.period(30, quorum) == "5-30");
    BackupOrigin& complete = backups.add(40, slice(30), "abc");
    CHECK(backups.period(40) == "5-40");
    CHECK(backups.roles(135) == "S-SL");
    complete.nodes["c"].instance = "replaced";
    CHECK(backups.period(40) == "5-40[10-30]");
}

TEST_CASE("a member's own backup between two cluster backups leaves no gap") {
    Backups backups;
    backups.add(10, slice(5), "abc");
    backups.add(15, slice(10));
    backups.add(20, merged(slice(15), slice(10), slice(10)), "abc");
    CHECK(backups.period(20) == "5-20");
}

}  // namespace message_log_cases
