// The proof for clusters: a message that is on its way from one node to another is in the backup.
#include "tests/harness/cluster.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/repository/open.hpp"
#include "tests/exactness/examination.hpp"
#include "tests/exactness/listing.hpp"
#include "tests/exactness/scripted_pipeline.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/stall_watch.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <iostream>

namespace cluster_cases {

using namespace exactness;
using harness::CliResult;
using harness::Cluster;
using harness::TempDir;
using nlohmann::json;
namespace fs = std::filesystem;

namespace {

// Confirms between two cuts, and after a cut so that there is a future.
constexpr std::uint64_t confirms_before = 2000;
constexpr std::uint64_t confirms_after = 300;

std::vector<const harness::Broker*> nodes_of(const Cluster& cluster) {
    std::vector<const harness::Broker*> nodes;
    for (std::size_t number = 0; number < cluster.size(); ++number) {
        nodes.push_back(&cluster.at(number));
    }
    return nodes;
}

CliResult run(const std::vector<std::string>& arguments, const harness::ProcessOptions& options) {
    CliResult result = harness::run_cli(arguments, options, std::chrono::minutes(10));
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    return result;
}

// Makes a backup while the load runs, then pauses the load.
json back_up(const harness::Broker& coordinator, Load& load) {
    // Its listing is compared with booted brokers, which discard transient messages.
    const auto created = run({"create", "--no-transient", "--node", coordinator.node(),
                              "--cookie-file", coordinator.cookie_file(), "--json"},
                             {.environment = coordinator.client_environment()});
    load.run_for(confirms_after);
    load.pause();
    return created.line("summary");
}

// From the first node's stop to the last one's end: all stood still at a moment in between.
Standstill standstill_of(const json& summary, Time backup_began) {
    const auto instant = hot_backup::parse_timestamp(summary.at("instant").get<std::string>());
    REQUIRE(instant);
    std::int64_t began = 0;
    std::int64_t ended = 0;
    for (const auto& part : summary.at("parts")) {
        began = std::min(began, part.at("began_us").get<std::int64_t>());
        ended = std::max(ended, part.at("ended_us").get<std::int64_t>());
    }
    return {*instant + std::chrono::microseconds(began),
            *instant + std::chrono::microseconds(ended), backup_began,
            summary.at("coverage").at("dead_letters_validated")};
}

void check_pauses(const json& summary, const integration::StallWatch& stalls) {
    const auto instant = hot_backup::parse_timestamp(summary.at("instant").get<std::string>());
    for (const auto& part : summary.at("parts")) {
        const std::chrono::microseconds pause(part.at("pause_us").get<std::int64_t>());
        stalls.check_recorded_pause(part.at("node"), instant.value(), pause);
    }
}

// One encrypted repository for all nodes: in MinIO if HOT_BACKUP_TEST_STORE is set.
class SharedRepository {
public:
    SharedRepository() {
        hot_backup::make_key_file(key_, hot_backup::Secret::random());
        hot_backup::keys_at_hand().key_file = key_;
        ::setenv("RABBITMQ_HOT_BACKUP_KEY_FILE", key_.c_str(), 1);
        if (std::getenv("HOT_BACKUP_TEST_STORE") != nullptr) {
            harness::S3Server::skip_unless_installed(harness::S3Product::minio);
            server_.emplace(harness::S3Product::minio).select();
            options.environment.merge(server_->environment());
        }
        options.repository = server_ ? "s3://backups/cluster" : files_ / "repository";
        options.configuration += "hot_backup.encryption.key_file = " + key_.string() + '\n';
    }

    ~SharedRepository() {
        hot_backup::keys_at_hand() = {};
        ::unsetenv("RABBITMQ_HOT_BACKUP_KEY_FILE");
    }

    std::vector<tools::Image> restore(const Cluster& cluster, const std::string& backup,
                                      const fs::path& base) const {
        run({"restore", backup, "--beside-cluster", "--target-dir", base, "--repository",
             options.repository, "--json"},
            {.environment = options.environment});
        std::vector<tools::Image> images;
        for (const auto* node : nodes_of(cluster)) {
            images.push_back({base, node->node()});
        }
        return images;
    }

    bool shares(const std::string& backup) const {
        const auto repository = hot_backup::open_repository(options.repository);
        std::set<std::string> packs;
        return std::ranges::any_of(repository.parts_here(backup), [&](const auto& part) {
            return std::ranges::any_of(repository.read_manifest(part).uses(), [&](const auto& use) {
                return !packs.insert(use.pack).second;
            });
        });
    }

