// The check of Mnesia's files.
#include "sidecar/rabbitmq/salvage/mnesia_check.hpp"

#include "sidecar/rabbitmq/mnesia_log.hpp"
#include "tests/harness/big_endian.hpp"
#include "tests/rabbitmq/memory_directory.hpp"

#include <catch2/catch.hpp>

namespace mnesia_check_cases {

using namespace hot_backup;
using namespace std::string_literals;
using harness::big_endian;

namespace {

const std::string entry = big_endian(7, 4) + "bWLA\x83w\4atom";

harness::MemoryDirectory& fill(harness::MemoryDirectory& data) {
    for (const char* table : {"durable_exchange", "durable_queue", "durable_route", "user", "vhost",
                              "runtime_parameters", "user_permission", "topic_permission"}) {
        data.files["rabbit_"s + table + ".DCD"] = std::string(closed_mnesia_log) + entry + entry;
    }
    data.files["LATEST.LOG"] = std::string(open_mnesia_log) + entry + entry;
    data.files["schema.DAT"] = big_endian(12, 4) + big_endian(0xABCDEF, 4) + big_endian(1, 4) + "f";
    data.files["rabbit_serial"] = "1.\n";
    return data;
}

// "FILE@OFFSET", and "!" if metadata may be lost.
std::string damage_in(DataDirectory& data) {
    RepairedDirectory view(data);
    NodeCheck check{view, "rabbit@host", {}};
    check_mnesia(check);
    std::string text;
    for (const auto& damage : check.findings.damage) {
        text += damage.path + (damage.offset ? "@" + std::to_string(*damage.offset) : "");
    }
    return text + (check.findings.metadata_loss ? "!" : "");
}

}  // namespace

TEST_CASE("what a crash leaves of Mnesia's files is no damage") {
    harness::MemoryDirectory data;
    auto& files = fill(data).files;
    SECTION("a torn transaction") {
        files["LATEST.LOG"] += entry.substr(0, GENERATE(0U, 3U, 8U, 9U));
        files["LATEST.LOG"] += std::string(GENERATE(0U, 100U), '\0');
    }
    SECTION("a dump of the log") {
        files["PREVIOUS.LOG"] = files["LATEST.LOG"];
        files.erase("LATEST.LOG");
        files["rabbit_user.DCL"] = files["rabbit_user.DMP"] = "";
    }
    SECTION("a node with Khepri") {
        files = {{"rabbit_serial", "1.\n"}};
    }
    CHECK(damage_in(data) == "");
}

TEST_CASE("damage to Mnesia's files is reported by file and position") {
    harness::MemoryDirectory data;
    const auto after = [&](const char* path, const std::optional<std::string>& content) {
        fill(data).files.erase(path);
        if (content) {
            data.files[path] = *content;
        }
        return damage_in(data);
    };
    const std::string closed(closed_mnesia_log);
    const std::string open(open_mnesia_log);
    CHECK(after("rabbit_user.DCD", std::nullopt) == "rabbit_user.DCD!");
    CHECK(after("rabbit_user.DCD", "") == "rabbit_user.DCD!");
    CHECK(after("rabbit_user.DCD", closed + entry + entry.substr(0, 9)) == "rabbit_user.DCD@23!");
    CHECK(after("LATEST.LOG", std::nullopt) == "LATEST.LOG!");
    CHECK(after("LATEST.LOG", std::string(40, '\0')) == "LATEST.LOG@0!");
    CHECK(after("LATEST.LOG", open + "\1" + entry.substr(1) + entry) == "LATEST.LOG@8!");
    CHECK(after("LATEST.LOG", open + entry + big_endian(2, 4) + "bWLAxy") == "LATEST.LOG@23!");
    CHECK(after("schema.DAT", std::nullopt) == "schema.DAT");
    CHECK(after("schema.DAT", fill(data).files["schema.DAT"].substr(0, 12)) == "schema.DAT@12");
    CHECK(after("rabbit_serial", "\0\0\0"s) == "rabbit_serial");
}

}  // namespace mnesia_check_cases
