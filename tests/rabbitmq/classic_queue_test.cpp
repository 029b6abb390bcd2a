#include "sidecar/rabbitmq/queue/transient_export.hpp"
#include "tests/rabbitmq/queue_file_builders.hpp"
#include "tests/rabbitmq/queue_mutations.hpp"

#include <catch2/catch.hpp>

namespace classic_queue_cases {

using namespace queue_files;
using Catch::Contains;
using hot_backup::open_classic_queue;
using hot_backup::UnsupportedQueue;

namespace {

Texts terms(Texts bodies) {
    std::ranges::transform(bodies, bodies.begin(), binary_term);
    return bodies;
}

// Without a body the message is in the shared store.
std::string publication(char id, const std::string& body) {
    const std::string term = body.empty() ? "" : binary_term(body);
    return std::string(16, id) + std::string(12, '\0') + big_endian(term.size(), 4) + term;
}

std::string published(std::uint64_t slot, const std::string& body) {
    return big_endian(0xC000 | slot, 2) + publication('i', body);
}

std::string marked(std::uint64_t slot) {
    return big_endian(0x4000 | slot, 2);
}

std::string journaled(std::uint64_t kind, std::uint64_t sequence) {
    return big_endian(kind << 62U | sequence, 8);
}

void write_version_1(MemoryDirectory& data) {
    data.files[vhost_directory + ".config"] = "%% comment\n{segment_entry_count, 2048}.\n";
    data.files[shared_store + "0.rdq"] = shared_message('i', binary_term("shared"));
    data.files[queue_directory + "0.idx"] = published(0, "acknowledged") + marked(0) + marked(0) +
                                            published(2, "") + published(1, "delivered") +
                                            marked(1) + big_endian(0x8003, 2) +
                                            publication('t', "transient");
    data.files[queue_directory + "1.idx"] =
        published(0, "acknowledged in the journal") + published(1, "in both");
    data.files[queue_directory + "journal.jif"] =
        journaled(2, 2048) + journaled(3, 2048) + journaled(0, 2049) + publication('b', "in both") +
        journaled(0, 2050) + publication('j', "journaled") + journaled(2, 2050) +
        journaled(1, 2051) + publication('t', "transient") + journaled(0, 2052) +
        publication('c', "cut off").substr(0, 36);
}

}  // namespace

TEST_CASE("a classic queue has its persistent, unacknowledged messages in order") {
    MemoryDirectory data;
    ClassicSegment()
        .add("acknowledged", 2)
        .add("a")
        .add("transient", 1, 0)
        .add_slot(0, 0, 0, std::string(16, '\0'))
        .add("b")
        .write(data, queue_directory + "9");
    ClassicSegment().add("c").write(data, queue_directory + "10");
    data.files[queue_directory + "11.qi"] = "";
    data.files[shared_store + "0.rdq"] = shared_message('x', binary_term("of another queue"));

    const auto queue = open_queue_q(data);
    CHECK(read_all(*queue) == terms({"a", "b", "c"}));
    CHECK(queue->read(0).bytes == binary_term("a"));
    CHECK(queue->counts().incomplete == 0);
    CHECK_FALSE(data.files_read.contains(shared_store + "0.rdq"));
}

TEST_CASE("a classic queue without a directory is empty only if its vhost has one") {
    MemoryDirectory data;
    CHECK_THROWS_AS(open_queue_q(data), UnsupportedQueue);
    data.files[vhost_directory + ".vhost"] = "/";
    CHECK(open_queue_q(data)->counts().messages == 0);
}

TEST_CASE("a priority queue is read from its highest priority down") {
    MemoryDirectory data;
    const std::string queues = vhost_directory + "queues/";
    ClassicSegment().add("0").write(data, queues + "AWSWMJ64UWT5MEST7B5FFL5GZ/0");
    ClassicSegment().add("1").write(data, queues + "ABXYJL938ULXDYFZOO7N96F2P/0");
    ClassicSegment().add("255").write(data, queues + "BUJ51DV3PX67OOP5IFY5231VA/0");
    for (const int max_priority : {0, 1, 254}) {
        CHECK(read_all(*open_classic_queue(data, "/", "q", max_priority)) == terms({"1", "0"}));
    }
    CHECK(read_all(*open_classic_queue(data, "/", "q", 1000)) == terms({"255", "1", "0"}));
}

TEST_CASE("the shared store is scanned across holes until all messages are found") {
    MemoryDirectory data;
    ClassicSegment().add_shared('c').add("own").add_shared('a').add_shared('b').write(
        data, queue_directory + "0");
    data.files[shared_store + "2.rdq"] = std::string(50, '\0') +
                                         shared_message('x', binary_term("other")) +
                                         shared_message('a', binary_term("A")) +
                                         shared_message('b', binary_term("fragment")).substr(0, 30);
    data.files[shared_store + "10.rdq"] =
        shared_message('a', binary_term("A")) + shared_message('b', binary_term("B")) +
        std::string(7, '\0') + shared_message('c', binary_term("C"));
    data.files[shared_store + "11.rdq"] = shared_message('y', binary_term("other"));

    CHECK(read_all(*open_queue_q(data)) == terms({"C", "own", "A", "B"}));
    CHECK_FALSE(data.files_read.contains(shared_store + "11.rdq"));
}

TEST_CASE("a shared store may have files of both versions") {
    MemoryDirectory data;
    ClassicSegment().add_shared('a').add_shared('b').add_shared('c').add_shared('t').write(
        data, queue_directory + "0");
    data.files[shared_store + "0.rdq"] = shared_message('a', binary_term("A"));
    auto& file = data.files[shared_store + "1.sqs"];
    file = sqs_header + sqs_message('c', binary_term("C")) + "\1\1" +
           sqs_message('x', binary_term("other")) +
           sqs_hole(sqs_message('b', binary_term("stale"))) + sqs_message('b', binary_term("B")) +
           sqs_message('c', binary_term("C"));

    SECTION("the newest may end anywhere") {
        const auto newest = sqs_header + sqs_message('t', binary_term("torn"));
        for (std::size_t size = 0; size < newest.size(); ++size) {
            data.files[shared_store + "2.sqs"] = newest.substr(0, size);
            CHECK(read_all(*open_queue_q(data)) == terms({"A", "B", "C"}));
        }
    }
    SECTION("another magic, version, record type, size or payload is declined") {
        ++file[GENERATE(0U, 4U, 64U, 68U, 85U)];
        CHECK_THROWS_AS(open_queue_q(data), UnsupportedQueue);
    }
}

TEST_CASE("a classic queue is declined if its directory or its store has an unknown file") {
    MemoryDirectory data;
    write_version_1(data);
    for (const auto& harmless : {queue_directory + ".queue_name", queue_directory + ".nfs0001a",
                                 shared_store + "clean.dot", shared_store + "file_summary.ets",
                                 shared_store + "msg_store_index.ets"}) {
        data.files[harmless] = "x";
    }
    CHECK(open_queue_q(data)->counts().messages == 4);

    const auto unknown =
        GENERATE(queue_directory + "0.qx", queue_directory + "new/0.qi", shared_store + "1.new",
                 shared_store + "a1.rdq", shared_store + "0.rdq.2");
    data.files[unknown] = "";
    CHECK_THROWS_AS(open_queue_q(data), UnsupportedQueue);
    CHECK_THROWS_WITH(open_queue_q(data), Contains(unknown));
}

TEST_CASE("index entries without a stored message are counted as incomplete") {
    MemoryDirectory data;
    ClassicSegment().add("no file").write(data, queue_directory + "0");
    data.files.erase(queue_directory + "0.qs");
    ClassicSegment segment;
    segment.add("a").add_shared('x').add("wrong checksum");
    segment.store.back() = '!';
    segment.add_slot(1, 1, 2, std::string(16, '\xFF')).add("b").add("too short");
    segment.store.pop_back();
    segment.write(data, queue_directory + "1");

    const auto queue = open_queue_q(data);
    CHECK(read_all(*queue) == terms({"a", "b"}));
    CHECK(queue->counts().incomplete == 5);
}

TEST_CASE("a bad record before the newest 16,384 is an error when it is read") {
    MemoryDirectory data;
    ClassicSegment oldest;
    oldest.add("damaged").store.back() = '!';
    oldest.write(data, queue_directory + "0");
    ClassicSegment full;
    for (int n = 0; n < 4096; ++n) {
        full.add("m");
    }
    for (const char* number : {"1", "2", "3", "4"}) {
        full.write(data, queue_directory + number);
    }

    const auto queue = open_queue_q(data);
    CHECK(queue->counts().messages == 16385);
    CHECK_FALSE(data.files_read.contains(queue_directory + "0.qs"));
    CHECK_THROWS_WITH(queue->read(0), Contains("/0.qs is corrupt at offset 64"));
    CHECK(queue->read(1).bytes == binary_term("m"));
}

TEST_CASE("an index of version 1 is its segments and its journal together") {
    MemoryDirectory data;
    write_version_1(data);
    CHECK(read_all(*open_queue_q(data)) == terms({"delivered", "shared", "in both", "journaled"}));
}

TEST_CASE("the key of a message is its sequence number, wherever it is stored") {
    MemoryDirectory data;
    write_version_1(data);
    const auto queue = open_queue_q(data);
    std::vector<std::uint64_t> keys;
    for (std::uint64_t position = 0; position < queue->counts().messages; ++position) {
        keys.push_back(queue->key(position));
    }
    CHECK(keys == std::vector<std::uint64_t>{1, 2, 2049, 2050});
}

TEST_CASE("a segment of version 1 has 16,384 entries unless the vhost says otherwise") {
    MemoryDirectory data;
    data.files[queue_directory + "1.idx"] = published(0, "a") + published(1, "b") + '\0' + '\0';
    data.files[queue_directory + "journal.jif"] = journaled(3, 16384) + std::string(100, '\0');
    CHECK(read_all(*open_queue_q(data)) == terms({"b"}));
    data.files[vhost_directory + ".config"] = "{segment_entry_count, 0}.";
    CHECK_THROWS_WITH(open_queue_q(data), Contains(".config is corrupt"));
}

TEST_CASE("a classic index that cannot be interpreted is refused") {
    MemoryDirectory data;
    ClassicSegment().add("a").write(data, queue_directory + "0");
    SECTION("both versions") {
        write_version_1(data);
        CHECK_THROWS_AS(open_queue_q(data), UnsupportedQueue);
    }
    SECTION("an unknown version") {
        data.files[queue_directory + "0.qi"][4] = 3;
        CHECK_THROWS_AS(open_queue_q(data), UnsupportedQueue);
    }
    SECTION("a wrong header") {
        data.files[queue_directory + "0.qi"][0] = 'X';
        CHECK_THROWS_WITH(open_queue_q(data), Contains("/0.qi is corrupt"));
    }
}

TEST_CASE("damaged files of a classic queue cause nothing but an Error") {
    MemoryDirectory data;
    SECTION("version 1") {
        write_version_1(data);
    }
    SECTION("version 2") {
        ClassicSegment().add("a").add_shared('s').add("b").write(data, queue_directory + "0");
        data.files[shared_store + "0.rdq"] =
            shared_message('x', binary_term("X")) + shared_message('s', binary_term("S"));
    }
    check_mutations(data, open_queue_q);
}

TEST_CASE("an export adds the live transient messages of a classic queue, each once") {
    MemoryDirectory data;
    ClassicSegment()
        .add("from before a restart", 1, 0)
        .add_slot(0, 0, 0, std::string(16, '\0'))
        .add("persistent")
        .add("written later", 1, 0)
        .add("on disk", 1, 0)
        .add_slot(1, 0, 1, std::string(16, 'x'))
        .write(data, queue_directory + "0");
    data.files[vhost_directory + "msg_store_transient/0.rdq"] =
        shared_message('x', binary_term("large"));
    const auto record = [](char tag, std::uint64_t sequence, std::uint64_t value) {
        return tag + big_endian(sequence, 8) + big_endian(value, 8);
    };
    const auto message = [&](std::uint64_t sequence, const std::string& body) {
        return record(2, sequence, binary_term(body).size()) + binary_term(body);
    };
    const auto open = [&] { return open_classic_queue(data, "/", "q", std::nullopt, true); };
    auto& exported = data.files[hot_backup::transient_export_path("/", "q")];
    exported =
        record(1, 1, 0) + message(1, "in memory") + message(3, "written later") + record(0, 0, 0);

    CHECK(read_all(*open()) ==
          terms({"in memory", "persistent", "written later", "on disk", "large"}));
    CHECK(open()->counts().transient == 4);
    CHECK(read_all(*open_queue_q(data)) == terms({"persistent"}));
    while (!exported.empty()) {
        exported.pop_back();
        CHECK(read_all(*open()) == terms({"persistent"}));
    }
    exported = record(1, 1, 0) + message(3, "a") + message(1, "b") + record(0, 0, 0);
    CHECK_THROWS_WITH(open(), Contains("invalid record"));
}

}  // namespace classic_queue_cases
