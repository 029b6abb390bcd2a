// Which backups retention keeps for an undo, when it thins the last day.
#include "sidecar/repository/maintenance/undo_window.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/lasting_bindings.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/undo/log/undo_slicer.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/repository/memory_file_system.hpp"

#include <catch2/catch.hpp>

#include <deque>

namespace undo_window_cases {
namespace {

using namespace hot_backup;
using namespace repository_test;
using namespace std::chrono_literals;
using Indexes = std::vector<std::size_t>;

UndoContent content_of(char letter) {
    return letter == 'E' ? UndoContent::needed
                         : (letter == '.' ? UndoContent::quiet : UndoContent::unknown);
}

// One backup a minute: `E` has an event and `.` is quiet. `t` has a table that its log does not
// describe, and `-` has none.
struct History {
    explicit History(std::string text) : letters(std::move(text)) {
        for (const char letter : letters) {
            auto& origin = origins.emplace_back();
            origin.instant = time += 1min;
            origin.nodes = {{"a", {}}, {"b", {}}};
            backups.push_back({&origin, content_of(letter)});
        }
    }

    Indexes needed() {
        const auto may_have_table = [&](std::size_t index) {
            ++lists_read;
            return letters[index] == 't';
        };
        const auto has_lost_bindings = [&](std::size_t) {
            ++comparisons;
            return proof;
        };
        return needed_for_undo(backups, time, {may_have_table, has_lost_bindings});
    }