    harness::BrokerOptions options = small_files();

private:
    TempDir files_;
    fs::path key_ = files_ / "key";
    std::optional<harness::S3Server> server_;
};

void print(int cut, const json& summary, const Examination& examination) {
    const auto& stop = summary.at("stop");
    std::cout << "cut " << cut << ": " << examination.summary() << "; pause "
              << stop.at("pause_us").get<double>() / 1000 << " ms, overlap "
              << stop.at("overlap_us").get<double>() / 1000 << " ms, " << stop.at("attempts")
              << " attempts, proof " << stop.at("proof") << std::endl;
}

// Backs up one node alone, and restores it below `base`.
tools::Image image_of(const harness::Broker& node, const fs::path& base) {
    run({"create", "--this-node", "--node", node.node(), "--cookie-file", node.cookie_file(),
         "--repository", node.repository(), "--json"},
        {.environment = node.client_environment()});
    run({"restore", "latest", "--beside-cluster", "--target-dir", base / node.node(),
         "--repository", node.repository(), "--json"},
        {});
    return {base, node.node()};
}

void wait_until_member_is_empty(const harness::Broker& node, const QueueName& queue) {
    harness::wait_for("the replication of the removals", std::chrono::minutes(1), [&] {
        return node.eval("{ok, {_, N}, _} = ra:local_query({'%2F_" + queue.name +
                         "', node()}, {rabbit_fifo, query_messages_total, []}, 30000), N.")
                   .as_unsigned() == 0U;
    });
}

}  // namespace

TEST_CASE("backups of a cluster under load hold what the queues of all nodes held") {
    const SharedRepository repository;
    const Cluster cluster(3, repository.options);
    integration::StallWatch stalls;
    for (const auto* node : nodes_of(cluster)) {
        stalls.watch(*node);
    }
    Load load(nodes_of(cluster), {.bytes_per_second = 5e5, .steady_traffic = true});
    // A full backup, and an incremental one with another coordinator.
    for (int cut = 1; cut <= cut_count(2); ++cut) {
        const auto moved = load.moved_leaders();
        const auto& coordinator = cluster.at(static_cast<std::size_t>(cut) % cluster.size());
        load.resume();
        load.run_for(confirms_before);
        // The members' files diverge.
        coordinator.eval("ra_log_wal:force_roll_over(ra_log_wal).");
        load.run_for(confirms_after);
        const Time began = now();
        const json summary = back_up(coordinator, load);
        const Standstill standstill = standstill_of(summary, began);
        check_pauses(summary, stalls);
        const TempDir scratch;
        const auto images = repository.restore(cluster, summary.at("backup"), scratch.path());
        const Examination examination =
            examine(images, load.ledger(), load.pipelines(), standstill);
        print(cut, summary, examination);
        INFO(examination.problems());
        REQUIRE(examination.boot_failure.empty());
        CHECK(examination.exact());
        const Listing listing = examine_listing(
            {summary.at("backup"), repository.options.repository}, examination, load, standstill);
        std::cout << "cut " << cut << ": " << listing.summary() << std::endl;
        INFO(listing.problems());
        CHECK(listing.exact());
        // Or nothing would be proven.
        CHECK((examination.clean_starts > 0) == expects_clean_start());
        CHECK(examination.verdict.checks > 1000);
        CHECK(listing.verdict.checks > 1000);
        CHECK(listing.expected > 0);
        CHECK((repository.shares(summary.at("backup")) ||
               coordinator.version() < hot_backup::RabbitmqVersion{3, 9, 0}));
        CHECK(examination.raft.entries_in_wal > 0);
        CHECK(load.moved_leaders() > moved);
    }
    // Or acknowledged messages of quorum queues could come back unnoticed.
    CHECK(std::ranges::any_of(load.ledger().records().at(load.pipelines().at(1).from),
                              [](const auto& entry) { return entry.second.removed.has_value(); }));
}

// Each node's backup is exact, and together they are not.
TEST_CASE("backups of the nodes at different times are found out", "[any_release]") {
    const Cluster cluster(3);
    ScriptedPipeline traffic(cluster.at(0));
    const TempDir scratch;
    const Time begin = now() + std::chrono::microseconds(1);  // after the last confirm
    std::vector images{image_of(cluster.at(0), scratch.path())};
    traffic.move_all();
    // Only these two members can win the election.
    for (const auto* node : {&cluster.at(1), &cluster.at(2)}) {
        wait_until_member_is_empty(*node, traffic.pipeline().from);
        images.push_back(image_of(*node, scratch.path()));
    }
    // The queues are read on the first node, whose own member delivers the messages. It must not be
    // the one that has lost log entries: up to RabbitMQ 3.12, that sometimes delivers nothing.
    std::ranges::reverse(images);

    const Examination examination =
        examine(images, traffic.ledger(), {traffic.pipeline()}, {begin, now()});
    INFO(examination.problems());
    REQUIRE(examination.boot_failure.empty());
    CHECK(examination.unavailable.empty());
    CHECK(examination.verdict.count(Fault::neither) == ScriptedPipeline::messages);
}

}  // namespace cluster_cases
