// What only the frequent copies to a bucket have: the lease, and object lock.
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/schedule/frequent_copies.hpp"

#include <catch2/catch.hpp>

#include <future>
#include <sstream>

namespace frequent_bucket_cases {

using namespace harness;
using namespace schedule_tests;
using namespace std::chrono_literals;

TEST_CASE("a cluster keeps one lease on a bucket, and yields it to any command") {
    S3Server::skip_unless_installed(S3Product::minio);
    const S3Server server(S3Product::minio);
    const std::string place = "s3://backups/r";
    const Cluster cluster(
        2, {.configuration = frequent_to(place), .environment = server.environment()});
    const auto& node = cluster.at(0);
    const auto claims = [&] {
        std::set<std::string> names;
        std::istringstream found(server.administer({"ls", "-r", "store/backups"}));
        for (std::string word; found >> word;) {
            if (word.contains("lock.claims/")) {
                names.insert(word);
            }
        }
        return names;
    };
    // The upkeep of one member may have made the other rest for a while.
    wait_for("both members to keep their claims over two rounds", 5min, [&] {
        const auto before = claims();
        publish_and_copy(node, "orders", 2);
        return before.size() == 2 && claims() == before;
    });

    auto pruning = std::async(std::launch::async, [&] {
        return run_cli(
            {"prune", "--keep-last", "2", "--source", node.node(), "-r", place, "--json"},
            {.environment = server.environment()}, 2min);
    });
    while (pruning.wait_for(0s) != std::future_status::ready) {
        publish_and_copy(node, "orders", 1);
    }
    CHECK_FALSE(pruning.get().line("summary").at("removed").empty());
    publish_and_copy(node, "orders", 2);

    set_hot_backup(node, "schedule", "none");
    wait_for("the end of the lease", [&] { return claims().empty(); });
    CHECK(run_cli({"verify", "--all", "-r", place}, {.environment = server.environment()})
              .exit_code == 0);
}

TEST_CASE("appended copies get the bucket's object lock") {
    S3Server::skip_unless_installed(S3Product::minio);
    const S3Server server(S3Product::minio);
    server.administer({"mb", "--with-lock", "store/locked"});
    const Broker node(
        {.configuration = frequent_to("s3://locked/r") + "hot_backup.copy_to.s3.lock = 1d\n",
         .environment = server.environment()});
    publish_and_copy(node, "orders", 4);
    // Each new worker tests the lock with an object that nobody can delete.
    const auto probes = [&] {
        const auto versions =
            server.administer({"ls", "--versions", "--recursive", "store/locked/r/probes"});
        return std::ranges::count(versions, '\n') / 2;  // each has a delete marker
    };
    const auto earlier_probes = probes();
    REQUIRE(earlier_probes > 0);
    publish_and_copy(node, "orders", 8);
    CHECK(probes() <= earlier_probes + 1);
    set_hot_backup(node, "schedule", "none");
    await_idle_copier(node);

    const auto newest = run_cli({"verify", "latest", "-r", "s3://locked/r", "--json"},
                                {.environment = server.environment()});
    CHECK(newest.exit_code == 0);
    for (const std::string directory : {"manifests", "packs"}) {
        const auto locks = server.administer(
            {"retention", "info", "--recursive", "store/locked/r/" + directory + "/2"});
        CHECK_THAT(locks, Catch::Contains("COMPLIANCE") && !Catch::Contains("NO RETENTION"));
    }
}

}  // namespace frequent_bucket_cases
