// Backups of classic queues of version 1 that were flushing their journals: RabbitMQ does not come
// up on such files as they are (sidecar/restore/queue_index_repair.hpp).
#include "sidecar/base/big_endian.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/restore/index_entries.hpp"

#include <catch2/catch.hpp>

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace index_flush_cases {

using namespace harness;
using namespace restore_test;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

constexpr std::uint64_t messages = 5;

std::string body(std::uint64_t number) {
    return std::to_string(number) + std::string(200, 'b');
}

fs::path directory_of(const Broker& broker, const std::string& queue) {
    const auto stores = broker.data_directory() / "msg_stores";
    for (const auto& entry : fs::recursive_directory_iterator(stores)) {
        if (entry.path().filename() == ".queue_name" &&
            read_file(entry.path()).find("QUEUE: " + queue + "\n") != std::string::npos) {
            return entry.path().parent_path();
        }
    }
    FAIL("no directory has the queue " << queue);
    return {};
}

// What follows the head of each message in a segment, by the message's number.
std::map<std::uint64_t, std::string> messages_in(std::string_view segment) {
    std::map<std::uint64_t, std::string> found;
    while (!segment.empty()) {
        const auto head = hot_backup::load_big_endian<2>(segment.data());
        segment.remove_prefix(2);
        if (head >= 0x8000U) {
            const auto size = 28 + 4 + hot_backup::load_big_endian<4>(segment.data() + 28);
            found[head & 0x3FFFU] = segment.substr(0, size);
            segment.remove_prefix(size);
        }
    }
    return found;
}

// The files of a queue, made of those that it has after its flush.
struct Index {
    std::string journal;
    std::string segment;
};

// An instant of a flush, and the first message that is not acknowledged by then.
struct Instant {
    std::string name;
    std::function<Index(const Index& whole, const std::string& without_deliveries)> files;
    std::uint64_t first = 0;
};

std::vector<Instant> instants() {
    std::vector<Instant> all;
    // Before the first entry, in its head, its properties, its length, and its message.
    for (const std::size_t size : {0U, 1U, 2U, 17U, 32U, 34U, 100U, 1000U}) {
        all.push_back({"cut at " + std::to_string(size), [size](const Index& whole, const auto&) {
                           return Index{whole.journal, whole.segment.substr(0, size)};
                       }});
    }
    all.push_back({"deliveries in the buffer", [](const Index& whole, const auto& journal) {
                       return Index{journal, whole.segment};
                   }});
    all.push_back({"acknowledgement in the buffer",
                   [](const Index& whole, const auto&) {
                       return Index{journal_delivery(0), whole.segment + segment_mark(0)};
                   },
                   1});
    all.push_back({"segment deleted", [](const Index& whole, const auto&) {
                       return Index{journal_delivery(70'000) + whole.journal, whole.segment};
                   }});
    return all;
}

// While its process is suspended.
void put_back_into_flush(const fs::path& directory, const Instant& instant) {
    const auto stored = messages_in(read_file(directory / "0.idx"));
    REQUIRE(stored.size() == messages);
    Index whole;
    std::string without_deliveries;
    for (const auto& [number, message] : stored) {
        whole.journal += big_endian(number, 8) + message + journal_delivery(number);
        without_deliveries += big_endian(number, 8) + message;
        // A flush writes the last message first.
        whole.segment.insert(0, big_endian(0xC000U | number, 2) + message + segment_mark(number));
    }
    const Index index = instant.files(whole, without_deliveries);
    write_file(directory / "journal.jif", index.journal);
    write_file(directory / "0.idx", index.segment);
}

}  // namespace

TEST_CASE("a queue that was flushing its journal at the instant comes back with all messages") {
    if (tested_version() >= hot_backup::RabbitmqVersion{4, 0, 0}) {
        skip("RabbitMQ has classic queues of version 1 up to 3.13");
    }
    const TempDir files;
    Broker broker;
    AmqpClient client(broker.amqp_port());
    for (const Instant& instant : instants()) {
        client.declare_queue(instant.name, {.arguments = {{"x-queue-version", {std::int32_t{1}}}}});
        for (std::uint64_t number = 0; number < messages; ++number) {
            client.publish("", instant.name, body(number));
        }
    }
    for (const Instant& instant : instants()) {
        const auto directory = directory_of(broker, instant.name);
        // A queue flushes when it has been idle for a while.
        wait_for("the flush", 1min, [&] { return fs::is_empty(directory / "journal.jif"); });
        suspend_queue(broker, instant.name);
        put_back_into_flush(directory, instant);
    }
    const auto created = create_backup(broker, files / "repository");
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    broker.kill9();

    fs::create_directory(files / "data");
    const auto restored = run_cli({"restore", "latest", "--repository", files / "repository",
                                   "--target-dir", files / "data" / broker.node()});
    INFO(restored.output << restored.error_output);
    REQUIRE(restored.exit_code == 0);
    const Broker booted({.data = files / "data", .node = broker.node()});
    AmqpClient consumer(booted.amqp_port());
    for (const Instant& instant : instants()) {
        CAPTURE(instant.name);
        for (std::uint64_t number = instant.first; number < messages; ++number) {
            CHECK(consumer.get(instant.name) == body(number));
        }
        CHECK_FALSE(consumer.get(instant.name));
    }
}

}  // namespace index_flush_cases
