// Every writer leaves the node's disk_free_limit and write-ahead log their space.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/integration/support.hpp"
#include "tests/production/small_disk.hpp"

#include "sidecar/base/crypto.hpp"

namespace disk_cases {

using namespace harness;
using Catch::Contains;
namespace fs = std::filesystem;

TEST_CASE("no writer takes the node's reserve, also behind an overlay") {
    constexpr std::uint64_t megabyte = 1'000'000;
    const production::SmallDisk disk;
    for (const char* name : {"lower", "upper", "work"}) {
        fs::create_directory(disk.path() / name);
    }
    const auto base = disk.path().string();
    const production::Mount overlay("overlay", "lowerdir=" + base + "/lower,upperdir=" + base +
                                                   "/upper,workdir=" + base + "/work");
    const Broker broker(
        {.configuration = "disk_free_limit.absolute = 100MB\n" + wal_size_setting(200'000'000),
         .data = disk.path() / "data"});
    AmqpClient client(broker.amqp_port());
    client.declare_queue("orders");
    for (int number = 0; number < 40; ++number) {
        client.publish("", "orders", hot_backup::random_bytes(megabyte));
    }
    REQUIRE(create_backup(broker, broker.repository()).exit_code == 0);
    const auto run = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"--json", "--repository", broker.repository()});
        return run_cli(arguments, broker.client_options());
    };
    const auto check_refused = [&](const CliResult& result) {
        INFO(result.output);
        CHECK(result.exit_code == 1);
        CHECK_THAT(result.output, Contains("must remain free for the running node"));
        CHECK(fs::space(disk.path()).available > 240 * megabyte);
    };

    // The limit and the margin are 234 MB.
    disk.leave_free(250 * megabyte);
    for (const auto& place : {disk.path(), overlay.path()}) {
        check_refused(create_backup(broker, place / "backups"));
        check_refused(run({"copy", "--to", place / "copies"}));
        check_refused(run({"restore", "latest", "--target-dir", place / broker.node()}));
        check_refused(run({"verify", "latest", "--boot", "--scratch", place}));
        check_refused(run({"archive", "latest", "--output", place / "backup.tar"}));
    }

    // Only a node with a quorum queue needs room for the write-ahead log.
    disk.leave_free(450 * megabyte);
    const auto repository = disk.path() / "backups";
    const auto checked = [&] {
        return run_cli({"check", "-n", broker.node(), "-r", repository}, broker.client_options())
            .output;
    };
    CHECK(create_backup(broker, repository).exit_code == 0);
    CHECK_THAT(checked(), Contains("is on the node's disk") && !Contains("no room left"));
    client.declare_queue("quorum", {.arguments = {{"x-queue-type", {"quorum"}}}});
    check_refused(create_backup(broker, repository));
    CHECK_THAT(checked(), Contains("no room left"));
    CHECK(run_cli({"delete", integration::listed(repository).front(), "-r", repository},
                  broker.client_options())
              .exit_code == 0);
    CHECK_THAT(broker.log(), !Contains("alarm set"));
}

}  // namespace disk_cases
