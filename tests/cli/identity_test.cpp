// A backup belongs to the data that it came from: what prune and restore make of identities.
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/backup_choice.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/cluster_sample.hpp"

#include <catch2/catch.hpp>

namespace identity_cases {

using namespace hot_backup;
using namespace cli_test;
using Catch::Contains;
using Ids = std::vector<std::string>;

namespace {

// A repository that gets a backup every minute from 2020-01-01 00:00 on.
class History {
public:
    std::string add(const std::string& node, const DataIdentity& identity,
                    std::uint64_t queues = 2) {
        return make_backup(
            path(), {.instant = tick(), .node = node, .identity = identity, .queues = queues});
    }

    // As versions wrote it that recorded no identity.
    std::string add_older(const std::string& node, const std::string& internal_cluster_id) {
        return make_backup(
            path(), {.instant = tick(), .node = node, .internal_cluster_id = internal_cluster_id});
    }

    std::string add_cluster(const std::string& name, const Ids& nodes,
                            const std::string& identity) {
        const auto id = next_backup_id(*parse_timestamp(tick()), {});
        std::vector<ClusterPart> parts;
        for (const auto& node : nodes) {
            parts.push_back(make_part(path(), id, node, parts.empty()));
        }
        auto manifest = repository_test::sample_cluster(parts);
        manifest.summary.cluster = name;
        manifest.summary.identity.id = identity;
        open().publish_cluster(Lock(posix_file_system(), path(), "create"), id,
                               to_text(manifest, id));
        return id;
    }

    harness::CliResult run(Ids arguments) const {
        arguments.insert(arguments.end(), {"-r", path()});
        return harness::run_cli(arguments);
    }

    // Returns what is left.
    Ids prune(Ids arguments) const {
        arguments.insert(arguments.begin(), "prune");
        REQUIRE(run(arguments).exit_code == 0);
        return open().list();
    }

    harness::CliResult restore(const std::string& directory, Ids arguments = {}) const {
        std::filesystem::remove_all(files_ / directory);
        arguments.insert(arguments.begin(),
                         {"restore", "--force", "--target-dir", files_ / directory});
        return run(arguments);
    }

    // The backup that `latest` stands for in a running node, or "ambiguous".
    std::string into(const std::string& node, const DataIdentity& identity) const {
        const auto origins = read_origins(open()).readable;
        const auto choice = choose_for_restore(origins, {.destination = {node, true, identity}});
        return choice.chosen != nullptr ? choice.chosen->id : "ambiguous";
    }

    std::filesystem::path path() const { return files_ / "r"; }
    Repository open() const { return Repository::open(posix_file_system(), path()); }

private:
    std::string tick() {
        return to_text(*parse_timestamp("2020-01-01T00:00:00Z") + std::chrono::minutes(minutes_++));
    }

