// The quorum queue reader on logs that a test cannot make a broker write on demand. The suite
// transfer.differential compares it with real brokers.
#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/queue/fifo_terms.hpp"
#include "tests/rabbitmq/ra_file_builders.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace quorum_queue_cases {

using namespace ra_files;
using erlang::binary;
using erlang::integer;
using erlang::list;
using hot_backup::Error;
using hot_backup::UnsupportedQueue;

void publish(Member& member, const std::string& bodies, std::uint64_t priority = 4) {
    for (const char body : bodies) {
        member.apply({atom("enqueue"), atom("undefined"), atom("undefined"),
                      message_of(body, erlang::map({{"p", integer(priority)}}))});
    }
}

// Returns the consumer's key.
Term subscribe(Member& member, std::uint64_t client, std::uint64_t prefetch) {
    member.apply({atom("checkout"), tuple({binary("tag"), pid(client)}),
                  tuple({atom("auto"), tuple({atom("simple_prefetch"), integer(prefetch)})}),
                  erlang::map({{"timeout", integer(500)}})});
    return integer(member.index);
}

// Each body, followed by * if it is held, ~ if it is delayed and + if it is a dead letter.
std::string contents_of(hot_backup::QueueContents& queue) {
    constexpr std::array marks{"", "*", "+", "~"};
    std::string text;
    for (std::uint64_t position = 0; position < queue.counts().messages; ++position) {
        const auto message = queue.read(position);
        erlang::TermView::of_message(message.bytes)[2][5].for_each(
            [&](erlang::TermView body) { text += body.binary(); });
        text += marks.at(static_cast<std::size_t>(message.state));
    }
    return text;
}

std::string contents_of(Member& member) {
    return contents_of(*member.open());
}

TEST_CASE("priorities follow the machine version") {
    for (const auto& [version, order] :
         {std::pair{3, "abXYZ9"}, std::pair{7, "XYaZ9b"}, std::pair{8, "9XYZab"}}) {
        Member member(version);
        publish(member, "ab");
        publish(member, "XYZ", 5);
        publish(member, "9", 9);
        CHECK(contents_of(member) == order);
    }
}

TEST_CASE("held messages come first, and dead letters last") {
    Member member(7, ", delivery_limit => 0, dead_letter_handler => at_least_once");
    publish(member, "abcde");
    const auto consumer = subscribe(member, 1, 2);
    member.apply({atom("settle"), consumer, list({integer(1)})});
    CHECK(contents_of(member) == "a*c*de");
    member.apply({atom("return"), consumer, list({integer(0)})});
    CHECK(contents_of(member) == "c*d*ea+");
    CHECK(member.open()->counts().dead_letters == 1);
}

