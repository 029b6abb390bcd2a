// Sweeps of a quorum queue's files, with holes, lost logs and overwritten entries.
#include "sidecar/base/file_text.hpp"
#include "sidecar/undo_log/sweep/sweep.hpp"
#include "tests/rabbitmq/ra_file_builders.hpp"
#include "tests/undo_log/disk_spool.hpp"

#include <catch2/catch.hpp>

namespace quorum_sweep_cases {
namespace {

using namespace undo_spools;
using Catch::Contains;
using erlang::atom;
namespace fs = std::filesystem;

// Plays Ra and the plugin. Entry 1 is the leader's first.
struct Node : DiskSpool {
    ra_files::Member member{7};
    fs::path ra = root / "quorum";
    SweepRequest request{directory, directory, ra, ra, {}, second(1), "", 1 << 20};

    Node() {
        member.now = 5000;
        append_to(ra / "UID/config", member.directory.files.at("quorum/rabbit@a/UID/config"));
        begin_wal("1.wal");
        sweep();
    }

    void begin_wal(const std::string& name) {
        append_to(ra / name, "");
        request.wals.push_back({directory + "/link-" + name, name});
        fs::create_hard_link(ra / name, request.wals.back().path);
    }
    void flush() {
        append_to(request.wals.back().path,
                  std::exchange(member.directory.files[ra_files::wal_path], ""));
    }
    void roll_over(const std::string& next) {
        flush();
        fs::remove(ra / request.wals.back().name);
        request.wals.back().is_retained = true;
        begin_wal(next);
        append_to(ra / next, "RAWA\1");
    }
    void sweep() {
        flush();
        sweep_undo_spool(request);
        std::erase_if(request.wals, [](const auto& wal) { return !fs::exists(wal.path); });
    }

    // The annotation makes the letter the last byte of the message.
    void publish(std::string_view bodies) {
        for (const char letter : bodies) {
            member.apply({atom("enqueue"), atom("undefined"), atom("undefined"),
                          ra_files::message_of(
                              letter, erlang::map({{"letter", erlang::binary({&letter, 1})}}))});
        }
    }
    void purge() { member.apply({atom("purge")}); }
};

}  // namespace

TEST_CASE_METHOD(Node, "a sweep saves each purge before it lets go of the log") {
    publish("ab");
    purge();
    purge();
    roll_over("2.wal");
    publish("c");
    purge();
    fs::remove_all(ra / "UID");
    sweep();
    CHECK(request.wals.size() == 1);
    CHECK(back_up(10) == "[2-3 = ab][6-6 = c]");
    CHECK(causes_of_gaps(true).empty());
    sweep();
    CHECK(back_up(20).empty());
    CHECK_FALSE(fs::exists(directory + "/UID-4.removal"));
    CHECK(fs::is_empty(directory + "/members"));
}

TEST_CASE_METHOD(Node, "a removal has all keys, but only new messages that fit") {
    publish("ab");
    back_up(100);
    member.now = 200'000;
    publish("c");
    purge();
    const bool has_room = GENERATE(true, false);
    request.room = has_room ? request.room : 0;
    sweep();
    CHECK(back_up(300) == (has_room ? "[2-4 = c]" : "[2-4 = ]"));
}

TEST_CASE_METHOD(Node, "a purge that a later leader overwrites never happened") {
    publish("a");
    purge();
    if (GENERATE(true, false)) {
        sweep();
    }
    --member.index;
    ++member.term;
    publish("b");
    sweep();
    CHECK(back_up(10).empty());
    CHECK(causes_of_gaps(true).empty());
}

TEST_CASE_METHOD(Node, "what a sweep cannot see or replay is a gap") {
    std::string cause;
    publish("a");
    SECTION("a hole") {
        ++member.index;
        purge();
        cause = "lacked entry 3";
    }
    SECTION("an excluded queue") {
        request.exclude = "^gr";
        purge();
        cause = "excluded";
    }
    SECTION("a log that was never linked") {
        roll_over("3.wal");
        cause = "lacks a write-ahead log";
    }
    SECTION("a link that the size limit has deleted") {
        roll_over("2.wal");
        fs::remove(request.wals.front().path);
        cause = "lacks a write-ahead log";
    }
    SECTION("a queue without a name") {
        purge();
        fs::remove_all(ra / "UID");
        fs::remove(directory + "/members/UID.config");
        cause = "lacks the name";
    }
    SECTION("corrupt progress") {
        fs::resize_file(directory + "/progress", 9);
        cause = "corrupt";
    }
    sweep();
    CHECK(back_up(to_raft_time(now()) / 1000 + 1).empty());
    CHECK_THAT(causes_of_gaps(true), Contains(cause));
    CHECK_THAT(causes_of_gaps(true), Contains("fallen behind"));
}

TEST_CASE_METHOD(Node, "a file that Ra has deleted stays until all logs are read") {
    append_to(ra / "UID/1.segment", "kept");
    append_to(ra / "UID/snapshots/1_1/snapshot.dat", "deleted");
    sweep();
    fs::remove_all(ra / "UID/snapshots");
    append_to(ra / "2.wal", "");
    const auto rolled_over = now();
    sweep();
    CHECK(LiveSpool(directory, {}).contents().read_progress({}).swept <= rolled_over);
    CHECK(names_in_directory(directory + "/files").size() == 2);
    roll_over("2.wal");
    sweep();
    CHECK(names_in_directory(directory + "/files").size() == 1);
    CHECK(text_of_file(ra / "UID/1.segment") == "kept");
}

}  // namespace quorum_sweep_cases
