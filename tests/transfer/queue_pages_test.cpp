#include "sidecar/transfer/messages/queue_pages.hpp"
#include "sidecar/transfer/messages/message_spool.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace queue_pages_cases {

using namespace hot_backup;

struct Bodies : MessageSource {
    const std::vector<std::string>& bodies;
    std::size_t& read;

    Bodies(const std::vector<std::string>& all, std::size_t& count) : bodies(all), read(count) {}
    std::optional<Message> next() override {
        if (read == bodies.size()) {
            return std::nullopt;
        }
        return Message{"", "key", std::string(2, '\0'), bodies[read++]};
    }
};

struct Queue {
    std::vector<std::string> bodies;
    std::size_t read = 0;
    harness::TempDir files;
    MessageSpool spool{std::make_unique<Bodies>(bodies, read),
                       posix_file_system().open(files / "read", OpenMode::write)};

    OrderedJson page(const PageWish& wish, bool has_time = true) {
        return read_page([&](std::uint64_t position) { return spool.read(position); }, wish,
                         [=] { return has_time; });
    }
};

TEST_CASE("pages of a queue are the same in any order, and it is read no further than needed") {
    Queue queue;
    for (int n = 1; n <= 350; ++n) {
        queue.bodies.push_back(std::to_string(n));
    }
    CHECK(queue.page({}).at("next") == 21);
    CHECK(queue.read == 21);
    std::mt19937 random(1);
    for (int round = 0; round < 200; ++round) {
        const PageWish wish{
            1 + random() % 360, 1 + random() % 30, {.text = round % 2 == 0 ? "" : "7"}};
        CAPTURE(wish.from, wish.count, wish.filter.text);
        std::vector<std::string> expected;
        auto next = wish.from;
        for (; next <= 350 && expected.size() < wish.count; ++next) {
            if (queue.bodies[next - 1].find(wish.filter.text) != std::string::npos) {
                expected.push_back(queue.bodies[next - 1]);
            }
        }
        const auto page = queue.page(wish);
        std::vector<std::string> found;
        for (const auto& message : page.at("messages")) {
            found.push_back(message.at("body"));
            REQUIRE(message.at("number").dump() == found.back());
        }
        REQUIRE(found == expected);
        REQUIRE(page.at("next").dump() == (next <= 350 ? std::to_string(next) : "null"));
    }
}

TEST_CASE("a long body is searched whole and shown in part, and a search can be gone on with") {
    Queue queue;
    queue.bodies = {"first", std::string(4095, 'a') + "ü needle"};
    const auto hurried = queue.page({.filter = {.text = "needle"}}, false);
    CHECK(hurried.at("messages").empty());
    CHECK(hurried.at("next") == 2);
    const auto message = queue.page({.from = 2, .filter = {.text = "needle"}}).at("messages").at(0);
    CHECK(message.at("body") == std::string(4095, 'a'));
    CHECK(message.at("body_bytes") == 4104);
    CHECK(message.at("truncated") == true);
}

}  // namespace queue_pages_cases
