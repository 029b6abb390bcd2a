// Repositories that released programs have written, tests/cli/released/COMMIT.tar.xz, as today's
// program finds them. What is in them was read out of their files, by docs/internals/format.md.
//
// 1edb369: a node's backup (verified, booted, protected) and one of a cluster of two nodes.
// format-2: three backups of a node that build upon each other, of which one between them was
// deleted, and, in `archived`, the last one as an archive was unpacked.
// format-3: copies of them with more than one history. format-4: copies of those, encrypted; the
// first one with another master key than the others.
// b058567: backups of RabbitMQ 4.2.5 and 3.13.7 (released.hpp).
#include "tests/cli/released.hpp"
#include "sidecar/repository/maintenance/verify.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/upon_newest.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <set>

namespace released_cases {

using namespace cli_test;
using harness::CliResult;
using nlohmann::json;
namespace fs = std::filesystem;

namespace {

const std::string node_backup = "20261218T015250.539Z";
const std::string cluster_backup = "20261218T015330.435Z";
const std::string first_part = "20261218T015330.446Z";
const std::string second_part = "20261218T015330.456Z";

std::set<std::string> listed(const Released& repository) {
    std::set<std::string> backups;
    for (const json& line : repository.run({"list"}).lines) {
        if (line["message_type"] == "summary") {
            backups.insert(line["backup"]);
        }
    }
    return backups;
}

// The files of a manifest, as they lie in the packs.
std::map<std::string, std::string> contents(const fs::path& repository, const std::string& id) {
    std::map<std::string, std::string> files;
    std::ifstream manifest(repository / "manifests" / (id + ".manifest"));
    for (std::string line; std::getline(manifest, line);) {
        const json entry = json::parse(line);
        if (!entry.contains("file") || entry["kind"] == "directory") {
            continue;
        }
        std::string& content = files[entry["file"]];
        for (const json& extent : entry["extents"]) {
            const auto pack = extent["pack"].get<std::string>() + ".pack";
            content +=
                read_file(repository / "packs" / pack)
                    .substr(extent["offset"].get<std::size_t>(), extent["size"].get<std::size_t>());
        }
    }
    return files;
}

// Where a restore to `target` puts a file; nothing for what is no file of the node's.
fs::path place_of(const std::string& file, const std::string& target) {
    if (file.starts_with("data/")) {
        return target + file.substr(4);
    }
    const bool beside = file.starts_with("configuration/") || file == "feature_flags";
    return beside ? target + "-" + file : "";
}

// Each file is what it was, but for the node's old place in it, which is the new one now. Returns
// how many there are.
std::size_t check_restored(const fs::path& repository, const std::string& id,
                           const std::string& target, const std::string& old_place) {
    std::size_t files = 0;
    for (const auto& [file, content] : contents(repository, id)) {
        const fs::path place = place_of(file, target);
        if (place.empty()) {
            continue;
        }
        CAPTURE(file);
        ++files;
        const auto restored = read_file(place);
        if (file.starts_with("data/") && content.find(old_place) != std::string::npos) {
            CHECK(restored.find(target) != std::string::npos);
            CHECK(restored.find(old_place) == std::string::npos);
        } else {
            CHECK(restored == content);
        }
    }
    return files;
}

}  // namespace

TEST_CASE("a released repository is listed with what is known of its backups") {
    const Released repository;
    const auto result = repository.run({"list", "--parts"});
    REQUIRE(result.lines.size() == 3);
    CHECK(result.lines[2]["message_type"] == "repository");
    const json& node = result.lines[0];
    CHECK(node["backup"] == node_backup);
    CHECK(node["node"] == "one@localhost");
    CHECK(node["instant"] == "2026-12-18T01:52:50.798144Z");
    CHECK(node["protected"] == true);
    CHECK(node["verified"]["outcome"] == "intact");
    CHECK(node["booted"]["outcome"] == "same");
    CHECK(node["counts"] == json{{"vhosts", 2},
                                 {"users", 2},
                                 {"queues", 4},
                                 {"exchanges", 15},
                                 {"bindings", 1},
                                 {"policies", 1}});
    CHECK(node["messages"]["ready"] == 32);
    const json& cluster = result.lines[1];
    CHECK(cluster["backup"] == cluster_backup);
    CHECK(cluster["kind"] == "cluster");
    CHECK(cluster["protected"] == false);
    REQUIRE(cluster["parts"].size() == 2);
    CHECK(cluster["parts"][0]["backup"] == first_part);
    CHECK(cluster["parts"][1]["backup"] == second_part);
}

TEST_CASE("the queues of a released backup are shown, and its log") {
    const Released repository;
    for (const auto& id : {node_backup, cluster_backup}) {
        std::map<std::string, json> queues;
        for (const json& line : repository.run({"show", id, "--list", "queues"}).lines) {
            if (line["message_type"] == "queue") {
                CHECK(line["estimated"] == false);
                queues[line["vhost"].get<std::string>() + "/" + line["name"].get<std::string>()] = {
                    line["type"], line["messages"]};
            }
        }
        CHECK(json(queues) == json{{"//classic1", {"classic", 8}},
                                   {"//classic2", {"classic", 8}},
                                   {"//quorum", {"quorum", 8}},
                                   {"//stream", {"stream", 8}}});
    }
    CHECK(repository.summary({"show", node_backup, "--list", "log"})["total"] == 11);
    CHECK(repository.summary({"show", cluster_backup, "--part", "two@localhost"})["files"] == 50);
}

TEST_CASE("a released repository verifies") {
    const Released repository;
    std::map<std::string, std::uint64_t> bytes;
    for (const json& line : repository.run({"verify", "--all"}).lines) {
        if (line["message_type"] == "summary") {
            CHECK(line["whole"] == true);
            bytes[line["backup"]] = line["bytes"];
        }
    }
    CHECK(bytes ==
          std::map<std::string, std::uint64_t>{{node_backup, 127'899}, {cluster_backup, 229'456}});
}

TEST_CASE("definitions of a released backup are what they were") {
    const Released repository;
    const auto expected = json::parse(read_file(
        fs::path(harness::source_path("tests/cli/released")) / "1edb369.definitions.json"));
    for (const auto& id : {node_backup, cluster_backup}) {
        repository.run({"definitions", id, "--output", repository / "definitions.json"});
        CHECK(json::parse(read_file(repository / "definitions.json")) == expected);
    }
}

TEST_CASE("a released backup is restored byte by byte") {
    const Released repository;
    const std::string target = repository / "one";
    repository.run({"restore", node_backup, "--target-dir", target});
    CHECK(check_restored(repository.path(), node_backup, target,
                         "/srv/rabbitmq/one/mnesia/one@localhost") == 46);

    const fs::path nodes = repository / "nodes";
    repository.run({"restore", cluster_backup, "--target-dir", nodes});
    CHECK(check_restored(repository.path(), first_part, nodes / "one@localhost",
                         "/srv/rabbitmq/one/mnesia/one@localhost") == 47);
    CHECK(check_restored(repository.path(), second_part, nodes / "two@localhost",
                         "/srv/rabbitmq/two/mnesia/two@localhost") == 34);
}

TEST_CASE("a member is restored also where the file with the nodes' certificates is gone") {
    const Released repository;
    const CliResult restored = harness::run_cli(
        {"restore", cluster_backup, "--repository", repository.path(), "--part", "one@localhost",
         "--target-dir", repository / "one"},
        {.environment = {{"RABBITMQ_CTL_ERL_ARGS",
                          "-proto_dist inet_tls -ssl_dist_optfile /nowhere/tls.conf"}}});
    INFO(restored.error_output);
    CHECK(restored.exit_code == 0);
}

TEST_CASE("an archive of a released backup is a repository with it") {
    const Released repository;
    for (const auto& id : {node_backup, cluster_backup}) {
        const auto tar = repository / (id + ".tar");
        repository.run({"archive", id, "--output", tar});
        REQUIRE(
            harness::run("tar", {"-xf", tar, "-C", repository / "", "--no-same-owner"}).exit_code ==
            0);
        const auto unpacked = repository / ("rabbitmq-hot-backup-" + id);
        const auto verified = harness::run_cli({"verify", id, "-r", unpacked, "--json"});
        CHECK(verified.exit_code == 0);
        CHECK(verified.line("summary")["whole"] == true);
    }
}

TEST_CASE("released backups are protected, pruned and deleted like new ones") {
    const Released repository;
    CHECK(harness::run_cli({"delete", node_backup, "-r", repository.path()}).exit_code == 13);
    repository.run({"protect", cluster_backup, "--reason", "of an earlier program"});
    CHECK(repository.summary({"show", cluster_backup})["protection"]["reason"] ==
          "of an earlier program");
    repository.run({"unprotect", cluster_backup});

    // A newer backup of the same node takes the place of the old one, once that is free.
    Sample sample;
    sample.instant = "2027-01-02T03:04:05Z";
    sample.node = "one@localhost";
    const auto newer = make_backup(repository.path(), sample);
    repository.run({"verify", newer});
    repository.run({"prune", "--keep-last", "1"});
    CHECK(listed(repository) == std::set{node_backup, cluster_backup, newer});
    repository.run({"unprotect", node_backup});
    CHECK(repository.summary({"prune", "--keep-last", "1"})["removed"] == json{node_backup});
    CHECK(listed(repository) == std::set{cluster_backup, newer});
    repository.run({"verify", "--all"});

    repository.run({"delete", cluster_backup});
    CHECK(listed(repository) == std::set{newer});
    for (const auto& entry : fs::directory_iterator(repository.path() / "packs")) {
        CHECK_THAT(entry.path().filename(), Catch::StartsWith(newer));
    }
}

TEST_CASE("a released backup is built upon, and may go then") {
    using namespace hot_backup;
    const Released released;
    const auto repository = Repository::open(posix_file_system(), released.path());
    const std::string node = "one@localhost";
    std::string id;
    std::uint64_t files = 0;
    {
        const Lock lock(posix_file_system(), repository.directory(), "create");
        BackupWriter writer(repository, lock);
        const auto earlier = repository_test::build_upon_newest(repository, writer, node);
        REQUIRE(earlier);
        for (const ListedFile& file : earlier->listed()) {
            writer.add_entry(file.entry);
            ++files;
        }
        Summary summary = repository.read_manifest(node_backup).summary();
        writer.publish(summary);
        id = writer.id();
    }
    CHECK(read_file(released.path() / "repository.json").find("\"version\":5") !=
          std::string::npos);
    CHECK(listed(released) == std::set{node_backup, cluster_backup, id});
    released.run({"delete", cluster_backup});
    CHECK(verify_backup(repository, id).whole());
    CHECK(repository.read_manifest(id).summary().files == files);
    released.run({"verify", "--all"});
}

TEST_CASE("backups with lists of files, holes and packs that were cut down are whole") {
    const Released repository("format-2");
    CHECK(listed(repository).size() == 2);
    std::size_t whole = 0;
    for (const fs::path& place : {repository.path(), repository / "archived"}) {
        const auto result = harness::run_cli({"verify", "--all", "--json", "-r", place});
        CHECK(result.exit_code == 0);
        for (const json& line : result.lines) {
            whole += line["message_type"] == "summary" && line["whole"] == true ? 1U : 0U;
        }
        const auto shown =
            harness::run_cli({"show", "latest", "--list", "files", "--json", "-r", place});
        CHECK(shown.exit_code == 0);
        CHECK(shown.line("summary")["total"] == 126);
    }
    CHECK(whole == 3);
}

TEST_CASE("copied backups of more than one history are whole, whichever of them goes") {
    const auto ids = listed(Released("format-3"));
    REQUIRE(ids.size() == 3);
    for (const auto& gone : ids) {
        const Released repository("format-3");
        repository.run({"verify", "--all"});
        repository.run({"delete", gone});
        CHECK(listed(repository).size() == 2);
        repository.run({"verify", "--all"});
    }
}

TEST_CASE("encrypted backups are opened by their key file and by their password") {
    const Released repository("format-4");
    for (const auto& [option, key] : {std::pair{"--key-file", format_4_key},
                                      {"--password-file", std::string("correct horse\n")}}) {
        CAPTURE(option);
        harness::write_file(repository / "key", key);
        CHECK(repository.run({"verify", "--all", option, repository / "key"}).lines.size() >= 3);
        CHECK(repository.summary({"show", "latest", option, repository / "key"})["node"] ==
              "rabbit@double");
    }
    const auto keyless = harness::run_cli({"verify", "--json", "--repository", repository.path()});
    CHECK(keyless.exit_code == 1);
    CHECK(keyless.line("summary")["whole"] == true);
    CHECK(keyless.line("summary")["looked_inside"] == false);
}

TEST_CASE("backups of RabbitMQ 3.13 and 4.2 are listed, verified, read and restored") {
    for (const std::string name : {"chain", "cluster", "encrypted", "3.13.7"}) {
        CAPTURE(name);
        const ReleasedSample repository(name);
        const auto run = [&](const std::vector<std::string>& arguments) {
            return repository.run(repository.with_key(arguments));
        };
        for (const auto& command : {std::vector<std::string>{"list"}, {"verify", "--all"}}) {
            std::string backups;
            for (const json& line : run(command).lines) {
                if (line["message_type"] == "summary") {
                    backups += line["backup"].get<std::string>() + '\n';
                }
            }
            CHECK(backups == repository.expected("backups"));
        }

        run({"definitions", "latest", "--output", repository / "definitions.json"});
        CHECK(json::parse(read_file(repository / "definitions.json"))["queues"].size() == 3);
        CHECK(run({"show", "latest", "--list", "queues"}).line("summary")["total"] == 3);

        fs::create_directory(repository / "restored");
        run({"restore", "latest", "--target-dir", repository / "restored/node"});
        // The stream's segment has the bodies as they were published.
        CHECK(harness::run("grep", {"-rq", "stream-0020", repository / "restored"}).exit_code == 0);
    }
}

TEST_CASE("the protection, note and test restore of a backup of RabbitMQ 4.2 are read") {
    const ReleasedSample repository("chain");
    const auto backups = repository.run({"list"}).lines;
    REQUIRE(backups.size() == 5);
    CHECK(backups[1].at("protection").at("reason") == "kept as a sample");
    CHECK_THAT(repository.run({"show", backups[1].at("backup"), "--list", "log"}).output,
               Catch::Contains("a note of the sample"));
    CHECK(backups[3].at("verified").at("outcome") == "intact");
    CHECK(backups[3].at("booted").at("outcome") == "same");
}

TEST_CASE("pruning a released chain of incremental backups keeps the others intact") {
    const ReleasedSample repository("chain");
    repository.run({"prune", "--keep-last", "1"});
    CHECK(listed(repository) ==
          std::set<std::string>{"20261226T154310.661Z", "20261226T154323.847Z"});
    repository.run({"verify", "--all"});
}

TEST_CASE("a password opens the backups from before and after a released key rotation") {
    const ReleasedSample repository("encrypted");
    for (const char* id : {"20261226T154351.420Z", "20261226T154351.779Z"}) {
        CHECK(repository.summary({"show", id, "--password-file",
                                  repository / "repository-b058567/test.password"})["node"] ==
              "a@localhost");
    }
}

TEST_CASE("what released programs wrote is copied as it is") {
    for (const auto& [archive, directory] : {std::pair{"1edb369", "golden"},
                                             {"format-2", "golden"},
                                             {"format-2", "archived"},
                                             {"format-3", "golden"},
                                             {"b058567", "repository-b058567/chain"},
                                             {"b058567", "repository-b058567/cluster"},
                                             {"b058567", "repository-b058567/3.13.7"},
                                             {"be909c6", "repository-be909c6/chain"},
                                             {"be909c6", "repository-be909c6/cluster"},
                                             {"be909c6", "repository-be909c6/salvage"}}) {
        CAPTURE(archive, directory);
        const Released repository{archive};
        const auto target = repository / "copy";
        const auto copied =
            harness::run_cli({"copy", "-r", repository / directory, "--to", target, "--json"});
        INFO(copied.output);
        REQUIRE(copied.exit_code == 0);
        CHECK(copied.line("summary")["copied"].size() >= 1);
        CHECK(harness::run_cli({"verify", "--all", "-r", target}).exit_code == 0);
        for (const auto& manifest : fs::directory_iterator(target / "manifests")) {
            CHECK(read_file(manifest) ==
                  read_file(repository / directory / "manifests" / manifest.path().filename()));
        }
    }
}

// An encrypted copy of two backups of a three-node cluster: one before a restore, and one after the
// succession was confirmed.
TEST_CASE("a repository with stamps, a succession and a copy ledger is read and pruned") {
    const cli_test::Released repository("timelines");
    const std::string key = repository / "test.key";
    repository.run({"verify", "--all", "--key-file", key});
    CHECK(repository.summary({"show", "--key-file", key})["timeline"] == "20261229-021333-fcf6a3");
    CHECK(repository.summary({"prune", "--keep-last", "1", "--key-file", key})["removed"] ==
          nlohmann::json{"20261229T021140.011Z"});
    repository.run({"verify", "--key-file", key});
}

}  // namespace released_cases
