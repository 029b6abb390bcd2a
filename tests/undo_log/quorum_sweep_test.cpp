// Sweeps of a quorum queue's files, with holes, lost logs and overwritten entries.
#include "sidecar/base/file_text.hpp"
#include "sidecar/undo/sweep/sweep.hpp"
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
    ra_files::Member member;
    fs::path ra = root / "quorum";
    SweepRequest request{directory, directory, ra, ra, {}, second(1), "", 1 << 20};

    explicit Node(std::int64_t version = 7) : member(version) {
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

struct LimitedNode : Node {
    int consumers = 0;

    LimitedNode() { request.discard_room = 1 << 20; }

    void limit(const char* key, std::int64_t value,
               const erlang::Term& dead_letters = atom("undefined")) {
        member.apply({atom("update_config"),
                      erlang::map({{key, value}, {"dead_letter_handler", dead_letters}})});
    }
    void get_and_return() {
        using erlang::tuple;
        const auto id = tuple({erlang::binary(std::to_string(++consumers)), ra_files::pid(1)});
        member.apply(
            {atom("checkout"), id, tuple({atom("dequeue"), atom("unsettled")}), erlang::map({})});
        member.apply({atom("return"), id, erlang::list({erlang::integer(0)})});
    }
    // Ra moves the entries to a segment instead. Here the log stays, and only causes a replay.
    void sweep_with_replay() {
        request.wals.back().is_retained = true;
        sweep();
        request.wals.back().is_retained = false;
    }
    std::string seal_and_back_up(std::int64_t instant) {
        request.seal = second(instant);
        sweep();
        return back_up(instant);
    }
    bool awaits_replay() {
        sweep();
        const auto progress = LiveSpool(directory, {}).contents().read_progress({});
        return progress.members.at("UID").discards.unreplayed.has_value();
    }
    const Discard& discard() const {
        return table.removals.at(table.removals.size() - 1).discard.value();
    }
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

TEST_CASE("a purge is recorded although RabbitMQ 3.13 returned its messages in an unknown order") {
    using erlang::tuple;
    Node node(3);
    const auto get = [&](int number, const char* mode) {
        const auto id = tuple({erlang::binary(std::to_string(number)), ra_files::pid(1)});
        node.member.apply(
            {atom("checkout"), id, tuple({atom("dequeue"), atom(mode)}), erlang::map({})});
    };
    node.publish(std::string(60, 'm'));
    for (int number = 0; number < 50; ++number) {
        get(number, "unsettled");
    }
    node.member.apply({atom("down"), ra_files::pid(1), atom("normal")});
    const bool takes_one = GENERATE(false, true);
    if (takes_one) {
        get(50, "settled");
    }
    node.purge();
    node.sweep();

    CHECK_THAT(node.back_up(10), Contains("= " + std::string(takes_one ? 59 : 60, 'm') + ']'));
    CHECK(read_removal_head(node.stored, undo_removal_path(0)).shuffle ==
          (takes_one ? fifo::Shuffle::members : fifo::Shuffle::order));
}

TEST_CASE_METHOD(Node, "a purge after a forced change of the members is exact") {
    publish("a");
    member.force_members();
    publish("b");
    purge();
    sweep();
    CHECK(back_up(10) == "[2-2 4-4 = ab]");
    CHECK(causes_of_gaps(true).empty());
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

TEST_CASE_METHOD(LimitedNode, "a backup has exactly the discards up to its instant") {
    publish("abc");
    limit("max_length", 2);
    sweep_with_replay();
    publish("d");
    member.now = 10'500;
    publish("e");
    roll_over("2.wal");
    fs::remove_all(ra / "UID");
    sweep();
    CHECK(seal_and_back_up(10) == "[2-3 = ab]");
    CHECK(discard() == Discard{Discard::Cause::length, second(5), second(5), 2});
    CHECK(seal_and_back_up(20) == "[4-4 = c]");
    CHECK(discard().episode == second(5));
    CHECK(causes_of_gaps(true).empty());
    CHECK_FALSE(fs::exists(directory + "/UID.discards"));
}

TEST_CASE_METHOD(LimitedNode, "discards after a window are named, and later ones cost no replay") {
    limit("msg_ttl", 1000);
    publish("a");
    member.now += 3'601'000;
    publish("b");
    CHECK(seal_and_back_up(3606) == "[3-3 = a]");
    CHECK(discard().cause == Discard::Cause::ttl);
    CHECK(discard().cut_off.empty());
    member.now += 1000;
    publish("c");
    CHECK(seal_and_back_up(4000) == "[= ]");
    CHECK_THAT(discard().cut_off, Contains("went on"));
    member.now += 3'600'000;
    publish("d");
    CHECK_FALSE(awaits_replay());
    limit("msg_ttl", 2000);
    member.now += 5000;
    publish("e");
    CHECK(seal_and_back_up(8000).empty());
}

TEST_CASE_METHOD(LimitedNode, "returns cause a replay only if they may reach the delivery limit") {
    limit("delivery_limit", 2);
    publish("ab");
    get_and_return();
    sweep_with_replay();
    get_and_return();
    CHECK_FALSE(awaits_replay());
    get_and_return();
    CHECK(awaits_replay());
    CHECK(seal_and_back_up(10) == "[3-3 = a]");
    CHECK(discard() == Discard{Discard::Cause::delivery_limit, {}, second(5), 2});
}

TEST_CASE_METHOD(LimitedNode, "a later leader takes back uncommitted discards and their window") {
    publish("ab");
    limit("max_length", 1);
    publish("c");
    sweep_with_replay();
    const bool keeps_limit = GENERATE(true, false);
    member.index -= keeps_limit ? 1U : 2U;
    ++member.term;
    member.apply({atom("garbage_collection")});
    CHECK(seal_and_back_up(10) == (keeps_limit ? "[2-2 = a]" : ""));
    CHECK(causes_of_gaps(true).empty());
    publish("d");
    CHECK(awaits_replay() == keeps_limit);
}

TEST_CASE_METHOD(LimitedNode, "a killed sweep records no discard twice") {
    publish("ab");
    limit("max_length", 1);
    const auto progress = text_of_file(directory + "/progress");
    request.seal = GENERATE(Timestamp(), second(10));
    sweep_with_replay();
    append_to(directory + "/UID.discards", "torn");
    replace_spool_file(directory, "progress", progress);
    CHECK(seal_and_back_up(10) == "[2-2 = a]");
}

TEST_CASE_METHOD(LimitedNode, "a discard names its dead letter route, unless the queue keeps it") {
    using erlang::binary;
    using erlang::tuple;
    const auto exchange = tuple({atom("resource"), binary("/"), atom("exchange"), binary("x")});
    const auto call = tuple({atom("m"), atom("f"), erlang::list({exchange, binary("key")})});
    limit("msg_ttl", 1, tuple({atom("at_most_once"), call}));
    publish("a");
    member.now += 10;
    publish("b");
    limit("msg_ttl", 1, atom("at_least_once"));
    member.now += 10;
    publish("c");
    CHECK(seal_and_back_up(10) == "[3-3 = a]");
    CHECK(discard().dead_letters == DeadLetterRoute{"x", "key"});
}

TEST_CASE_METHOD(LimitedNode, "discards that are cut off say so, and leave a purge exact") {
    publish("a");
    purge();
    limit("max_length", 0);
    std::string cause;
    SECTION("by their bound") {
        request.discard_room = 1000;
        cause = "no more room";
    }
    SECTION("by a failed replay") {
        member.apply({atom("novelty")});
        cause = "unknown command";
    }
    publish(std::string(100, 'b'));
    sweep_with_replay();
    CHECK(fs::file_size(directory + "/UID.discards") < 1500);
    CHECK_THAT(seal_and_back_up(10), Catch::StartsWith("[2-2 = a]["));
    CHECK_THAT(discard().cut_off, Contains(cause));
    CHECK(causes_of_gaps(true).empty());
}

TEST_CASE_METHOD(LimitedNode, "discards that a backup does not get are a gap") {
    publish("a");
    limit("max_length", 0);
    sweep_with_replay();
    CHECK(back_up(10).empty());
    CHECK_THAT(causes_of_gaps(true), Contains("fallen behind"));
    fs::resize_file(directory + "/UID.discards", 9);
    CHECK(seal_and_back_up(20).empty());
    CHECK_THAT(causes_of_gaps(true), Contains("corrupt"));
}

TEST_CASE_METHOD(LimitedNode, "a replay that waits keeps only the snapshots that it begins with") {
    append_to(ra / "UID/snapshots/1_1/snapshot.dat", "before");
    append_to(ra / "UID/snapshots/1_2/snapshot.dat", "after");
    limit("max_length", 0);
    sweep();
    fs::remove_all(ra / "UID/snapshots");
    CHECK(awaits_replay());
    CHECK(names_in_directory(directory + "/files").size() == 1);
    sweep_with_replay();
    CHECK(fs::is_empty(directory + "/files"));
}

}  // namespace quorum_sweep_cases
