// Timelines on real brokers: rollbacks, staging restores, reverted disks and departed members, with
// retention and off-site copies.
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/status_text.hpp"

#include <catch2/catch.hpp>

namespace timelines_cases {

using namespace harness;
using namespace integration;
using namespace schedule_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using Ids = std::vector<std::string>;
namespace fs = std::filesystem;

namespace {

Ids ids_in(const fs::path& repository) {
    Ids ids;
    for (const auto& backup : backups(repository)) {
        ids.push_back(backup["backup"]);
    }
    return ids;
}

// Returns the new backup, after the retention of its copies.
std::string run_round(const Broker& broker, const fs::path& repository) {
    REQUIRE(run_now(broker) == "done");
    wait_for("the copy",
             [&] { return broker.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false"); });
    return ids_in(repository).back();
}

std::string health_of(const Broker& broker) {
    return erlang::to_string(broker.eval("rabbit_hot_backup_health:last_verified(3600)."), 1000);
}

CliResult run_on(const Broker& broker, const Ids& arguments) {
    auto options = broker.client_options();
    options.environment["RABBITMQ_NODENAME"] = broker.node();
    return run_cli(arguments, options);
}

// The arguments of the first such command in a hint.
Ids hinted_command(const std::string& text) {
    const auto begin = text.find("hot_backup_status --");
    REQUIRE(begin != std::string::npos);
    std::istringstream words(text.substr(begin, text.find_first_of("`\n", begin) - begin));
    return {std::istream_iterator<std::string>(words), {}};
}

std::string review_succession(const Broker& broker) {
    return broker.rabbitmqctl(hinted_command(status_text(broker)));
}

// Like a disk snapshot, it preserves the inodes of the subdirectories of `to`.
void copy_tree(const fs::path& from, const fs::path& to) {
    fs::create_directories(to);
    for (const auto& entry : fs::directory_iterator(to)) {
        if (!entry.is_directory()) {
            fs::remove(entry);
            continue;
        }
        for (const auto& content : fs::directory_iterator(entry)) {
            fs::remove_all(content);
        }
    }
    fs::copy(from, to, fs::copy_options::recursive | fs::copy_options::skip_symlinks);
}

// The broker has several verified backups.
void check_health_follows_verdict(const Broker& broker) {
    using namespace hot_backup;
    const auto repository = Repository::open(posix_file_system(), broker.repository());
    const auto newest = ids_in(broker.repository()).back();
    const auto began = std::chrono::steady_clock::now();
    record_check(
        repository, newest, CheckKind::booted,
        finished_check(began, 1, 1, repository.read_manifest(newest).summary().rabbitmq_version));
    CHECK_THAT(health_of(broker), Contains("failed its restore drill"));
    CHECK(broker.eval(R"(map_get(<<"to_drill">>, rabbit_hot_backup_catalogue:summary()).)") ==
          erlang::binary(newest));

    auto summary = repository.read_manifest(newest).summary();
    summary.stamp = {};
    summary.instant += 24h;
    const Lock lock(posix_file_system(), broker.repository(), "create");
    BackupWriter(repository, lock, summary.instant).publish(summary, summary.instant);
    CHECK_THAT(health_of(broker), Contains("dated in the future"));
}

}  // namespace

TEST_CASE("a rollback and a staging restore delete nothing until a succession is confirmed") {
    const TempDir files;
    const auto shared = files / "shared";
    const auto copies = files / "copies";
    Broker broker;
    set_hot_backup(broker, "repository", shared);
    set_hot_backup(broker, "copy_to", copies);
    set_hot_backup(broker, "retention.keep_last", "1");
    set_hot_backup(broker, "retention.keep_tag", "audit, legal");
    set_hot_backup(broker, "copy_to.retention.keep_last", "2");
    const auto first = run_round(broker, shared);
    REQUIRE(run_on(broker, {"tag", "latest", "--add", "legal"}).exit_code == 0);
    set_hot_backup(broker, "retention.keep_last", "100");
    const auto second = run_round(broker, shared);

    broker.kill9();
    const auto rollback = run_cli(
        {"restore", first, "--force", "--target-dir", broker.data_directory(), "-r", shared});
    CHECK_THAT(rollback.output, Contains("retention.keep_last = 1  (newest backup: 100)"));
    CHECK_THAT(rollback.error_output, Contains("WARNING") && Contains("retention.keep_last"));
    broker.start();
    CHECK(health_of(broker) == "ok");
    const auto third = run_round(broker, shared);
    CHECK(ids_in(shared) == Ids{first, second, third});
    CHECK(ids_in(copies) == Ids{first, second, third});
    const auto restore_latest = [&] {
        return run_cli({"restore", "--dry-run", "--target-dir", files / "new", "-r", shared});
    };
    CHECK_THAT(restore_latest().error_output, Contains("not the confirmed successor"));

    const auto outdated = hinted_command(review_succession(broker));
    set_hot_backup(broker, "retention.keep_daily", "1");
    CHECK_THROWS_WITH(broker.rabbitmqctl(outdated), Contains("changed since the review"));
    const auto review = review_succession(broker);
    CHECK_THAT(review, Contains("1 backup in " + shared.string() + ":\n  " + second) &&
                           Contains("1 backup in " + copies.string() + ":\n  " + first));
    CHECK_THAT(broker.rabbitmqctl(hinted_command(review)), !Contains("WARNING"));
    const auto fourth = run_round(broker, shared);
    CHECK(ids_in(shared) == Ids{first, fourth});
    CHECK(ids_in(copies) == Ids{third, fourth});
    CHECK(restore_latest().error_output.empty());

    const TempDir volume;
    REQUIRE(run_cli({"restore", "--target-dir", volume / broker.node(), "-r", shared}).exit_code ==
            0);
    const Broker staging({.data = volume.path(), .node = broker.node()});
    CHECK(run_on(staging, {"delete", "latest"}).exit_code == 10);
    const auto copied = ids_in(copies);
    run_round(staging, shared);
    CHECK(ids_in(copies) == copied);
    CHECK_THAT(staging.log(), Contains("does not copy its backups to " + copies.string()));
    const auto real = run_round(broker, shared);
    const auto test = run_round(staging, shared);
    CHECK(ids_in(shared) == Ids{first, real, test});
    CHECK(restore_latest().exit_code == 2);
    CHECK(health_of(broker) == "ok");
    CHECK_THROWS_WITH(broker.rabbitmqctl({"hot_backup_status", "--review-succession"}),
                      Contains("no earlier timeline"));
    CHECK_THAT(review_succession(broker), Contains("ran concurrently"));
    CHECK_THAT(run_on(broker, {"delete", "latest"}).output, Contains("deleted " + real));
    CHECK_THAT(run_on(broker, {"delete", "latest"}).output, Contains("deleted " + first));
    CHECK_THAT(health_of(broker), Contains("no verified backup"));

    // Undoing the rollback keeps the backups that were made in between.
    const auto between = run_round(broker, shared);
    broker.kill9();
    fs::rename(broker.data_directory(), broker.data_base() / "undone");
    for (const auto& entry : fs::directory_iterator(broker.data_base())) {
        if (entry.path().filename().string().starts_with(broker.node() + ".before-restore")) {
            fs::rename(entry, broker.data_directory());
        }
    }
    REQUIRE(fs::exists(broker.data_directory()));
    broker.start();
    set_hot_backup(broker, "retention.keep_last", "1");
    const auto undone = run_round(broker, shared);
    CHECK(ids_in(shared) == Ids{test, between, undone});
}

TEST_CASE("a reverted disk starts a timeline, and a backup of its snapshot is not the latest") {
    const TempDir files;
    const auto copies = files / "copies";
    Broker broker({.configuration = "hot_backup.copy_to = " + copies.string() +
                                    "\nhot_backup.copy_to.retention.keep_last = 1\n"});
    const auto repository = broker.repository();
    const auto first = run_round(broker, repository);
    broker.stop();
    copy_tree(broker.data_base(), files / "snapshot");
    copy_tree(repository, files / "repository");
    broker.start();
    const auto second = run_round(broker, repository);
    CHECK_FALSE(backups(repository).back().contains("timeline"));
    broker.kill9();

    // The copy has new modification times.
    copy_tree(files / "snapshot", broker.data_base());
    const auto made = run_cli({"create", "--from-directory", broker.data_directory(), "--no-boot",
                               "-r", repository, "--json"})
                          .line("summary");
    CHECK_THAT(made["warnings"].dump(), Contains(second + " has newer data"));
    CHECK(ids_in(repository) == Ids{first, made["backup"], second});

    // Only the off-site copies reveal it.
    copy_tree(files / "repository", repository);
    broker.start();
    run_round(broker, repository);
    run_round(broker, repository);
    CHECK(ids_in(copies).front() == second);
    CHECK_THAT(health_of(broker), Contains("reverted"));
    CHECK_THAT(run_on(broker, {"check"}).output, Contains("reverted"));
    CHECK_THAT(broker.rabbitmqctl({"hot_backup_status", "--acknowledge-identity"}),
               !Contains("WARNING"));
    run_round(broker, repository);
    CHECK(health_of(broker) == "ok");
    CHECK(ids_in(copies).front() == second);
    check_health_follows_verdict(broker);
}

TEST_CASE(
    "a restored cluster shares one timeline, and keeps the last backup of a replaced member") {
    const TempDir files;
    const auto shared = files / "shared";
    Cluster cluster(
        3, {.configuration =
                "hot_backup.retention.keep_last = 1\nhot_backup.schedule.allow_missing = true\n"});
    set_hot_backup(cluster.at(0), "repository", shared);
    import_definitions(
        cluster.at(2),
        R"({"queues":[{"vhost":"/","name":"orders","durable":true,"auto_delete":false,"arguments":{}}]})");
    const auto before = run_round(cluster.at(0), shared);
    cluster.kill9();
    std::vector<NodeImage> images;
    for (std::size_t index = 0; index < cluster.size(); ++index) {
        const auto& node = cluster.at(index).node();
        const auto base = files / std::to_string(index);
        fs::create_directory(base);
        REQUIRE(run_cli({"restore", "--part", node, "--target-dir", base / node, "-r", shared})
                    .exit_code == 0);
        images.push_back({base, node});
    }
    Cluster restored(
        images,
        {.configuration =
             "hot_backup.retention.keep_last = 1\nhot_backup.schedule.allow_missing = true\n"});
    const Broker& first = restored.at(0);
    run_round(restored.at(1), shared);
    const auto after = run_round(first, shared);
    CHECK(ids_in(shared) == Ids{before, after});
    restored.at(2).rabbitmqctl(hinted_command(review_succession(restored.at(1))));
    const auto complete = run_round(first, shared);
    CHECK(ids_in(shared) == Ids{complete});

    Broker& lost = restored.at(2);
    lost.stop();
    run_round(first, shared);
    CHECK_THAT(health_of(first), Contains("degraded") && Contains(lost.node()));
    CHECK_THAT(run_cli({"list", "-r", shared}).output,
               Contains("degraded: it lacks " + lost.node()));
    CHECK_THAT(status_text(first), Contains("degraded: missing nodes (without " + lost.node()));
    CHECK_THAT(
        run_cli({"restore", "--dry-run", "--target-dir", files / "new", "-r", shared}).error_output,
        Contains("degraded"));

    first.rabbitmqctl({"forget_cluster_node", lost.node()});
    fs::remove_all(lost.data_base());
    fs::create_directory(lost.data_base());
    lost.start();
    lost.await();
    restored.join(lost);
    restored.wait_until_whole();
    wait_for("the settings", [&] {
        return lost.eval("rabbit_hot_backup_settings:repository().") ==
               erlang::binary(shared.string());
    });
    run_round(first, shared);
    run_round(lost, shared);
    CHECK(health_of(lost) == "ok");
    CHECK_THAT(run_cli({"prune", "--dry-run", "--keep-last", "1", "-r", shared}).output,
               Contains(complete + "  keep    departed node"));
    CHECK_THAT(run_cli({"history", "--queue", "orders", "-r", shared}).output,
               Contains("restore " + complete));
}

}  // namespace timelines_cases
