// What a compaction frees and a backup stores of classic queues, in orders of events that a test
// cannot make a broker produce on demand.
#include "sidecar/message_log/inventory.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/undo/sweep/compaction.hpp"
#include "tests/undo_log/disk_spool.hpp"

#include <catch2/catch.hpp>

namespace classic_spool_cases {
namespace {

using namespace undo_spools;
using enum Inventory::Kind;
using Catch::Contains;
using Ranges = std::vector<Inventory::Range>;

// Writes the records of the queue "q" as the plugin does, each into files of its own.
struct Tap : DiskSpool {
    std::int64_t time = 2;
    std::uint64_t file = 1;
    std::uint64_t run = 0;
    std::uint64_t first = 0;
    std::uint64_t next = 0;
    std::uint64_t inventories = 0;
    Timestamp opened;
    std::string inventory;
    bool rotates = true;
    std::uint64_t discards = 0;
    std::uint64_t discard_room = 1000;

    Tap() { open(0); }

    void write(const char* suffix, const std::string& body) {
        append_to(directory + '/' + std::to_string(file) + suffix, spool_record(body));
        if (rotates) {
            append_to(directory + '/' + std::to_string(++file) + ".marks", "");
        }
    }
    std::string with_time(std::string bytes) const {
        append_log_time(bytes, second(time));
        return bytes;
    }
    void mark(bool has_exited) {
        auto body = with_time("\1") + to_big_endian(run, 8);
        append_log_time(body, opened);
        body += {'\1', static_cast<char>(has_exited)};
        append_queue_name(body, {"/", "q"});
        append_long_string(body, to_big_endian(first, 8));
        append_long_string(body, "");
        write(".marks", body + inventory);
    }

    // A tail has that many messages, from key 0 to the newest.
    void list(Inventory::Kind kind, const Ranges& ready, const Ranges& unacknowledged = {},
              std::uint64_t tail = 0) {
        inventory = with_time(to_big_endian(++inventories, 8)) + static_cast<char>(kind);
        for (const auto number : {next, first, std::uint64_t{0}, tail}) {
            append_big_endian(inventory, number, 8);
        }
        inventory += tail > 0 ? to_big_endian(0, 8) + to_big_endian(next, 8) : "";
        for (const auto& ranges : {ready, unacknowledged}) {
            append_big_endian(inventory, ranges.size(), 4);
            for (const auto& range : ranges) {
                inventory += to_big_endian(range.first, 8) + to_big_endian(range.end, 8);
            }
        }
        mark(false);
    }

    void open(std::uint64_t first_key, std::uint64_t recovered = 0) {
        ++run;
        opened = second(++time);
        first = next = first_key;
        list(backlog, {}, {}, recovered);
    }
    void exit() { mark(true); }
    void start_writer(bool is_continuous) {
        ++time;
        write(".marks", with_time("\2") + static_cast<char>(is_continuous));
    }

    void publish(std::string_view bodies) {
        for (const char letter : bodies) {
            const auto key = to_big_endian(next++, 8);
            auto body = with_time(to_big_endian(run, 8)) + key + to_big_endian(next, 8);
            body += with_time(key) + to_big_endian(1, 4) + letter;
            write(".batches", body);
        }
    }

    // One file has a record of each letter, and then a batch for each reference to one.
    void publish_shared(std::string_view letters, std::string_view references) {
        std::string records;
        std::map<char, std::size_t> offsets;
        for (const char letter : letters) {
            offsets[letter] = records.size();
            records += spool_record(std::string(32, '\0') + letter);
        }
        const auto size = records.size() / letters.size();
        for (const char letter : references) {
            const auto key = to_big_endian(next++, 8);
            auto body = with_time('\x80' + to_big_endian(run, 7)) + key + to_big_endian(next, 8);
            body += with_time(key);
            append_long_string(body, to_big_endian(records.size() - offsets.at(letter), 8) +
                                         to_big_endian(size, 8));
            records += spool_record(body);
        }
        append_to(directory + '/' + std::to_string(file) + ".batches", records);
        append_to(directory + '/' + std::to_string(++file) + ".marks", "");
    }

    // It takes two seconds, in a window from second 2 to 100. With holes, it is from a recovery.
    void discard(std::uint64_t from, std::uint64_t end, std::uint64_t holes = 0) {
        std::string body = "\4";
        append_log_time(body, second(time + 2));
        body = with_time(body + to_big_endian(run, 8) + to_big_endian(++discards, 8));
        append_log_time(body, second(2));
        append_log_time(body, second(100));
        body += std::string(5, '\0') + to_big_endian(end - from - holes, 8) + to_big_endian(0, 8);
        body += to_big_endian(from, 8) + to_big_endian(end, 7) + static_cast<char>(holes == 0);
        write(".marks", body);
    }

