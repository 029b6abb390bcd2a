// The log follower on logs that a test cannot make a broker write on demand. The suite
// transfer.consumed compares it with a client's ledger.
#include "sidecar/rabbitmq/queue/log_follower.hpp"

#include "tests/rabbitmq/ra_file_builders.hpp"

#include <catch2/catch.hpp>

namespace log_follower_cases {
namespace {

using namespace ra_files;
using erlang::binary;
using erlang::integer;
using hot_backup::LogFollower;
using Indexes = std::vector<std::uint64_t>;

// 'a' has the sequence number 1 and the time 1001, and so on.
void publish(Member& member, const std::string& bodies, std::uint64_t publisher = 1) {
    for (const char body : bodies) {
        const std::int64_t sequence = body % 32;
        member.now = std::max(member.now, 1000 + sequence);
        member.apply({atom("enqueue"), pid(publisher), sequence, binary({&body, 1})});
    }
}

void roll_over(Member& member) {
    member.directory.files[wal_path] = "RAWA\1";
}

void elect(Member& member, std::uint64_t lost_entries) {
    member.index -= lost_entries;
    ++member.term;
    member.append(external(tuple({atom("noop"), erlang::map({{"ts", member.now}}), integer(7)})));
}

// Prints the bodies, and each gap in brackets.
struct Reader {
    LogFollower::Interval period = {};
    std::string text = {};
    LogFollower follower{period, period.from, [this](auto gap, const auto&) {
                             text += '[' + std::to_string(gap.from) + '-' + std::to_string(gap.to) +
                                     ']';
                         }};

    std::string read(const std::vector<Member*>& members,
                     std::optional<Indexes> waiting = Indexes()) {
        LogFollower::View view{{}, 0, std::move(waiting)};
        for (auto* member : members) {
            view.log.add(std::make_shared<hot_backup::RaLog>(member->log()));
            view.instant = std::max(view.instant, member->now);
        }
        follower.begin(std::move(view));
        while (const auto message = follower.next()) {
            text += message->term.back();
        }
        return std::exchange(text, {});
    }
};

}  // namespace

TEST_CASE("resent and requeued messages are followed once, and a hole is a gap") {
    Member member(7);
    Reader reader;
    publish(member, "abdbcd");
    member.apply({atom("requeue"), integer(1), integer(0), integer(2), integer(1), binary("a")});
    CHECK(reader.read({&member}) == "abcd");
    CHECK(reader.read({&member}).empty());
    publish(member, "e");
    const auto lost = integer(member.index);
    roll_over(member);
    publish(member, "gfgd");
    member.apply({atom("requeue"), integer(1), integer(1), lost, integer(1), binary("e")});
    CHECK(reader.read({&member}) == "[1004-1007]gfe");
}

TEST_CASE("another member fills a hole, but its replaced entries do not hide a gap") {
    Member stale(7);
    Member returned(7);
    publish(stale, "abc");
    publish(stale, "ABCD", 2);
    publish(returned, "abc");
    roll_over(returned);
    elect(returned, 0);
    publish(returned, "d");
    CHECK(Reader().read({&stale, &returned}) == "abcd");
    roll_over(returned);
    publish(returned, "e");
    CHECK(Reader().read({&stale, &returned}) == "abcAB[1003-1005]e");
}

TEST_CASE("entries that replace the end of an earlier backup are followed") {
    Member member(7);
    Reader reader;
    publish(member, "abcd");
    CHECK(reader.read({&member}) == "abcd");
    elect(member, 3);
    publish(member, "A", 2);
    publish(member, "bcde");
    CHECK(reader.read({&member}) == "Ae");
}

TEST_CASE("a forced change of the members neither is a gap nor hides one") {
    Member member(7);
    Reader reader;
    publish(member, "a");
    CHECK(reader.read({&member}) == "a");
    publish(member, "b");
    const bool has_hole = GENERATE(false, true);
    if (has_hole) {
        roll_over(member);
    }
    ++member.term;  // of a failed election
    member.force_members();
    member.now = 1500;
    elect(member, 0);
    publish(member, "c");
    member.now = 2000;
    member.force_members();
    CHECK(reader.read({&member}) == (has_hole ? "[1001-1500]c" : "bc"));
    CHECK(reader.read({&member}).empty());
}

TEST_CASE("a period has what entered in it, after the older messages that still wait") {
    Member member(7);
    Reader reader{{1004, 1005}};
    publish(member, "a");
    roll_over(member);
    publish(member, "bc");
    CHECK(reader.read({&member}, Indexes{3, 4}).empty());
    publish(member, "def");
    CHECK(reader.read({&member}, Indexes{4, 6, 7}) == "cde");
    CHECK(reader.read({&member}, Indexes{4, 6, 7}).empty());
    publish(member, "g");
    roll_over(member);
    publish(member, "h");
    CHECK(reader.read({&member}).empty());
}

TEST_CASE("a deleted queue has a gap unless its log ends with the deletion") {
    Member member(7);
    publish(member, "a");
    member.now = 2000;
    CHECK(Reader().read({&member}, std::nullopt) == "a[1001-2000]");
    member.append(
        external(tuple({atom("$ra_cluster"), erlang::map({{"ts", member.now}}), atom("delete")})));
    CHECK(Reader().read({&member}, std::nullopt) == "a");
}

}  // namespace log_follower_cases
