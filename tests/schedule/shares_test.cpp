// Copies on a network share: one that squashes root, loses a file, or stops responding.
#include "sidecar/base/descriptor.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/time_zone.hpp"
#include "tests/schedule/kept_recovery.hpp"
#include "tests/schedule/other_disk.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <fcntl.h>

namespace share_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using Catch::Contains;
namespace fs = std::filesystem;

// Covers a directory with a FUSE file system whose server never answers.
class DeadShare {
public:
    explicit DeadShare(fs::path place) : place_(std::move(place)) {
        const auto options =
            "fd=" + std::to_string(server_.number()) + ",rootmode=40000,user_id=0,group_id=0";
        if (!server_ || ::mount("dead", place_.c_str(), "fuse", 0, options.c_str()) != 0) {
            skip("a dead share needs /dev/fuse");
        }
    }
    DeadShare(const DeadShare&) = delete;
    DeadShare& operator=(const DeadShare&) = delete;
    ~DeadShare() {
        server_ = hot_backup::Descriptor();
        ::umount2(place_.c_str(), MNT_DETACH);
    }

private:
    fs::path place_;
    hot_backup::Descriptor server_{::open("/dev/fuse", O_RDWR | O_CLOEXEC)};
};

struct SharedCopies {
    SharedCopies() {
        AmqpClient client(broker.amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", "old");
        const auto result = run_on(broker, {"setup", "--no-continuous", "--copy-to", copies,
                                            "--key-file", files / "key", "--generate-key"});
        REQUIRE(result.exit_code == 0);
        kept.keep(result.line("summary").at("recovery"));
    }

    void expect_verdict(const char* verdict, int exit_code) const {
        const auto checked = run_on(broker, {"check"});
        INFO(checked.output);
        CHECK(checked.exit_code == exit_code);
        CHECK(checked.line("summary").at("verdict") == verdict);
        CHECK(page_of(broker).at("verdict") == verdict);
    }

    void outlast_dead_server() const {
        {
            const DeadShare dead(disk.path);
            expect_verdict("warning", 1);
            CHECK_THAT(run_on(broker, {"check"}).output, Contains("is not responding"));
        }
        expect_verdict("protected", 0);
    }

    void repair_description(const fs::path& repository) const {
        fs::remove(repository / "repository.json");
        const auto checked = run_on(broker, {"check"}).output;
        CHECK(page_of(broker).at("verdict") == "unprotected");
        const auto hints =
            hot_backup::Pattern("`(rabbitmq-hot-backup upgrade[^`]*)`", {}).find_all(checked);
        REQUIRE_FALSE(hints.empty());
        CHECK(run_cli({"upgrade-repository", "-r", repository}).exit_code != 0);  // it has no key
        REQUIRE(broker.shell(hints.front()[1], std::chrono::minutes(1)).exit_code == 0);
        CHECK(run_on(broker, {"run-now"}).exit_code == 0);
        expect_verdict("protected", 0);
    }

    // Automation has set up the new machine before the operator arrives.
    void recover_as_squashed_root() {
        broker.kill9();
        const Broker replacement({.configuration = "hot_backup.min_free_space = 0\n",
                                  .environment = {{"TZ", harness::zone_at_noon()}}});
        AmqpClient client(replacement.amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", "new");
        const auto set_up = run_on(replacement, {"setup", "--no-continuous", "--copy-to", copies,
                                                 "--key-file", files / "key"})
                                .line("summary");
        CHECK(set_up.at("retention").empty());
        CHECK(set_up.at("set").contains("copy_to.retention.keep_daily"));

        REQUIRE(run("chown", {"-R", "daemon:daemon", copies}).exit_code == 0);
        const auto result =
            kept.run_on(replacement, "--yes",
                        "setpriv --bounding-set=-dac_override,-dac_read_search,-chown,-fowner");
        INFO(result.output << result.error_output);
        CHECK(result.exit_code == 0);
        CHECK(client.get("orders") == "new");
        CHECK(client.get("orders") == "old");
        CHECK_FALSE(client.get("orders"));
    }

    TempDir files;
    OtherDisk disk;
    fs::path copies = disk.path / "copies";
    Broker broker{{.configuration = "collect_statistics = coarse\nhot_backup.min_free_space = 0\n",
                   .environment = {{"TZ", harness::zone_at_noon()}}}};
    KeptRecovery kept;
};

}  // namespace

TEST_CASE_METHOD(SharedCopies, "the verdict and the recovery command cope with a share's faults") {
    outlast_dead_server();
    repair_description(copies);
    repair_description(broker.repository());
    recover_as_squashed_root();
}

}  // namespace share_cases
