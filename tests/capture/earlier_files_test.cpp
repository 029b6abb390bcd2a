// Copies that are built upon an earlier one: what is read again, what is stored again, and that the
// image is exact whatever happened in between.
#include "tests/capture/chain.hpp"
#include "tests/capture/live_copy_fixture.hpp"
#include "tests/capture/raft_entries.hpp"

#include "sidecar/capture/parent_copy.hpp"

#include <catch2/catch.hpp>

#include <fcntl.h>
#include <sys/stat.h>

namespace earlier_files_cases {

using namespace capture_test;
using hot_backup::FileEntry;

namespace {

constexpr std::uint64_t block = 4096;
const std::string store = "msg_stores/vhosts/V/msg_store_persistent/";
const std::string queue = "msg_stores/vhosts/V/queues/Q/";
const std::string raft = "quorum/rabbit@a/";
const std::string stream = "stream/S/00000000000000000000.segment";

// A Raft segment for `entries` entries.
std::string segment(std::uint8_t entries, const std::string& body) {
    std::string header{'R', 'A', 'S', 'G', 0, 2, 0, static_cast<char>(entries)};
    return header + std::string(entries * 32U, '\0') + body;
}

class OneAfterTheOther {
public:
    // A copy upon the one before; nothing changes meanwhile. Its image is compared.
    Chain::Link copy(const Node& node) {
        chain_.wait_until_settled(node.data());
        return copy_at_once(node);
    }
    Chain::Link copy_at_once(const Node& node) {
        const Chain::Link link = chain_.copy(node.roots());
        CHECK(difference(node.image(), link.image) == "");
        return link;
    }
    Chain* operator->() { return &chain_; }

private:
    Chain chain_;
};

}  // namespace

TEST_CASE("what has not changed is neither read nor stored") {
    const Node node;
    const std::string name =
        GENERATE(store + "0.rdq", store + "1.rdq", queue + "0.idx", queue + "0.qi", queue + "0.qs",
                 queue + "journal.jif", queue + ".queue_name", raft + "00000001.wal",
                 raft + "UID/00000001.segment", raft + "UID/config", stream, "rabbit_queue.DCD");
    CAPTURE(name);
    node.write(store + "1.rdq", "");
    node.write(name, bytes_of(5 * block + 1));
    OneAfterTheOther copies;
    CHECK(copies.copy(node).stored == 5 * block + 1);
    for (int time = 0; time < 3; ++time) {
        const auto again = copies.copy(node);
        CHECK(again.read == 0);
        CHECK(again.stored == 0);
        CHECK(again.unchanged_files == (name == store + "1.rdq" ? 1 : 2));
    }
}

TEST_CASE("each sign of a change has a file read again") {
    const Node node;
    const std::string name = queue + "0.qi";
    const std::string path = node.path(name);
    const std::string content = bytes_of(5 * block);
    node.write(name, content);
    OneAfterTheOther copies;
    copies.copy(node);
    const auto check = [&](std::uint64_t read, std::uint64_t stored) {
        const auto again = copies.copy(node);
        CHECK(again.read == read);
        CHECK(again.stored == stored);
        CHECK(again.changed_unseen.empty());
        CHECK(copies.copy(node).read == 0);
    };
    SECTION("it was touched") {
        std::filesystem::last_write_time(path, std::filesystem::file_time_type::clock::now());
        check(5 * block, 0);
    }
    SECTION("its time was set back, and nothing else tells but the time of that") {
        struct stat before {};
        REQUIRE(::stat(path.c_str(), &before) == 0);
        node.overwrite(name, block + 5, "other");
        const struct timespec times[] = {before.st_atim, before.st_mtim};
        REQUIRE(::utimensat(AT_FDCWD, path.c_str(), times, 0) == 0);
        check(5 * block, block);
    }
    SECTION("it has another mode") {
        std::filesystem::permissions(path, std::filesystem::perms(0600));
        check(5 * block, 0);
    }
    SECTION("it was replaced by the same") {
        node.replace(name, content);
        check(5 * block, 0);
    }
    SECTION("it was replaced by another one") {
        node.replace(name, bytes_of(5 * block, 2));
        check(5 * block, 5 * block);
    }
    SECTION("it has grown") {
        node.append(name, "more");
        check(5 * block + 4, 4);
    }
    SECTION("it is shorter") {
        std::filesystem::resize_file(path, 2 * block + 1);
        check(2 * block + 1, 1);
    }
    SECTION("a part of it was written in place") {
        node.overwrite(name, 2 * block, "other");
        check(5 * block, block);
    }
    SECTION("its directory was moved, and nothing else") {
        std::filesystem::rename(node.path("msg_stores/vhosts/V"), node.path("msg_stores/vhosts/W"));
        check(5 * block, 5 * block);
    }
}

TEST_CASE("a state is believed only where it can be") {
    const Node node;
    node.write(queue + "0.qi", bytes_of(3 * block));
    OneAfterTheOther copies;
    SECTION("not of a backup that nobody knows") {
        copies.copy(node);
        copies->trusted = false;
        const auto again = copies.copy(node);
        CHECK(again.read == 3 * block);
        CHECK(again.stored == 0);
        copies->trusted = true;
        CHECK(copies.copy(node).read == 0);
    }
    SECTION("not of a file that was written to right before it was copied") {
        copies->options.settled = std::chrono::hours(1);
        copies.copy_at_once(node);
        CHECK(copies->entry("data/" + queue + "0.qi").state->ctime_ns == 0);
        copies->options.settled = Chain::settled;
        const auto again = copies.copy(node);
        CHECK(again.read == 3 * block);
        CHECK(again.stored == 0);
        CHECK(copies.copy(node).read == 0);
    }
    SECTION("not of a file that nobody knows") {
        node.write("plugin/data.mdb", bytes_of(2 * block));
        copies.copy(node);
        CHECK_FALSE(copies->entry("data/plugin/data.mdb").state);
        const auto again = copies.copy(node);
        CHECK(again.read == 2 * block);
        CHECK(again.stored == 0);
    }
}

TEST_CASE("a state is one of a file, not of a name") {
    const Node node;
    node.write(queue + "0.qi", bytes_of(block));
    OneAfterTheOther copies;
    copies.copy(node);
    FileEntry& entry = copies->entry("data/" + queue + "0.qi");
    const auto check_read = [&] { CHECK(copies.copy(node).read == block); };
    SECTION("the same inode with another birth") {
        ++entry.state->birth_ns;
        check_read();
    }
    SECTION("another inode") {
        ++entry.state->inode;
        check_read();
    }
    SECTION("another device") {
        ++entry.state->device;
        check_read();
    }
    SECTION("another time of modification") {
        --entry.state->mtime_ns;
        check_read();
    }
    SECTION("another time of change") {
        --entry.state->ctime_ns;
        check_read();
    }
    SECTION("another mode") {
        entry.origin->mode ^= 1U;
        check_read();
    }
    SECTION("none") {
        entry.state.reset();
        check_read();
    }
}

TEST_CASE("of a file that has grown the last extent is read with the tail") {
    const Node node;
    const std::string name = GENERATE(queue + "0.qs", queue + "0.idx", raft + "00000001.wal",
                                      stream, queue + "journal.jif", store + "7.rdq");
    CAPTURE(name);
    node.write(name, bytes_of(6 * block + 100));
    OneAfterTheOther copies;
    copies.copy(node);
    SECTION("and stored with it as one") {
        node.append(name, bytes_of(50, 2));
        CHECK(copies.copy(node).stored == 150);
        CHECK(copies->entry("data/" + name).extents.size() == 7);
        node.append(name, bytes_of(block, 3));
        const auto grown = copies.copy(node);
        CHECK(grown.read == block + 150);
        CHECK(grown.stored == block + 150);
        CHECK(copies->entry("data/" + name).extents.size() == 8);
    }
    SECTION("so that it has few extents, however often it grows") {
        for (std::uint64_t time = 0; time < 60; ++time) {
            node.append(name, bytes_of(70, time));
            copies.copy_at_once(node);
        }
        CHECK(copies->entry("data/" + name).extents.size() <= 8);
    }
    SECTION("and all is read where it has other bytes there") {
        node.overwrite(name, 6 * block + 3, "other");
        node.append(name, "tail");
        const auto grown = copies.copy(node);
        CHECK(grown.read == 6 * block + 104);
        CHECK(grown.stored == 104);
    }
    SECTION("or was emptied and is longer now") {
        node.write(name, bytes_of(8 * block, 4));
        CHECK(copies.copy(node).stored == 8 * block);
    }
    SECTION("or is another one") {
        node.replace(name, bytes_of(6 * block + 100) + "tail");
        const auto grown = copies.copy(node);
        CHECK(grown.read == 6 * block + 104);
        CHECK(grown.stored == 104);
    }
    SECTION("also when it was still being written to") {
        copies->options.settled = std::chrono::hours(1);
        node.append(name, "a");
        copies.copy_at_once(node);
        node.append(name, "b");
        CHECK(copies.copy_at_once(node).read == 102);
    }
}

TEST_CASE("a file that grows bit by bit is not stored again by every backup") {
    const Node node;
    const std::string name = GENERATE(queue + "0.qs", stream, store + "7.rdq");
    CAPTURE(name);
    node.write(name, bytes_of(100));
    OneAfterTheOther copies;
    copies->options.block_size = 1 << 20;
    copies.copy(node);
    constexpr std::uint64_t times = 100;
    constexpr std::uint64_t step = 13'000;
    std::uint64_t stored = 0;
    for (std::uint64_t time = 0; time < times; ++time) {
        node.append(name, bytes_of(step, time));
        stored += copies.copy_at_once(node).stored;
        CHECK(copies->entry("data/" + name).extents.size() <= 8);
    }
    CHECK(stored < 7 * times * step);
}

TEST_CASE("the front of a Raft segment is read, the rest only as far as it is new") {
    const Node node;
    const std::string name = raft + "UID/00000001.segment";
    node.write(name, segment(10, bytes_of(3 * block)));
    OneAfterTheOther copies;
    copies.copy(node);
    node.overwrite(name, 40, "entry");
    node.append(name, bytes_of(block, 2));
    const auto grown = copies.copy(node);
    CHECK(grown.read == 8 + 10 * 32 + block);
    CHECK(grown.stored == grown.read);
}

TEST_CASE("a log that was allocated ahead goes on behind its entries") {
    const Node node;
    const std::string name = raft + "1.wal";
    const std::string begin = raft_log(raft_entry(bytes_of(5 * block)));
    const std::string next = raft_entry(bytes_of(200, 2));
    node.write(name, begin + std::string(9 * block, '\0'));
    Chain chain;
    const auto copy = [&](const std::string& entries) {
        chain.wait_until_settled(node.data());
        Image expected = node.image();
        expected["data/" + name].content = entries;
        const Chain::Link link = chain.copy(node.roots());
        CHECK(difference(expected, link.image) == "");
        return link;
    };
    copy(begin);
    CHECK(copy(begin).read == 0);
    node.overwrite(name, begin.size(), next);
    CHECK(copy(begin + next).stored < block + next.size());
    CHECK(copy(begin + next).read == 0);
}

TEST_CASE("what changes while a copy is made is in it, whatever was not read") {
    const Node node;
    const std::string name = GENERATE(queue + "0.qs", queue + "0.qi", stream, store + "0.rdq",
                                      store + "5.rdq", raft + "UID/00000001.segment");
    CAPTURE(name);
    node.write(store + "5.rdq", bytes_of(100));
    node.write(name, segment(5, bytes_of(4 * block)));
    Chain chain;
    chain.copy(node.roots());
    chain.wait_until_settled(node.data());
    Copying copying(chain, node.roots());
    const bool passes = GENERATE(true, false);
    if (passes) {
        copying.pass();
    }
    const int change = GENERATE(0, 1, 2, 3);
    CAPTURE(passes, change);
    if (change == 0) {
        node.append(name, bytes_of(300, 2));
    } else if (change == 1) {
        node.write(name, bytes_of(6 * block, 3));
    } else if (change == 2) {
        std::filesystem::remove(node.path(name));
    } else {
        std::filesystem::resize_file(node.path(name), block + 1);
    }
    copying.cut();
    const Image expected = node.image();
    if (change != 2 && name == queue + "0.qs") {
        node.append(name, "after the cut");
    }
    CHECK(difference(expected, copying.finish().image) == "");
}

TEST_CASE("a second look finds what no sign told of") {
    const Node node;
    const std::string name = queue + "0.qi";
    node.write(name, bytes_of(4 * block));
    node.write(queue + "1.qi", bytes_of(block));
    OneAfterTheOther copies;
    copies.copy(node);
    copies->is_doubted = [&](std::string_view path) { return path == "data/" + name; };
    SECTION("nothing, mostly") {
        const auto again = copies.copy(node);
        CHECK(again.read == 4 * block);
        CHECK(again.stored == 0);
        CHECK(again.changed_unseen.empty());
    }
    SECTION("bytes that differ are stored, and the file is named") {
        // As if the file had changed and kept its state.
        copies->entry("data/" + name).extents.at(2) = copies->store("x" + bytes_of(block - 1, 7));
        const auto again = copies.copy(node);
        CHECK(again.stored == block);
        CHECK(again.changed_unseen == std::vector<std::string>{node.path(name)});
        CHECK(copies.copy(node).changed_unseen.empty());
    }
    SECTION("a file that changed as files do is none of them") {
        node.overwrite(name, block, "other");
        CHECK(copies.copy(node).changed_unseen.empty());
    }
}

TEST_CASE("an extent that is not to be used any more is stored anew") {
    const Node node;
    const std::string name = GENERATE(queue + "0.qi", stream);
    node.write(name, bytes_of(4 * block));
    OneAfterTheOther copies;
    copies.copy(node);
    copies->entry("data/" + name).extents.at(1).digest = {};
    const auto again = copies.copy(node);
    CHECK(again.read == 4 * block);
    CHECK(again.stored == block);
    CHECK(again.changed_unseen.empty());
    CHECK(copies.copy(node).read == 0);
}

TEST_CASE("extents of any size are found again") {
    const Node node;
    node.write(stream, bytes_of(7 * block + 5));
    OneAfterTheOther copies;
    copies->options.block_size = GENERATE(std::size_t{1000}, std::size_t{4096}, std::size_t{12288});
    copies.copy(node);
    copies->options.block_size = 3 * block;
    copies->trusted = false;
    CHECK(copies.copy(node).stored == 0);
    // But for those that no buffer holds.
    copies->options.block_size = 500;
    copies.copy(node);
}

TEST_CASE("before a copy it is known how much of it is there already") {
    const Node node;
    node.write(queue + "0.qi", bytes_of(4 * block));
    node.write(queue + "0.qs", bytes_of(4 * block));
    Chain chain;
    chain.copy(node.roots());
    chain.trusted = false;
    node.append(queue + "0.qi", "more");
    node.write("new", "new");
    Copying copying(chain, node.roots());
    const auto left = copying->remainder();
    CHECK(left.memory_bytes + left.tail_bytes == 8 * block + 7);
    CHECK(left.known_bytes == 8 * block);
}

TEST_CASE("what changes while the earlier backup is still being read is copied") {
    const Node node;
    for (const char* name : {"0.qi", "1.qi", "2.qi"}) {
        node.write(queue + name, bytes_of(block));
    }
    OneAfterTheOther copies;
    copies.copy(node);
    int asked = 0;
    copies->is_ready = [&] {
        if (++asked == 2) {
            node.write(queue + "0.qi", std::string(block, 'x'));
            std::filesystem::rename(node.path(queue + "1.qi"), node.path(queue + "3.qi"));
        }
        return asked == 3;
    };
    CHECK(copies.copy(node).read == 2 * block);
    CHECK(asked == 3);
}

}  // namespace earlier_files_cases
