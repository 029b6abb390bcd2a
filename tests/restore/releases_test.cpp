// What a restore changes in a node's files depends on the release that they are of.
#include "tests/harness/temp_dir.hpp"
#include "tests/restore/message_store_double.hpp"
#include "tests/restore/node_backup.hpp"

#include <catch2/catch.hpp>

namespace releases_cases {

using restore_test::NodeBackup;

namespace {

// A file of a node of this release, restored.
std::string restored(const std::string& version, const std::string& path,
                     const std::string& content) {
    NodeBackup backup;
    backup.summary.rabbitmq_version = version;
    for (std::size_t end = path.find('/', 5); end != std::string::npos;
         end = path.find('/', end + 1)) {
        backup.directory(path.substr(0, end));
    }
    backup.file(path, content);
    backup.restore(backup.write());
    return harness::read_file(backup.target() / path.substr(5));
}

}  // namespace

TEST_CASE("names beyond ASCII are readable for a Ra that takes its own Latin-1 for UTF-8") {
    const std::string path = "data/quorum/rabbit@here/QUEUE/config";
    const std::string config = "#{name => \"\xE9\"}.";
    for (const char* const version : {"3.8.9", "3.9.0", "3.9.9"}) {
        INFO(version);
        const std::string text = restored(version, path, config);
        CHECK(text.find('\xE9') == std::string::npos);
        CHECK_THAT(text, Catch::Contains("name => "));
    }
    CHECK(restored("3.9.10", path, config) == config);
}

TEST_CASE("the message store of every release has no holes afterwards") {
    using message_store_double::message;
    const std::string first = message(std::string(16, 'a'), std::string(5000, 'b'));
    const std::string second = message(std::string(16, 'c'), std::string(5000, 'd'));
    for (const char* const version : {"3.8.9", "3.13.0", "3.13.7", "4.3.5", "unknown"}) {
        INFO(version);
        CHECK(restored(version, "data/msg_stores/vhosts/V/msg_store_persistent/0.rdq",
                       first + std::string(100, '\0') + second) == first + second);
    }
}

}  // namespace releases_cases
