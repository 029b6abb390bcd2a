// Raft outlines against a replay of the same logs. transfer.undo_without_log has real backups.
#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/undo/log/discard_replay.hpp"
#include "sidecar/undo/log/outline_proof.hpp"
#include "tests/rabbitmq/ra_file_builders.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace raft_outline_cases {
namespace {

using namespace hot_backup;
using erlang::atom;
using erlang::integer;
using erlang::tuple;
using ra_files::wal_path;

constexpr std::int64_t hour = 3'600'000;

struct Backup {
    harness::MemoryDirectory files;
    RaSystem system{files, "rabbit@a"};
    RaftOutline outline;
    Timestamp instant;
    std::uint64_t last = 0;
    std::uint64_t empty_at = 0;
};

// One queue with a delivery limit of 3. Its first backup is a few days old.
struct Node {
    ra_files::Member member{7, ", delivery_limit => 3"};
    std::deque<Backup> backups;
    std::string timeline = "initial";
    std::uint64_t most_examined = UINT64_MAX;
    int log_number = 1;

    Node() {
        back_up();
        member.now += 72 * hour;
        back_up();
    }

    void publish(int messages = 1) {
        for (; messages > 0; --messages) {
            member.apply({atom("enqueue"), atom("undefined"), atom("undefined"),
                          ra_files::message_of('a', erlang::map({}))});
        }
    }

    void purge() { member.apply({atom("purge")}); }

    void fail_consumer() {
        const auto client = ra_files::pid(member.index);
        member.apply({atom("checkout"), tuple({erlang::binary("tag"), client}),
                      tuple({atom("auto"), tuple({atom("simple_prefetch"), integer(1)})}),
                      erlang::map({})});
        member.apply({atom("down"), client, atom("killed")});
    }

    void limit_length(std::uint64_t length) {
        member.apply({atom("update_config"), erlang::map({{"max_length", integer(length)},
                                                          {"delivery_limit", integer(3)}})});
    }

    // Moves the entries from `first` on into a segment.
    void roll_over(std::uint64_t first = 1) {
        const auto log = member.log();
        const auto slots = member.index + 1 - first;
        auto segment = "RASG" + to_big_endian(2, 2) + to_big_endian(slots, 2);
        std::string entries;
        for (auto index = first; index <= member.index; ++index) {
            const auto entry = log.read(index);
            segment += to_big_endian(index, 8) + to_big_endian(log.term_of(index), 8) +
                       to_big_endian(8 + 32 * slots + entries.size(), 8) +
                       to_big_endian(entry.size(), 4) + to_big_endian(0, 4);
            entries += entry;
        }
        member.directory.files["quorum/rabbit@a/UID/1.segment"] = segment + entries;
        member.directory.files[wal_path] = wal_magic;
        ++log_number;
    }

    Backup& back_up() {
        const auto earlier = backups.empty() ? "" : encode_raft_outline(backups.back().outline);
        auto& backup = backups.emplace_back();
        auto& files = backup.files.files = member.directory.files;
        files["quorum/rabbit@a/" + std::to_string(1000 + log_number) + ".wal"] = files[wal_path];
        files.erase(wal_path);
        backup.instant = from_raft_time(++member.now);
        backup.last = member.index;
        backup.outline =
            build_raft_outline({backup.files, "rabbit@a", timeline, backup.instant,
                                [](const DataFile&) { return false; },
                                [&](std::uint64_t examined) { return examined < most_examined; }},
                               parse_raft_outline(earlier));
        return backup;
    }

    static OutlineProof proof(Backup& earlier, Backup& later) {
        const auto outlined =
            OutlinedMember::of({earlier.outline, earlier.system, earlier.instant},
                               {later.outline, later.system, later.instant}, {"/", "größe"});
        return outlined && outlined->has_no_discard(earlier.empty_at) ? outlined->proof()
                                                                      : OutlineProof::none;
    }

    OutlineProof next_proof() {
        auto& earlier = backups.back();
        return proof(earlier, back_up());
    }

    // The indexes of all purges and recorded discards.
    std::set<std::uint64_t> replayed_events() {
        const auto log = std::make_shared<RaLog>(backups.back().system.open("/", "größe").value());
        MergedLog entries;
        entries.add(log);
        std::set<std::uint64_t> events;
        QuorumWindows windows;
        const auto result =
            replay_discards({entries, 1, member.index, [&] { return first_state(*log); },
                             [](std::uint64_t) { return std::nullopt; }},
                            windows, [&](const DiscardStep& step) { events.insert(step.index); });
        REQUIRE(result.last_unknown == 0);
        for (std::uint64_t index = 1; index <= member.index; ++index) {
            if (fifo::is_purge(erlang::TermView::of_message(log->read(index)))) {
                events.insert(index);
            }
        }
        return events;
    }

