// A cluster's copy that each node fills with its own part, in all of its intermediate states.
#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "sidecar/standby/source_backups.hpp"
#include "tests/definitions/snapshot_builder.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/epmd.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/cluster_sample.hpp"

#include <catch2/catch.hpp>

namespace absent_parts_cases {

using namespace hot_backup;
using namespace std::chrono_literals;
using Catch::Contains;
using Texts = std::vector<std::string>;

namespace {

std::string node_name(char letter) {
    return letter + std::string("@localhost");
}

// Each node X has the classic queue on_X.
std::string metadata_of(std::string_view nodes) {
    namespace build = snapshot_builder;
    constexpr std::size_t process_field = 6;
    std::vector records{build::in_table("rabbit_vhost", build::vhost("/"))};
    for (const char node : nodes) {
        const auto queue = build::queue("/", std::string("on_") + node, erlang::list({}));
        const auto process = erlang::tuple({erlang::atom("queue"), erlang::atom(node_name(node))});
        records.push_back(
            build::in_table("rabbit_durable_queue", build::with(queue, process_field, process)));
    }
    return build::chunk(records);
}

// Nodes are letters, which also name their own repositories.
struct CopiedCluster {
    harness::TempDir files;
    std::shared_ptr<const harness::Epmd> epmd = harness::shared_epmd();  // knows none of them
    std::string members = "abc";
    std::string down;  // further members, which the backups omit
    Timestamp time = now() - std::chrono::days(10);

    Repository open(const std::string& name = "copy") const {
        return Repository::open_or_create(posix_file_system(), files / name);
    }

    ClusterPart write_part(const std::string& id, char node) const {
        const auto repository = open({node});
        const Lock lock(posix_file_system(), repository.directory(), "create");
        BackupWriter::Options options;
        options.cluster_backup = id;
        BackupWriter writer(repository, lock, time + std::chrono::milliseconds(node), options);
        auto metadata = writer.add_file(std::string(snapshot_path), "metadata");
        metadata.append(metadata_of(members + down));
        metadata.close();
        writer.add_file(std::string(statistics_path), "statistics").close();
        Path directory;
        for (const auto& name : Path("data") / shared_store_directory("/")) {
            directory /= name;
            writer.add_entry(
                {directory.string(), "directory", 0, Origin{"/node", 0750, time}, {}, {}});
        }
        auto summary =
            repository_test::sample_part_summary(node_name(node), node == members.front(), id);
        summary.data_dir = "/node";
        summary = writer.publish(summary);
        return repository_test::part_of(repository, writer, summary);
    }

    // Creates the next backup, which only these nodes copy.
    std::string round(std::string_view copying, const std::string& destination = "copy") {
        time += 7h;
        auto id = next_backup_id(time, {});
        std::vector<ClusterPart> parts;
        parts.reserve(members.size());
        for (const char node : members) {
            parts.push_back(write_part(id, node));
        }
        auto manifest = repository_test::sample_cluster(parts);
        manifest.summary.instant = time;
        manifest.summary.identity.id = "data";
        for (const char node : down) {
            manifest.missing.push_back({node_name(node), std::nullopt, "allow_missing"});
        }
        for (const char node : members) {
            const auto repository = open({node});
            const Lock lock(posix_file_system(), repository.directory(), "create");
            repository.publish_cluster(lock, id, to_text(manifest, id));
        }
        copy(id, copying, destination);
        return id;
    }

    void copy(const std::string& id, std::string_view nodes,
              const std::string& destination = "copy") const {
        const auto target = open(destination);
        const Lock lock(posix_file_system(), target.directory(), "copy");
        for (const char node : nodes) {
            BackupCopy(open({node}), target, lock).add(id);
        }
    }

    harness::CliResult attempt(Texts arguments, const std::string& name = "copy") const {
        arguments.insert(arguments.end(), {"-r", files / name});
        return harness::run_cli(arguments, {{{"RABBITMQ_HOT_BACKUP_CACHE_DIR", files / "cache"},
                                             {"ERL_EPMD_PORT", epmd->port()}},
                                            {},
                                            {}});
    }