    std::string letters;
    Timestamp time = sample_time();
    std::deque<BackupOrigin> origins;
    std::vector<UndoCandidate> backups;
    unsigned lists_read = 0;
    std::optional<bool> proof;  // of every comparison of bindings
    std::size_t comparisons = 0;
};

Summary part_with(char letter) {
    Summary summary;
    if (letter != '-') {
        const auto event = letter == 'E' ? undo_needed_event : undo_quiet_event;
        summary.log.push_back({sample_time(), std::string(event), "text"});
    }
    return summary;
}

}  // namespace

TEST_CASE("an event keeps its backup and the two before it, for a day") {
    History history("....E....E.");
    CHECK(history.needed() == Indexes{2, 3, 4, 7, 8, 9});
    CHECK(history.lists_read == 0);
    history.time += 24h;
    CHECK(history.needed().size() == 6);
    history.time = history.origins[4].instant + 25h;
    CHECK(history.needed() == Indexes{7, 8, 9});
    CHECK(History("E..").needed() == Indexes{0});
}

TEST_CASE("an event keeps the last backups of a node that was down") {
    History history("......E");
    for (const auto index : Indexes{3, 4, 5}) {
        history.origins[index].nodes.erase("b");
    }
    CHECK(history.needed() == Indexes{1, 2, 4, 5, 6});
}

TEST_CASE("a table that no log describes counts as an event") {
    CHECK(History("----t--").needed() == Indexes{2, 3, 4});

    History history("-ttttt");
    for (auto& backup : history.backups) {
        backup.is_kept = &backup != &history.backups.front();
    }
    CHECK(history.needed() == Indexes{0});
    CHECK(history.lists_read == 3);
}

TEST_CASE("the backups around a deleted definition are kept") {
    const auto needed_after = [](const Counts& counts) {
        History history(".....");
        for (std::size_t index = 0; index < 5; ++index) {
            history.backups[index].counts = index < 3 ? Counts{2, 2, 2, 2, 2, 2} : counts;
        }
        return history.needed();
    };
    for (const auto count : {&Counts::vhosts, &Counts::users, &Counts::exchanges, &Counts::bindings,
                             &Counts::policies}) {
        Counts counts{2, 2, 2, 2, 2, 2};
        counts.*count = 1;
        CHECK(needed_after(counts) == Indexes{2, 3});
        counts.*count = 3;
        CHECK(needed_after(counts).empty());
    }
    // An excluded queue, and its binding.
    CHECK(needed_after({2, 2, 1, 2, 1, 2}).empty());
}

TEST_CASE("the metadata decides whether a binding was deleted, and not the count") {
    History history("....");
    history.proof = false;
    history.backups[1].counts.bindings = 5;
    CHECK(history.needed().empty());
    CHECK(history.comparisons == 2);

    // Clients hide the deletion: the count rises, or stays.
    history.proof = true;
    history.backups[2].counts.bindings = history.backups[3].counts.bindings = 5;
    CHECK(history.needed() == Indexes{0, 1});
    history.backups[3].metadata_items = 1;
    CHECK(history.needed() == Indexes{0, 1, 2, 3});
}

TEST_CASE("beyond the bound of comparisons, the oldest backups are kept by their counts") {
    History history(std::string(most_binding_comparisons + 2, '.'));
    history.proof = false;
    for (std::uint64_t bindings = 1000; auto& backup : history.backups) {
        backup.counts.bindings = --bindings;
    }
    CHECK(history.needed() == Indexes{0, 1});
    CHECK(history.comparisons == most_binding_comparisons);
}

TEST_CASE("only a lost binding of a remaining, recorded queue or of an exchange counts") {
    const QueueName orders{"/", "orders"};
    const QueueName session{"/", "mqtt-subscription-1"};
    const LastingBindings earlier{{{orders, {1, 2}}, {session, {3}}}, {4}};
    CHECK_FALSE(has_lost_bindings(earlier, earlier, ""));
    CHECK_FALSE(has_lost_bindings(earlier, {{{orders, {1, 2, 5}}}, {4}}, ""));
    CHECK(has_lost_bindings(earlier, {{{orders, {1, 5}}}, {4}}, "^mqtt-"));
    CHECK(has_lost_bindings(earlier, {earlier.of_queues, {}}, ""));
    const LastingBindings unsubscribed{{{orders, {1, 2}}, {session, {}}}, {4}};
    CHECK(has_lost_bindings(earlier, unsubscribed, ""));
    CHECK_FALSE(has_lost_bindings(earlier, unsubscribed, "^mqtt-"));
}

TEST_CASE("a cluster backup is quiet only if all its parts are") {
    const auto merged = [](char first, char second) {
        BackupSummary summary;
        summary.log = merge_undo_events({part_with(first), part_with(second)}, sample_time());
        return undo_content_of(summary);
    };
    CHECK(merged('.', '.') == UndoContent::quiet);
    CHECK(merged('.', 'E') == UndoContent::needed);
    CHECK(merged('E', '-') == UndoContent::needed);
    CHECK(merged('.', '-') == UndoContent::unknown);
}

TEST_CASE("a table covers the time of an uneventful table before it, and of no other") {
    const auto start = sample_time();
    const auto continued = [&](const UndoTable& earlier, bool had_only_routine = false) {
        UndoTable table{start + 1min};
        const bool continues = continue_undo_table(table, earlier, had_only_routine);
        return std::pair(continues, table.from == start);
    };
    CHECK(continued({start}) == std::pair(true, true));
    CHECK(continued({.from = start, .removals = {LoggedRemoval()}}) == std::pair(true, false));
    CHECK(continued({.from = start, .removals = {LoggedRemoval()}}, true) == std::pair(true, true));
    CHECK(continued({.from = start, .gaps = {UndoGap()}}) == std::pair(true, false));
    CHECK(continued({start, "^tmp"}) == std::pair(false, false));
}

TEST_CASE("a node keeps its parts for an event in another node's repository") {
    MemoryFileSystem disk;
    const auto own = Repository::open_or_create(disk, "/a");
    const auto other = Repository::open_or_create(disk, "/b");
    auto time = sample_time();
    for (const char letter : std::string("....E...")) {
        const auto id = next_backup_id(time += 1h, "");
        auto manifest = sample_cluster(
            {write_part(own, "rabbit@a", true, id), write_part(other, "rabbit@b", false, id)});
        manifest.summary.instant = time;
        manifest.summary.log = merge_undo_events({part_with('.'), part_with(letter)}, time);
        own.publish_cluster(Lock(disk, "/a", "create"), id, to_text(manifest, id));
    }
    const auto kept_with = [&](const RetentionRules& rules) {
        std::string kept;
        for (const auto& decision : plan_prune(own, {.rules = rules, .time = time})) {
            const bool is_for_undo = decision.reasons == RetentionReasons{RetentionReason::undo};
            kept += is_for_undo ? 'u' : (decision.kept() ? 'k' : '-');
        }
        return kept;
    };
    CHECK(kept_with({.within = 15min}) == "--uuu--k");
    CHECK(kept_with({.last = 1}) == "-------k");
}

}  // namespace undo_window_cases