    // Returns the bodies that remain.
    std::string compact() const {
        compact_undo_spool(directory, LiveSpool(directory, second(1)).contents(), discard_room);
        const LiveSpool live(directory, second(1));
        const auto& spool = live.contents();
        std::string bodies;
        for (const auto& batches : spool.batches) {
            spool.for_each_batch(batches, [&](const UndoBatch& batch) {
                spool.for_each_entry(batches, batch,
                                     [&](const UndoEntry& entry) { bodies += entry.term; });
            });
        }
        return bodies;
    }
};

}  // namespace

TEST_CASE_METHOD(Tap, "a message is freed when an inventory or a backup proves that it can be") {
    publish("abcd");
    CHECK(compact() == "abcd");
    list(backlog, {{3, 4}}, {{0, 1}});
    publish("e");
    CHECK(compact() == "ade");

    time = 9;  // the backup has begun, and may not have flushed this one
    publish("f");
    CHECK(back_up(10).empty());
    CHECK(causes_of_gaps(false).empty());
    CHECK(compact() == "f");
}

TEST_CASE_METHOD(Tap, "a shared message stays, once, until its last reference is freed") {
    const auto copies_of = [&](char letter) {
        const auto record = spool_record(std::string(32, '\0') + letter);
        std::size_t copies = 0;
        const LiveSpool live(directory, second(1));
        for (const auto& batches : live.contents().batches) {
            const auto bytes = live.contents().files.read(batches, 0, batches.size);
            for (auto at = bytes.find(record); at != bytes.npos; at = bytes.find(record, at + 1)) {
                ++copies;
            }
        }
        return copies;
    };
    publish("a");
    publish_shared("xyz", "xyzyz");
    publish("b");
    CHECK(compact() == "axyzyzb");
    list(backlog, {{3, 7}});
    CHECK(compact() == "zyzb");
    CHECK(copies_of('x') == 0);
    CHECK(copies_of('z') == 1);
    list(purge, {{3, 7}});
    CHECK(back_up(10) == "[3-6 = zyzb]");
    list(backlog, {});
    CHECK(compact().empty());
    CHECK(copies_of('z') == 0);
}

TEST_CASE_METHOD(Tap, "a corrupt shared message is missing, and takes no other with it") {
    const auto path = directory + '/' + std::to_string(file) + ".batches";
    publish_shared("xy", "xyx");
    std::fstream(path, std::ios::in | std::ios::out).seekp(spool_record_header + 32).put('?');
    CHECK(compact() == "y");
}

TEST_CASE("a name that exceeds the match limit is not excluded") {
    const std::string pattern = R"(^(\w+-?)+\.tmp$)";
    CHECK(is_excluded_by(pattern, {"/", "a.tmp"}));
    CHECK_FALSE(is_excluded_by(pattern, {"/", "payment_notifications_of_a_shop.up"}));
    CHECK(is_logged_by(pattern, {"/", "payment_notifications_of_a_shop.up"}));
}

TEST_CASE_METHOD(Tap, "a purge keeps its messages until one backup has stored them") {
    publish("abcd");
    time = 11;
    list(purge, {{2, 4}}, {{1, 2}});
    list(backlog, {});
    CHECK(back_up(10).empty());
    CHECK(compact() == "cd");
    CHECK(back_up(20) == "[2-3 = cd]");
    CHECK(back_up(30).empty());
    CHECK(compact().empty());
    CHECK(back_up(40).empty());
}

TEST_CASE_METHOD(Tap, "a purge that does not fit into the repository waits until it does") {
    publish("ab");
    list(purge, {{0, 2}});
    has_space = false;
    CHECK(back_up(10).empty());
    CHECK_THAT(causes_of_gaps(false), Contains("no room"));
    compact();
    has_space = true;
    CHECK(back_up(20) == "[0-1 = ab]");
}

TEST_CASE_METHOD(Tap, "a backup frees nothing if the writer did not respond") {
    publish("ab");
    untapped = {QueueName()};
    back_up(10);
    CHECK_THAT(causes_of_gaps(false), Contains("did not respond"));
    CHECK(compact() == "ab");
}

TEST_CASE_METHOD(Tap, "a deletion counts once the queue has exited") {
    publish("ab");
    list(deletion, {{1, 2}}, {{0, 1}});
    CHECK(back_up(10).empty());
    CHECK(compact() == "ab");
    time = 12;
    SECTION("it exits") {
        exit();
        CHECK(back_up(20) == "[0-0 1-1 = ab]");
    }
    SECTION("it refuses, and exits at a shutdown") {
        list(backlog, {{0, 2}});
        exit();
        CHECK(back_up(20).empty());
    }
    CHECK(compact().empty());
    CHECK(compact_undo_spool(directory, LiveSpool(directory, second(1)).contents(), 0) == 0);
}

TEST_CASE_METHOD(Tap, "a queue that is declared again does not get the old messages of its keys") {
    publish("ab");
    list(deletion, {{0, 2}});
    exit();
    open(0);
    publish("x");
    ++next;  // dropped
    list(purge, {{0, 2}});
    list(deletion, {});
    exit();
    compact();
    CHECK(back_up(20) == "[0-1 = ab][0-1 = x]");
}

TEST_CASE_METHOD(Tap, "the last inventory before a restart shows the holes in the backlog") {
    const auto declared = opened;
    const bool is_continuous = GENERATE(true, false);
    publish("abcd");
    list(backlog, {{3, 4}}, {{1, 2}});
    for (int restart = 0; restart < 2; ++restart) {
        exit();
        start_writer(is_continuous);
        open(4, 2);
    }
    publish("e");
    CHECK(compact() == "bde");
    list(purge, {}, {}, 3);
    CHECK(back_up(20) == "[(1-1) (3-3) 4-4 = bde]");
    CHECK(causes_of_gaps(false).empty() == is_continuous);
    CHECK(read_removal_head(stored, undo_removal_path(0)).proven_since ==
          (is_continuous ? declared : opened));
}

TEST_CASE_METHOD(Tap, "each backup stores the discards that began before it, as one removal") {
    publish("abcde");
    discard(0, 1);
    time = 9;
    discard(1, 2);
    time = 11;
    discard(3, 4);
    list(backlog, {});
    CHECK(compact() == "abd");
    CHECK(back_up(10) == "[0-1 = ab]");
    CHECK(table.removals.at(0).messages == 2);
    CHECK(table.removals.at(0).time == second(10));
    for (int compactions = GENERATE(0, 1, 2); compactions > 0; --compactions) {
        CHECK(compact() == "d");
    }
    CHECK(back_up(20) == "[3-3 = d]");
    CHECK(back_up(30).empty());
    CHECK(compact().empty());
}

TEST_CASE_METHOD(Tap, "an interrupted compaction does not make stored discards new again") {
    publish("ab");
    const auto older = directory + '/' + std::to_string(file) + ".marks";
    discard(0, 1);
    discard(1, 2);
    back_up(10);
    std::filesystem::copy_file(older, root / "older");
    compact();
    std::filesystem::copy_file(root / "older", older);
    CHECK(back_up(20).empty());
}

TEST_CASE_METHOD(Tap, "discards share their room fairly, and take none from a purge") {
    publish("abcdefgh");
    discard(0, 6);
    list(deletion, {{6, 8}});
    exit();
    open(0);
    publish("x");
    discard(0, 1);
    list(backlog, {});
    discard_room = 200;  // three batches
    CHECK(compact() == "abghx");
}

TEST_CASE_METHOD(Tap, "a restart cuts off a discard, unless the next run resumes its window") {
    publish("abcd");
    discard(0, 1);
    list(backlog, {{2, 4}});
    exit();
    open(4, 1);
    const bool resumes = GENERATE(true, false);
    if (resumes) {
        discard(0, 3, 2);
    }
    compact();
    CHECK(back_up(20) == (resumes ? "[0-0 = a][(2-2) = c]" : "[0-0 = a]"));
    CHECK(table.removals.at(0).discard->cut_off.empty() == resumes);
}

TEST_CASE_METHOD(Tap, "events beyond the limit of one backup wait for the next") {
    publish("a");
    rotates = false;
    for (int count = 0; count < 10'000; ++count) {
        list(purge, {{0, 1}});
    }
    rotates = true;
    list(purge, {{0, 1}});
    back_up(10);
    CHECK_THAT(causes_of_gaps(false), Contains("too many"));
    compact();
    CHECK(back_up(20) == "[0-0 = a]");
}

TEST_CASE_METHOD(Tap, "corrupt marks remain a gap after a compaction") {
    append_to(directory + "/1.marks", "torn");
    compact();
    back_up(10);
    CHECK_THAT(causes_of_gaps(false), Contains("corrupt"));
}

}  // namespace classic_spool_cases
