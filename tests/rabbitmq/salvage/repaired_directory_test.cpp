// The view in which the checks repair a node's files, and the names that they get from the
// metadata.
#include "sidecar/rabbitmq/salvage/repaired_directory.hpp"

#include "sidecar/rabbitmq/salvage/queue_names.hpp"
#include "tests/rabbitmq/memory_directory.hpp"

#include <catch2/catch.hpp>

namespace repaired_directory_cases {

using namespace hot_backup;
using namespace std::string_literals;

TEST_CASE("every range of a repaired file is read from its pieces") {
    harness::MemoryDirectory original;
    original.files = {{"a/one", "0123456789"}};
    RepairedDirectory repaired(original);
    repaired.replace("a/one", {"ab"s, FileRange{"a/one", 6, 3}, ""s, ZeroBytes{2}, "z"s});
    const auto whole = "ab678\0\0z"s;
    const auto file = repaired.find("a/one").value();
    REQUIRE(file.size == whole.size());
    for (std::size_t offset = 0; offset <= whole.size(); ++offset) {
        for (std::size_t size = 0; size <= whole.size() + 1; ++size) {
            CHECK(repaired.read(file, offset, size) == whole.substr(offset, size));
        }
    }
    CHECK(original.files.at("a/one") == "0123456789");
}

TEST_CASE("a removed directory has only the files that were added afterwards") {
    harness::MemoryDirectory original;
    original.files = {{"a/one", "1"}, {"a.b", "2"}, {"ab/two", "3"}, {"c/three", "4"}};
    RepairedDirectory repaired(original);
    repaired.replace("a/before", {"x"s});
    repaired.remove("a");
    repaired.remove("c");
    repaired.replace("a/after", {"x"s});
    std::vector<std::string> paths;
    for (const auto& file : repaired.list("")) {
        paths.push_back(file.path);
    }
    CHECK(paths == std::vector<std::string>{"a.b", "a/after", "ab/two"});
    CHECK(repaired.has_directory("a"));
    CHECK_FALSE(repaired.has_directory("c"));
    CHECK_FALSE(repaired.find("a/one"));
}

TEST_CASE("the names of queues are found in the metadata of any Erlang release, not in messages") {
    const auto resource = [](const std::string& kind, char name) {
        return "h\4w\10resourcem\0\0\0\1/"s + kind + "m\0\0\0\1"s + name;
    };
    harness::MemoryDirectory data;
    data.files = {{"LATEST.LOG", resource("d\0\5queue"s, 'a') + resource("w\10exchange", 'x')},
                  {"coordination/n/1.wal",
                   std::string((1U << 20U) - 9, '.') + resource("w\5queue", 'b') + "\10resourcem"},
                  {"quorum/n/1.wal", resource("w\5queue", 'c')}};
    CHECK(queue_names_in_metadata(data) == std::set<QueueName>{{"/", "a"}, {"/", "b"}});
}

}  // namespace repaired_directory_cases