TEST_CASE("a high delivery limit is supported until a message's count saturates") {
    Member member(8, ", delivery_limit => 100000");
    publish(member, "a");
    member.apply({atom("enqueue"), atom("undefined"), atom("undefined"),
                  message_of('b', erlang::map({{"delivery_count", integer(70'000)}}))});
    const auto consumer = subscribe(member, 1, 2);
    member.apply({atom("return"), consumer, list({integer(0)})});
    CHECK(member.open()->counts().messages == 2);
    member.apply({atom("return"), consumer, list({integer(1)})});
    CHECK_THROWS_AS(member.open(), UnsupportedQueue);
}

TEST_CASE("a delayed retry waits for its timer") {
    Member member(8, ", delayed_retry => {all,100,1000}");
    publish(member, "abc");
    const auto consumer = subscribe(member, 1, 1);
    member.apply({atom("return"), consumer, list({integer(0)})});
    member.now += 99;
    member.apply({atom("timeout"), atom("expire_msgs")});
    CHECK(contents_of(member) == "b*ca~");
    member.now += 1;
    member.apply({atom("timeout"), atom("expire_msgs")});
    CHECK(contents_of(member) == "b*ac");
}

TEST_CASE("from version 9 on a publisher can delay a message") {
    for (const auto& [version, order] : {std::pair{8, "ab"}, std::pair{9, "ba~"}}) {
        Member member(version);
        member.apply({atom("enqueue"), pid(1), integer(1),
                      message_of('a', erlang::map({{"dt", member.now + 1}}))});
        member.apply({atom("enqueue"), pid(1), integer(2),
                      message_of('b', erlang::map({{"dt", member.now}}))});
        CHECK(contents_of(member) == order);
        ++member.now;
        member.apply({atom("timeout"), atom("expire_msgs")});
        CHECK(contents_of(member) == "ab");
    }
}

TEST_CASE("a deferral token delivers its latest message, and its claim is declined in version 9") {
    const int version = GENERATE(8, 9);
    Member member(version);
    publish(member, "ab");
    const auto consumer = subscribe(member, 1, 2);
    erlang::Map annotations;
    annotations.pairs = {{binary("x-opt-delivery-time"), member.now + 100},
                         {binary("x-opt-deferral-token"), binary("token")}};
    for (const std::uint64_t id : {0U, 1U}) {
        member.apply({atom("modify"), consumer, list({integer(id)}), atom("false"), atom("false"),
                      annotations});
    }
    CHECK(contents_of(member) == "a~b~");
    member.apply(
        {atom("delayed_cmd"), tuple({atom("assign_deferred"), consumer, list({binary("token")})})});
    if (version == 8) {
        CHECK(contents_of(member) == "b*a~");
    } else {
        CHECK_THROWS_AS(member.open(), UnsupportedQueue);
    }
}

TEST_CASE("a snapshot of version 9 is declined while a consumer has claimed a deferral token") {
    const auto decode = [](const Term& claims) {
        const auto none = atom("undefined");
        const auto zero = integer(0);
        const auto empty = erlang::map({});
        const auto consumer =
            tuple({atom("consumer"),
                   tuple({atom("consumer_cfg"), empty, pid(1), binary("tag"),
                          tuple({atom("credited"), zero}), atom("auto"), zero, integer(500)}),
                   atom("up"), zero, empty, zero, zero, atom("false"), list({}), claims});
        std::vector<Term> settings(15, none);
        settings.front() = atom("cfg");
        settings.back() = atom("disabled");
        const auto no_entries = tuple({list({}), list({})});
        const auto state = external(
            tuple({atom("rabbit_fifo"), tuple(settings), tuple({atom("rabbit_fifo_pq"), empty}),
                   zero, tuple({zero, list({}), list({})}), zero, empty, zero, zero, empty,
                   tuple({atom("queue"), list({}), list({}), zero}),
                   tuple({atom("dlx"), none, no_entries}), zero, zero,
                   list({tuple({integer(1), consumer})}), zero, zero,
                   tuple({atom("delayed"), tuple({zero, atom("nil")}), none, empty}), empty}));
        return hot_backup::fifo::decode_state(erlang::TermView::of_message(state), 9, 1);
    };
    CHECK(decode(erlang::map({})).waiting.size() == 1);
    CHECK_THROWS_WITH(decode(erlang::map({{"token", list({})}})), Catch::Contains("claimed"));
}

TEST_CASE("a consumer that timed out gets nothing until it answers") {
    Member member(8);
    publish(member, "ab");
    const auto consumer = subscribe(member, 1, 1);
    member.now += 500;
    member.apply({atom("timeout"), atom("evaluate_consumer_timeout")});
    CHECK(contents_of(member) == "ab");
    member.apply({atom("settle"), consumer, list({integer(0)})});
    CHECK(contents_of(member) == "a*b");
}

TEST_CASE("a disconnected consumer keeps its messages for a grace period from version 8 on") {
    for (const int version : {7, 8}) {
        Member member(version);
        publish(member, "ab");
        const auto consumer = subscribe(member, 1, 1);
        member.apply({atom("down"), pid(1), atom("noconnection")});
        if (version == 8) {
            CHECK(contents_of(member) == "a*b");
            member.apply(
                {atom("timeout"), tuple({atom("consumer_disconnected_timeout"), consumer})});
        }
        CHECK(contents_of(member) == "ab");
        member.apply({atom("nodeup"), atom("a")});
        CHECK(contents_of(member) == "a*b");
    }
}

TEST_CASE("in version 8 a consumer that is disconnected twice keeps its messages") {
    Member member(8);
    publish(member, "ab");
    const auto first = subscribe(member, 1, 1);
    member.apply({atom("down"), pid(1), atom("noconnection")});
    member.apply({atom("down"), pid(1), atom("noconnection")});
    member.apply({atom("timeout"), tuple({atom("consumer_disconnected_timeout"), first})});
    CHECK(contents_of(member) == "a*b");
    member.apply({atom("nodeup"), atom("a")});
    member.apply({atom("settle"), first, list({integer(0)})});
    CHECK(contents_of(member) == "b");
}

TEST_CASE("a new leader's entries replace the old ones, and its member is the one that is read") {
    Member stale(7);
    Member current(7);
    publish(stale, "abcd");
    publish(current, "abc");
    current.index -= 2;
    current.term = 2;
    publish(current, "x");
    hot_backup::RaSystem first(stale.directory, "rabbit@a");
    hot_backup::RaSystem second(current.directory, "rabbit@a");
    CHECK(contents_of(*hot_backup::open_quorum_queue(std::array{&first, &second}, "/", "größe")) ==
          "ax");
}

TEST_CASE("the first member is read, and only the end of a newer one") {
    Member lagging(7);
    Member newest(7);
    for (auto* member : {&lagging, &newest}) {
        for (int number = 0; number < 100; ++number) {
            member->apply({atom("garbage_collection"), binary(std::string(100'000, '.'))});
        }
        publish(*member, "ab");
    }
    publish(newest, "cd");
    auto& files = newest.directory;
    const auto log = files.find(wal_path).value();
    files.files[hot_backup::wal_index_path(wal_path)] =
        hot_backup::WalScan::build_index(files, log, {}, [](std::uint64_t) { return true; });
    files.bytes_read = 0;
    hot_backup::RaSystem first(lagging.directory, "rabbit@a");
    hot_backup::RaSystem second(files, "rabbit@a");
    CHECK(contents_of(*hot_backup::open_quorum_queue(std::array{&first, &second}, "/", "größe")) ==
          "abcd");
    CHECK(files.bytes_read < log.size / 4);

    INFO("a corrupt first member is passed over");
    const auto index = hot_backup::wal_index_path(wal_path);
    lagging.directory.files[index] = files.files[index];
    lagging.directory.files[wal_path][1000] ^= 1;
    hot_backup::RaSystem corrupt(lagging.directory, "rabbit@a");
    CHECK(contents_of(*hot_backup::open_quorum_queue(std::array{&corrupt, &second}, "/",
                                                     "größe")) == "abcd");
}

TEST_CASE("at a hole, another member is read, but never one that would lack a message") {
    Member sparse(7);
    ++sparse.index;
    publish(sparse, "bc");
    const auto read_with = [&](const std::string& bodies) {
        Member other(7);
        publish(other, bodies);
        hot_backup::RaSystem first(sparse.directory, "rabbit@a");
        hot_backup::RaSystem second(other.directory, "rabbit@a");
        return contents_of(
            *hot_backup::open_quorum_queue(std::array{&first, &second}, "/", "größe"));
    };
    CHECK(read_with("abc") == "abc");
    CHECK(read_with("a") == "abc");
    CHECK_THROWS_WITH(read_with(""), Catch::Contains("lacks entry 2"));
}

TEST_CASE("the backups of a node share the scan of a log, in either order") {
    Member earlier(7);
    Member later(7);
    for (auto* member : {&earlier, &later}) {
        for (int number = 0; number < 60; ++number) {
            member->apply({atom("garbage_collection"), binary(std::string(100'000, '.'))});
        }
    }
    publish(later, "a");
    for (const auto& order : {std::array{&earlier, &later}, std::array{&later, &earlier}}) {
        hot_backup::RaSystem::Shared shared;
        for (auto* member : order) {
            member->directory.bytes_read = 0;
            hot_backup::RaSystem system(member->directory, "rabbit@a");
            system.share(shared);
            CHECK(system.open_server("UID").size() == member->index);
        }
        CHECK(order[1]->directory.bytes_read < order[0]->directory.bytes_read / 4);
    }
}

TEST_CASE("what the model does not know is declined") {
    CHECK_THROWS_AS(Member(10).open(), UnsupportedQueue);
    Member unknown(7);
    unknown.apply({atom("shuffle")});
    CHECK_THROWS_WITH(unknown.open(), Catch::Contains("unknown command shuffle"));
    Member gap(7);
    ++gap.index;
    publish(gap, "a");
    CHECK_THROWS_WITH(gap.open(), Catch::Contains("lacks entry 2"));
    Member contradiction(7);
    contradiction.apply({atom("settle"), subscribe(contradiction, 1, 1), list({integer(0)})});
    CHECK_THROWS_AS(contradiction.open(), UnsupportedQueue);
}

TEST_CASE("a torn end of the write-ahead log is ignored, and damage before it is named") {
    Member member(7);
    publish(member, "abc");
    auto& log = member.directory.files[wal_path];
    log.pop_back();
    CHECK(contents_of(member) == "ab");
    log[log.size() / 3] ^= 1;
    CHECK_THROWS_WITH(member.open(), Catch::Contains(wal_path + " is corrupt at offset"));
}

TEST_CASE("a log with changed entries is read or refused") {
    std::mt19937 random(1);
    int refused = 0;
    for (int round = 0; round < 500; ++round) {
        Member member(4 + round % 6);
        publish(member, "abc");
        const auto consumer = subscribe(member, 1, 2);
        auto entry =
            external(tuple({atom("$usr"), erlang::map({{"ts", integer(2000)}}),
                            tuple({atom("modify"), consumer, list({integer(0)}), atom("true"),
                                   atom("false"), erlang::map({{"a", binary("b")}})}),
                            atom("noreply")}));
        entry[random() % entry.size()] = static_cast<char>(random());
        member.append(entry);
        try {
            contents_of(member);
        } catch (const Error&) {
            ++refused;
        }
    }
    CHECK(refused > 0);
    CHECK(refused < 500);
}

TEST_CASE("a quorum queue is declined if its log may continue in an unknown file") {
    Member member(8);
    publish(member, "a");
    const std::string system = "quorum/rabbit@a/";
    for (const char* known : {"meta.dets", "names.dets.TMP", "00000002.tmp", "writers.snapshot",
                              "segment_name_upgrade_marker", "UID/config.tmp", "UID/01.compacting",
                              "UID/01.compaction_group", "UID/snapshots/01_0A/indexes",
                              "UID/checkpoints/01_0B/snapshot.dat", "OTHER/01.new"}) {
        member.directory.files[system + known] = "";
    }
    member.directory.files["quorum_wal/README"] = "";
    CHECK(contents_of(member) == "a");

    const std::string unknown =
        GENERATE(as<std::string>(), "quorum/rabbit@a/UID/01.new", "quorum/rabbit@a/02.wal2",
                 "quorum/rabbit@a/UID/snapshots/01_0A/part", "quorum_wal/02.wal2");
    member.directory.files[unknown] = "";
    CHECK_THROWS_WITH(member.open(), Catch::Contains("unknown file " + unknown));
}

}  // namespace quorum_queue_cases
