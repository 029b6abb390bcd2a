// The WAL slicer and the slice's files, on logs that a test cannot make a broker write on demand.
#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "tests/message_log/memory_spool.hpp"
#include "tests/rabbitmq/ra_file_builders.hpp"

#include <catch2/catch.hpp>

namespace wal_slicer_cases {
namespace {

using namespace spool_files;

// Links the write-ahead logs of the queue "q". Its first backup is at second 10.
struct Links : MemorySpool {
    ra_files::Member member{7};
    int number = 1;

    Links() {
        spool.members["UID"] = {QueueName{"/", "q"}, "", true};
        REQUIRE(slice(10).empty());
    }

    std::string& live() { return member.directory.files[ra_files::wal_path]; }
    void publish(std::int64_t time, const std::string& body) {
        member.now = time * 1000;
        member.apply({erlang::atom("e"), erlang::integer(1), erlang::binary(body)});
    }
    void link() {
        const auto name = std::to_string(number);
        if (directory.files.insert_or_assign(name, live()).second) {
            spool.wals.push_back({name, name});
        }
    }
    void roll_over() {
        live() = "RAWA\1";
        ++number;
    }

    // The bodies, then the gaps.
    std::string slice(
        std::int64_t instant, const std::function<void()>& before_seal = [] {}) {
        spool.wal_at_instant = {std::to_string(number), live().size()};
        before_seal();
        link();
        for (auto& [uid, sealed] : spool.members) {
            sealed.committed = member.index;
        }
        back_up(slice_wals, instant);
        std::string text;
        for_each_entry([&](std::string_view bytes) {
            if (const auto entry = erlang::TermView::of_message(bytes); entry.is_record("$usr")) {
                text += fifo::message_in(entry).binary();
            }
        });
        return text + gaps_text(faults);
    }
};

}  // namespace

TEST_CASE("a slice ends at the instant, even if the log rolls over before the seal") {
    Links links;
    links.publish(15, "a");
    CHECK(links.slice(20, [&] {
        links.publish(21, "b");
        links.link();
        links.roll_over();
        links.publish(22, "c");
    }) == "a");
    CHECK(links.table.logs.at(0).committed == 2);
    CHECK(links.slice(30) == "bc");
    CHECK(links.directory.files.size() == 1);
    CHECK(links.slice(40).empty());
}

TEST_CASE("a slice resumes at its cursor after the spool has moved") {
    Links links;
    links.publish(15, "a");
    CHECK(links.slice(20) == "a");
    links.spool.cursor.wal.insert(0, "/data/hot_backup_spool/");
    links.publish(25, "b");
    CHECK(links.slice(30) == "b");
}

TEST_CASE("a lost write-ahead log is a gap once, even if no entry follows it") {
    Links links;
    links.publish(12, "a");
    links.roll_over();
    links.publish(14, "b");
    links.link();
    links.publish(16, "c");
    links.roll_over();
    CHECK(links.slice(20) == "b[q 10-14][q 14-20]");
    links.publish(25, "d");
    CHECK(links.slice(30) == "d");
}

TEST_CASE("a slice has entries of any size and number, but not those that a leader replaced") {
    Links links;
    std::string expected(std::size_t{5} << 20, 'x');
    links.publish(11, expected);
    for (int number = 0; number < 3000; ++number) {
        links.publish(12, std::to_string(number));
        expected += number < 1500 ? std::to_string(number) : "";
    }
    links.member.index -= 1500;
    ++links.member.term;
    links.publish(13, "new");
    CHECK((links.slice(20) == expected + "new"));
}

TEST_CASE("a slice omits other queues, and has those of unknown members under their UID") {
    Links links;
    links.spool.members["UID"] = {};
    links.publish(15, "a");
    CHECK(links.slice(20).empty());
    REQUIRE(links.spool.members.empty());
    links.publish(25, "b");
    CHECK(links.slice(30) == "b");
    CHECK(links.table.logs.at(0).queue == QueueName{"?", "UID"});
}

TEST_CASE("the empty entry 0 of a new log is no hole") {
    Links links;
    links.member.index = UINT64_MAX;
    links.member.append(ra_files::external(erlang::atom("undefined")));
    links.publish(15, "a");
    CHECK(links.slice(20) == "a");
}

TEST_CASE("a slice's table has the documented layout") {
    const auto numbers = [](std::size_t size, std::initializer_list<std::uint64_t> values) {
        std::string bytes;
        for (const auto value : values) {
            append_big_endian(bytes, value, size);
        }
        return bytes;
    };
    const auto one = numbers(4, {1});
    const auto bytes = "RHML\1" + one + one + "U" + one + "/" + one + "q" +
                       numbers(1, {1, 0, 1, 0}) + numbers(2, {3}) +
                       numbers(8, {9, 1000000, 2000000, 3000000, 4000000}) + one + "c" + one +
                       numbers(8, {5, 9, 2, 7}) + one + one + "/" + one + "g" +
                       numbers(8, {5000000, 6000000}) + one + "x" + one + one + "p";
    const SliceTable table{{{"U",
                             {"/", "q"},
                             true,
                             false,
                             true,
                             false,
                             3,
                             9,
                             second(1),
                             second(2),
                             second(3),
                             second(4),
                             "c",
                             {{5, 9, 2, 7}}}},
                           {{"", "/", "g", second(5), second(6), "x"}},
                           {"p"}};
    CHECK(encode_slice_table(table) == bytes);
    CHECK(encode_slice_table(parse_slice_table(bytes)) == bytes);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        CHECK_THROWS_AS(parse_slice_table(bytes.substr(0, size)), Error);
    }
}

}  // namespace wal_slicer_cases