    harness::CliResult run(Texts arguments, const std::string& name = "copy") const {
        arguments.emplace_back("--json");
        auto result = attempt(arguments, name);
        INFO(arguments.front() << ": " << result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result;
    }

    std::string chosen(const Texts& arguments) const {
        return run(arguments).line("summary").at("backup");
    }

    Texts absent_from_newest(const std::string& name = "copy") const {
        return run({"list", "--latest", "1"}, name).line("summary").value("absent_parts", Texts());
    }

    Texts retain(const RetentionRules& rules, const std::string& name = "copy") const {
        const auto repository = open(name);
        const Lock lock(posix_file_system(), repository.directory(), "prune");
        prune(repository, lock,
              plan_prune(repository, {.rules = rules, .utc = true, .time = time}));
        return repository.list();
    }
};

}  // namespace

TEST_CASE_METHOD(CopiedCluster, "list, show and verify name the parts that a common copy lacks") {
    const auto complete = round("abc");
    const auto newest = round("a");
    for (const Texts& command : {Texts{"list", "--latest", "1"}, Texts{"show"}, Texts{"verify"}}) {
        auto with_json = command;
        with_json.emplace_back("--json");
        const auto result = attempt(with_json);
        CHECK(result.exit_code == (command.front() == "verify" ? 1 : 0));
        const auto summary = result.line("summary");
        CHECK(summary.at("backup") == newest);
        CHECK(summary.at("absent_parts") == Texts{"b@localhost", "c@localhost"});
        const auto text = attempt(command);
        CHECK_THAT(text.output + text.error_output,
                   Contains("degraded: it lacks the parts of b@localhost, c@localhost here"));
    }
    const auto assessment =
        run({"list", R"(--node-state={"node":"a@localhost"})"}).line("assessment");
    CHECK(assessment.at("last_good").at("backup") == newest);
    CHECK(assessment.at("last_complete").at("backup") == complete);
    const auto with_others = run({"verify", "--with", files / "b", "--with", files / "c"});
    CHECK_FALSE(with_others.line("summary").contains("absent_parts"));

    copy(newest, "bc");
    CHECK(absent_from_newest().empty());
    members = "abcd";
    round("abc");
    CHECK(absent_from_newest() == Texts{"d@localhost"});
}

TEST_CASE_METHOD(CopiedCluster, "own repositories and separate destinations lack no part") {
    round("ab");
    const auto newest = round("ab");
    copy(newest, "c", "copy of c");
    for (const auto* name : {"a", "copy", "copy of c"}) {
        CHECK(absent_from_newest(name).empty());
        CHECK(retain({.last = 1}, name) == Texts{newest});
    }
    copy(newest, "bc", "a");
    const auto next = round("a");
    CHECK(absent_from_newest() == Texts{"b@localhost"});
    CHECK(absent_from_newest("a").empty());
    CHECK(retain({.last = 1}, "a") == Texts{newest, next});
}

TEST_CASE_METHOD(CopiedCluster, "latest and --at skip a backup only for a part that is needed") {
    const auto complete = round("abc");
    const auto with_b = round("ab");
    const auto newest = round("a");
    CHECK(chosen({"messages", "--queue", "on_a"}) == newest);
    CHECK(chosen({"messages", "--queue", "on_b"}) == with_b);
    CHECK(chosen({"messages", "--queue", "on_c"}) == complete);
    CHECK(chosen({"messages", "--queue", "on_c", "--with", files / "c"}) == newest);
    CHECK(chosen({"definitions", "--output", files / "definitions"}) == newest);
    CHECK(chosen({"archive", "--output", files / "archive"}) == complete);
    CHECK(run({"show", "--part", "c@localhost"}).line("skipped_backup").at("backup") == newest);

    const auto earlier = run({"messages", "--queue", "on_c", "--at", to_text(time - 1h)});
    CHECK(earlier.line("chosen").at("backup") == complete);
    CHECK(earlier.line("skipped_backup").at("backup") == with_b);
    CHECK_THAT(attempt({"messages", "--queue", "on_c"}).error_output,
               Contains(newest + " is 14 h 0 min newer"));
    CHECK(attempt({"messages", newest, "--queue", "on_c"}).exit_code == 10);

    members = "abcd";
    const auto with_new_member = round("abc");
    CHECK_THAT(attempt({"messages", "--queue", "on_d"}).error_output,
               Contains("the part of d@localhost in cluster backup " + with_new_member));
}

TEST_CASE_METHOD(CopiedCluster, "latest goes back only to a backup with other parts") {
    round("abc");
    members = "ab";
    down = "c";
    const auto without_c = round("ab");
    members = "abc";
    down.clear();
    const auto newest = round("a");
    CHECK(chosen({"messages", "--queue", "on_b"}) == without_c);

    copy(newest, "b");
    CHECK_THAT(attempt({"messages", "--queue", "on_c"}).error_output,
               Contains("the part of c@localhost in cluster backup " + newest));

    CHECK(attempt({"archive", "--output", files / "refused"}).exit_code == 10);
    CHECK(chosen({"archive", without_c, "--output", files / "archive"}) == without_c);
    const auto restored = attempt(
        {"restore", "latest", "--dry-run", "--beside-cluster", "--target-dir", files / "nodes"});
    CHECK(restored.exit_code == 0);
    CHECK_THAT(restored.error_output, Contains(newest) && Contains("the part of c@localhost"));
}

TEST_CASE_METHOD(CopiedCluster, "latest never gives the nodes of a cluster different backups") {
    const auto complete = round("abc");
    round("a");
    Texts restore{"restore",          "latest",       "--dry-run",
                  "--beside-cluster", "--target-dir", files / "nodes"};
    CHECK(chosen(restore) == complete);
    restore.insert(restore.end(), {"--part", "b@localhost"});
    const auto refused = attempt(restore);
    CHECK(refused.exit_code == 10);
    CHECK_THAT(refused.error_output, Contains("Restore all nodes from the same backup"));
}

TEST_CASE_METHOD(CopiedCluster, "history and retention find the last copied part of a lost node") {
    round("abc");
    const auto with_c = round("c");
    const auto without_c = round("ab");
    CHECK_THAT(attempt({"history", "--queue", "on_c"}).output, Contains("restore " + with_c));
    CHECK_THAT(attempt({"history", "--queue", "on_a"}).output, Contains("restore " + without_c));

    members = "ab";
    const auto after = round("ab");
    CHECK(retain({.last = 1}) == Texts{with_c, without_c, after});
    CHECK(run({"history", "--queue", "on_c"}).line("fall").at("restore_from") == with_c);
    CHECK(run({"history", "--deleted"}).line("queue").at("backup") == with_c);
    time += std::chrono::days(31);
    CHECK(retain({.last = 1}) == Texts{after});
}

TEST_CASE_METHOD(CopiedCluster, "a copy awaits parts for a day, and does not grow without them") {
    const Texts complete{round("abc"), round("abc")};
    round("ab");
    auto expected = complete;
    for (int recent = 0; recent < 4; ++recent) {
        expected.push_back(round("ab"));
    }
    CHECK(retain({.last = 2}) == expected);
    const auto next = round("abc");
    CHECK(retain({.last = 1}) == Texts{next});
}

TEST_CASE_METHOD(CopiedCluster, "a standby follows the newest backup whose parts have arrived") {
    const StandbyState state{.source = "data", .source_name = "prod"};
    const std::vector sources{open()};
    SourceBackups backups(sources);
    const auto first = round("a");
    CHECK(backups.choose(state, {}).newest.value().id == first);
    copy(first, "bc");
    const auto second = round("ab");
    const auto choice = backups.choose(state, {});
    CHECK(choice.newest.value().id == first);
    CHECK_THAT(choice.notices().at(0), Contains(second + " lacks the part of c@localhost"));

    const std::vector with_c{open(), open("c")};
    CHECK(SourceBackups(with_c).choose(state, {}).newest.value().id == second);
    copy(second, "c");
    CHECK(backups.choose(state, {}).newest.value().id == second);
}

TEST_CASE("retention keeps each node's last part, and what it would keep of complete backups") {
    const auto trial = GENERATE(range(0U, 6U));
    CAPTURE(trial);
    std::mt19937 random(harness::seed() + trial);
    const std::array<RetentionRules, 3> policies{{{.last = 1}, {.daily = 3}, {.within = 8h}}};
    const auto& rules = policies.at(trial % policies.size());
    const auto departure = 4 + random() % 8;
    CopiedCluster cluster;
    std::map<char, std::string> last_copied;
    for (unsigned number = 0; number < 16; ++number) {
        if (number == departure) {
            cluster.members = random() % 2 == 0 ? "ab" : "abd";
        }
        auto copying = cluster.members;
        std::erase_if(copying, [&](char) { return random() % 3 == 0; });
        const auto id = cluster.round(copying);
        for (const char node : copying) {
            last_copied[node] = id;
        }
        if (copying == cluster.members) {
            cluster.copy(id, copying, "only complete");
        }
        const auto kept = cluster.retain(rules);
        CAPTURE(number, copying, kept);
        for (const auto& [node, backup] : last_copied) {
            REQUIRE(std::ranges::binary_search(kept, backup));
        }
        for (const auto& decision :
             plan_prune(cluster.open("only complete"),
                        {.rules = rules, .utc = true, .time = cluster.time})) {
            // An incomplete backup may have the departed node's last part, or date its departure.
            auto reasons = decision.reasons;
            std::erase(reasons, RetentionReason::departed_node);
            std::erase(reasons, RetentionReason::after_departure);
            REQUIRE((reasons.empty() || std::ranges::binary_search(kept, decision.backup.id)));
        }
    }
    const auto verified = cluster.attempt({"verify", "--all", "--json"});
    for (const auto& line : verified.lines) {
        CHECK(line.value("whole", true));
    }
    const bool lacks_parts = verified.output.find("absent_parts") != std::string::npos;
    CHECK(verified.exit_code == (lacks_parts ? 1 : 0));
}

}  // namespace absent_parts_cases
