// The files of a version 1 queue, as a restore leaves them. index_flush_test.cpp boots such files.
#include "sidecar/restore/queue_index_repair.hpp"

#include "tests/harness/temp_dir.hpp"
#include "tests/restore/index_entries.hpp"

#include <catch2/catch.hpp>

#include <random>
#include <string>
#include <vector>

namespace queue_index_repair_cases {

using namespace restore_test;
using hot_backup::repair_index_journal;
using hot_backup::repair_index_segment;

namespace {

using Repair = void (*)(const hot_backup::Path&);

std::string after(Repair repair, const std::string& content) {
    static const harness::TempDir directory;
    const auto file = directory / "index";
    harness::write_file(file, content);
    repair(file);
    return harness::read_file(file);
}

// At each length of the file that has these entries, the whole ones stay.
void check_each_length(Repair repair, const std::vector<std::string>& entries) {
    std::string whole;
    for (const std::string& entry : entries) {
        for (std::size_t size = 0; size < entry.size(); ++size) {
            CAPTURE(whole.size(), size);
            CHECK(after(repair, whole + entry.substr(0, size)) == after(repair, whole));
        }
        whole += entry;
    }
    CHECK(after(repair, whole) == whole);
    CHECK(after(repair, whole + std::string(100, '\0')) == whole);
}

}  // namespace

TEST_CASE("a segment of a queue's index ends with its last whole entry") {
    const std::vector entries{segment_message(2047, "in the index"), segment_mark(2047),
                              segment_message(0, ""), segment_mark(0), segment_mark(0)};
    check_each_length(repair_index_segment, entries);
    CHECK(after(repair_index_segment, entries[0] + entries[2].substr(0, 34 - 1)) == entries[0]);
}

TEST_CASE("damage within a segment is not hidden by cutting it off") {
    const auto damaged = segment_message(2, "a") + std::string(40, '\0') + segment_message(0, "b");
    CHECK(after(repair_index_segment, damaged) == damaged);
}

TEST_CASE("a journal ends with its last whole entry") {
    check_each_length(repair_index_journal,
                      {journal_message(0, "in the index"), journal_delivery(0),
                       journal_acknowledgement(0), journal_acknowledgement(70'000)});
}

TEST_CASE("each message of a journal has its delivery, and no delivery stands alone") {
    const auto message = journal_message(70'000, "new");
    const auto settled = journal_delivery(2) + journal_acknowledgement(2);
    CHECK(after(repair_index_journal, journal_delivery(1) + message + journal_delivery(3) +
                                          settled) == message + settled + journal_delivery(70'000));
}

TEST_CASE("whatever bytes the files of an index have, a second repair changes nothing") {
    std::mt19937 random(1);
    const std::vector pieces{segment_message(1, "a"), segment_mark(1),
                             journal_message(1, "a"), journal_message(2, ""),
                             journal_delivery(1),     journal_acknowledgement(2),
                             std::string(9, '\0'),    std::string(4, '\xFF')};
    for (int round = 0; round < 1000; ++round) {
        std::string content;
        for (auto count = random() % 8; count > 0; --count) {
            content += pieces[random() % pieces.size()];
        }
        if (!content.empty() && round % 2 == 0) {
            content[random() % content.size()] = static_cast<char>(random());
            content.resize(random() % content.size());
        }
        CAPTURE(round);
        const auto segment = after(repair_index_segment, content);
        REQUIRE(content.starts_with(segment));
        REQUIRE(after(repair_index_segment, segment) == segment);
        const auto journal = after(repair_index_journal, content);
        REQUIRE(after(repair_index_journal, journal) == journal);
    }
}

}  // namespace queue_index_repair_cases
