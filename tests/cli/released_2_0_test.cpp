// What version 2.0.0 wrote on one node of RabbitMQ 4.2.5, without a key: a84ff31.tar.xz. Earlier
// versions did not write format 5 for such a node.
//
//   member    the node's repository. The node was killed while the continuous schedule ran
//   copy      its copies
//   expected  the messages of the queues `classic`, `quorum` and `stream`, and the recovery command
//             that released_node_test.cpp runs
#include "tests/cli/released.hpp"

#include <catch2/catch.hpp>

namespace released_2_0_cases {

TEST_CASE("the continuous backups of version 2.0.0 are listed, verified and read") {
    const std::string name = GENERATE("copy", "member");
    CAPTURE(name);
    const cli_test::Released sample("a84ff31", "repository-a84ff31/" + name);
    const auto backups_of = [&](const std::vector<std::string>& command) {
        std::vector<std::string> backups;
        for (const auto& line : sample.run(command).lines) {
            if (line.at("message_type") == "summary") {
                backups.push_back(line.at("backup"));
            }
        }
        return backups;
    };
    const auto listed = backups_of({"list"});
    REQUIRE(listed.size() == 6);
    CHECK(listed.front() == "20270110T110638.891Z");
    CHECK(listed.back() == "20270110T110730.049Z");
    CHECK_THAT(backups_of({"verify", "--all"}), Catch::UnorderedEquals(listed));
    for (const std::string queue : {"classic", "quorum", "stream"}) {
        CAPTURE(queue);
        CHECK((sample.type("messages latest -r . --queue " + queue) ==
               harness::read_file(sample.path() / "../expected" / (queue + ".jsonl"))));
    }
}

}  // namespace released_2_0_cases