    void take_step(std::uint64_t percent) {
        if (percent < 3) {
            purge();
        } else if (percent < 6) {
            limit_length(percent);
        } else if (percent < 10) {
            roll_over();
        } else if (percent < 20) {
            member.now += hour;
        } else if (percent < 32) {
            fail_consumer();
        } else if (percent < 55) {
            most_examined = percent < 34 ? 0 : UINT64_MAX;
            back_up();
        } else {
            publish();
        }
    }
};

}  // namespace

TEST_CASE("no two outlines hide an event that a replay finds") {
    std::size_t proven = 0;
    std::size_t with_event = 0;
    for (std::uint64_t seed = 0; seed < 30; ++seed) {
        std::mt19937_64 random(seed);
        Node node;
        for (int step = 0; step < 60; ++step) {
            node.take_step(random() % 100);
        }
        node.back_up();
        const auto events = node.replayed_events();
        for (auto later = node.backups.begin(); later != node.backups.end(); ++later) {
            for (auto earlier = node.backups.begin(); earlier != later; ++earlier) {
                const bool has_event =
                    events.upper_bound(earlier->last) != events.upper_bound(later->last);
                const bool is_proven = Node::proof(*earlier, *later) != OutlineProof::none;
                CAPTURE(seed, earlier->last, later->last);
                REQUIRE_FALSE((has_event && is_proven));
                with_event += has_event ? 1U : 0U;
                proven += is_proven && earlier->last < later->last ? 1U : 0U;
            }
        }
    }
    CHECK(proven > 300);
    CHECK(with_event > 300);
}

TEST_CASE("an outline reads only the new entries, and its proof none") {
    Node node;
    node.publish(500);
    auto& earlier = node.back_up();
    node.fail_consumer();
    auto& later = node.back_up();
    CHECK(later.files.bytes_read < earlier.files.bytes_read / 50);
    earlier.files.files_read.clear();
    later.files.files_read.clear();
    CHECK(Node::proof(earlier, later) == OutlineProof::no_event);
    CHECK(earlier.files.files_read == std::set<std::string>{"quorum/rabbit@a/UID/config"});
    CHECK(later.files.files_read == earlier.files.files_read);
}

TEST_CASE("after a rollover, an outline vouches only for the surviving entries") {
    Node node;
    node.publish(10);
    node.roll_over(node.member.index);
    node.member.now += hour;
    CHECK(node.next_proof() == OutlineProof::no_surviving_event);
    node.publish();
    CHECK(node.next_proof() == OutlineProof::no_event);
    CHECK(Node::proof(node.backups[1], node.backups.back()) == OutlineProof::no_surviving_event);
}

TEST_CASE("an outline proves nothing across a break, and recovers from it") {
    Node node;
    node.publish(5);
    REQUIRE(node.next_proof() == OutlineProof::no_event);
    auto& log = node.member.directory.files[wal_path];
    node.publish();
    const auto intact = log;
    SECTION("another timeline") {
        node.timeline = "restored";
    }
    SECTION("no time") {
        node.most_examined = 0;
    }
    SECTION("a corrupt record") {
        log.back() ^= 1;
    }
    SECTION("a preallocated log") {
        log.append(100, '\0');
    }
    CHECK(node.next_proof() == OutlineProof::none);
    log = intact;
    node.most_examined = UINT64_MAX;
    node.back_up();
    node.publish();
    CHECK(node.next_proof() == OutlineProof::no_event);
}

TEST_CASE("a configuration is notable only if it changes the limits") {
    Node node;
    node.member.apply({atom("update_config"), erlang::map({{"delivery_limit", integer(3)}})});
    CHECK(node.next_proof() == OutlineProof::no_event);
    node.limit_length(5);
    CHECK(node.next_proof() == OutlineProof::none);
}

TEST_CASE("returns count from the last time that the queue was empty") {
    Node node;
    for (int round = 0; round < 30; ++round) {
        node.backups.back().empty_at = node.member.index;
        node.fail_consumer();
        CHECK(node.next_proof() == OutlineProof::no_event);
    }
    node.backups.back().empty_at = node.member.index;
    node.publish();
    for (int attempt = 0; attempt < 4; ++attempt) {
        node.fail_consumer();
    }
    CHECK(node.next_proof() == OutlineProof::none);
    CHECK(node.replayed_events() == std::set{node.member.index});
}

TEST_CASE("entries that a new leader has replaced are notable") {
    Node node;
    node.publish(5);
    node.back_up();
    node.member.index -= 2;
    ++node.member.term;
    node.publish(2);
    CHECK(node.next_proof() == OutlineProof::none);
}

TEST_CASE("a truncated outline is ignored") {
    Node node;
    node.fail_consumer();
    const auto bytes = encode_raft_outline(node.back_up().outline);
    CHECK(encode_raft_outline(parse_raft_outline(bytes).value()) == bytes);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        CHECK_FALSE(parse_raft_outline(bytes.substr(0, size)));
    }
}

}  // namespace raft_outline_cases