    harness::TempDir files_;
    int minutes_ = 0;
};

auto restores(const std::string& id) {
    return Contains("restored " + id);
}

}  // namespace

TEST_CASE("the backups of an empty successor do not displace those of the data before") {
    History history;
    const auto first = history.add("rabbit@a", {"real"});
    const auto second = history.add("rabbit@a", {"real"});
    history.add("rabbit@a", {"empty"}, 0);
    const auto last = history.add("rabbit@a", {"empty"}, 0);

    // All are years old: an earlier identity's period ends with its last backup.
    CHECK(history.prune({"--keep-within", "1h"}) == Ids{first, second, last});
    CHECK(history.prune({"--keep-last", "1", "--identity", "empty"}) == Ids{first, second, last});
    CHECK(history.prune({"--keep-within", "1h", "--identity", "real"}) == Ids{second, last});
    CHECK(history.prune({"--keep-last", "1"}) == Ids{second, last});
    CHECK(history.run({"delete", second}).exit_code == 0);
    CHECK(history.open().list() == Ids{last});
}

TEST_CASE("a schedule prunes neither another broker, nor another member, nor its own clone") {
    History history;
    Ids others;
    for (int round = 0; round < 2; ++round) {
        others.push_back(history.add("rabbit@b", {"other"}));
        others.push_back(history.add("rabbit@a", {"namesake"}));
        others.push_back(history.add("rabbit@clone", {"own"}));
        history.add("rabbit@a", {"own"});
    }
    others.push_back(history.add("rabbit@a", {"own"}));
    CHECK(history.prune({"--keep-last", "1", "--source", "rabbit@a", "--identity", "own"}) ==
          others);
}

TEST_CASE("a cluster's backups stay one series when its members and its name change") {
    History history;
    history.add_cluster("rabbit@b", {"rabbit@b", "rabbit@c"}, "own");
    const auto earlier = history.add_cluster("rabbit@b", {"rabbit@b", "rabbit@c"}, "earlier");
    history.add_cluster("rabbit@a", {"rabbit@a", "rabbit@c"}, "own");
    const auto last = history.add_cluster("rabbit@a", {"rabbit@a", "rabbit@d"}, "own");
    CHECK(history.prune({"--keep-last", "1", "--source", "rabbit@d", "--identity", "own"}) ==
          Ids{earlier, last});
}

TEST_CASE("older backups have the identity of their metadata") {
    History history;
    Ids kept;
    // So many that only samples are read at first, and these miss the one in between.
    for (int number = 0; number < 100; ++number) {
        const auto id = history.add_older("rabbit@a", number == 37 ? "stranger" : "own");
        if (number == 37) {
            kept.push_back(id);
        }
    }
    CHECK(history.run({"show", kept[0], "--json"}).line("summary")["identity"] == "stranger");
    kept.push_back(history.add("rabbit@a", {"own"}));
    CHECK(history.prune({"--keep-last", "1", "--source", "rabbit@a", "--identity", "own"}) == kept);
}

TEST_CASE("a schedule keeps an older backup whose identity cannot be read") {
    History history;
    const auto damaged = history.add_older("rabbit@a", "own");
    const auto last = history.add("rabbit@a", {"own"});
    const auto entry = history.open().find_file(damaged, "metadata/snapshot");
    std::filesystem::remove(history.open().pack_path(entry.extents.front().pack.text()));
    CHECK(history.prune({"--keep-last", "1", "--source", "rabbit@a", "--identity", "own"}) ==
          Ids{damaged, last});
}

TEST_CASE("latest passes over an empty successor, and warns") {
    History history;
    const auto real = history.add("rabbit@a", {"real"});
    const auto empty = history.add("rabbit@a", {"empty"}, 0);
    const auto restored = history.restore("rabbit@a");
    CHECK_THAT(restored.output,
               restores(real) && Contains("of rabbit@a: 2 queues, ~1234 messages"));
    CHECK_THAT(restored.error_output, Contains("WARNING") && Contains(empty));
    CHECK(read_file(history.path().parent_path() /
                    "rabbit@a/rabbitmq_metadata/hot_backup_identity") == "real");
    CHECK_THAT(history.restore("anywhere", {"--at", "2020-01-02 00:00"}).output, restores(real));
    CHECK(history.into("rabbit@a", {"empty"}) == real);

    const auto shown = history.run({"show", "latest"});
    CHECK_THAT(shown.output, Contains(empty));
    CHECK_THAT(shown.error_output,
               Contains("of rabbit@a") && Contains("WARNING") && Contains(real));
}

TEST_CASE("an empty predecessor makes nothing ambiguous") {
    History history;
    history.add("rabbit@a", {"empty"}, 0);
    const auto real = history.add("rabbit@a", {"real"});
    CHECK_THAT(history.restore("rabbit@a").output, restores(real));
}

TEST_CASE("a successor with queues is ambiguous until the change is acknowledged") {
    History history;
    const auto real = history.add("rabbit@a", {"real"});
    const auto imported = history.add("rabbit@a", {"imported"});
    const auto refused = history.restore("rabbit@a");
    CHECK(refused.exit_code == 2);
    CHECK_THAT(refused.error_output, Contains(real) && Contains(imported) && Contains("--source"));
    CHECK_THAT(history.restore("rabbit@a", {"--source", "real"}).output, restores(real));
    CHECK_THAT(history.restore("rabbit@a", {"--at", "2020-01-01T00:00:30Z"}).output,
               restores(real));
    CHECK(history.into("rabbit@a", {"imported"}) == "ambiguous");
    CHECK(history.into("rabbit@a", {"imported", {"real"}}) == imported);
    CHECK(history.into("rabbit@a", {"real"}) == real);

    const auto acknowledged = history.add("rabbit@a", {"imported", {"real"}});
    CHECK_THAT(history.restore("rabbit@a").output, restores(acknowledged));
}

TEST_CASE("a restore prefers its target's own backups, and otherwise takes --source") {
    History history;
    const auto of_a = history.add("rabbit@a", {"a"});
    CHECK(history.into("rabbit@new", {"new"}) == of_a);
    const auto of_b = history.add("rabbit@b", {"b"});

    CHECK_THAT(history.restore("rabbit@a").output, restores(of_a));
    CHECK(history.into("rabbit@a", {"a"}) == of_a);
    CHECK(history.into("rabbit@renamed", {"a"}) == of_a);
    CHECK(history.into("rabbit@new", {"new"}) == "ambiguous");
    const auto refused = history.restore("anywhere", {"--json"});
    CHECK(refused.exit_code == 2);
    CHECK(refused.line("candidate").contains("node"));
    const auto named = history.restore("anywhere", {"--source", "rabbit@a", "--json"});
    CHECK(named.line("summary")["source"]["backup"] == of_a);

    CHECK(history.restore("anywhere", {"--source", "rabbit@c"}).exit_code == 10);
    CHECK(history.restore("anywhere", {of_b, "--source", "rabbit@a"}).exit_code == 2);
    // Only the other broker has one so old.
    CHECK(history.restore("rabbit@b", {"--at", "2020-01-01T00:00:30Z"}).exit_code == 10);
}

TEST_CASE("a move works when the new broker has backed itself up empty") {
    History history;
    history.add("rabbit@new", {"new"}, 0);
    const auto old = history.add("rabbit@old", {"old"});
    CHECK(history.into("rabbit@new", {"new"}) == old);
    history.add("rabbit@new", {"new"}, 0);
    CHECK(history.into("rabbit@new", {"new"}) == "ambiguous");
}

TEST_CASE("latest follows a node that was renamed, but not one that was cloned") {
    History history;
    history.add("rabbit@old", {"same"});
    const auto renamed = history.add("rabbit@new", {"same"});
    CHECK_THAT(history.restore("anywhere").output, restores(renamed));
    history.add("rabbit@old", {"same"});
    CHECK(history.restore("anywhere").exit_code == 2);
}

TEST_CASE("latest warns of an unconfirmed succession, and lists concurrent timelines") {
    History history;
    const auto original = history.add("rabbit@a", {"same"});
    const auto last = sequence_at(time_of_backup(original));
    DataIdentity branch{.id = "same", .timeline = "second", .since = last + 1};
    const std::string name = GENERATE("rabbit@a", "rabbit@renamed");
    const auto unconfirmed = history.add(name, branch);
    const auto warned = history.restore("anywhere");
    CHECK_THAT(warned.output, restores(unconfirmed));
    CHECK_THAT(warned.error_output, Contains("WARNING") && Contains(original));
    CHECK(history.prune({"--keep-last", "1", "--identity", "same"}) == Ids{original, unconfirmed});

    branch.succeeds = {{"initial", last, "rabbit@a"}};
    const auto confirmed = history.add(name, branch);
    CHECK_THAT(history.restore("anywhere").error_output, !Contains("WARNING"));
    CHECK(history.prune({"--keep-last", "1", "--source", name}) == Ids{confirmed});

    // The original was still running, which voids the succession.
    const auto continued = history.add("rabbit@a", {"same"});
    const auto newest = history.add(name, branch);
    CHECK(history.prune({"--keep-last", "1", "--timeline", "second"}) == Ids{continued, newest});
    CHECK_THAT(history.restore("anywhere").error_output,
               Contains("--source TIMELINE") && Contains(continued) && Contains(newest));
    CHECK_THAT(history.restore("anywhere", {"--source", "initial"}).output, restores(continued));
    CHECK(history.into("rabbit@a", {"same"}) == continued);
}

TEST_CASE("a command that changes a backup never guesses between brokers") {
    History history;
    const auto own = history.add("rabbit@a", {"a"});
    const auto other = history.add("rabbit@b", {"b"});
    for (const Ids& command : std::vector<Ids>{{"delete", "latest"},
                                               {"delete", "--at", "2021-01-01 00:00"},
                                               {"protect", "latest"},
                                               {"unprotect", "latest"},
                                               {"tag", "latest", "--add", "x"},
                                               {"note", "latest", "--text", "x"}}) {
        CHECK_THAT(history.run(command).error_output, Contains("ambiguous"));
    }
    CHECK_THAT(history.run({"tag", "latest", "--add", "x", "--source", "rabbit@a"}).output,
               Contains(own));
    CHECK(harness::run_cli({"delete", "latest", "-r", history.path()},
                           {.environment = {{"RABBITMQ_NODENAME", "rabbit@a"}}})
              .exit_code == 0);
    CHECK(history.open().list() == Ids{other});
}

}  // namespace identity_cases
