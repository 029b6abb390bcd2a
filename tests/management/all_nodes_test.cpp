// With a repository on each node, one command protects, verifies or deletes all parts of a backup.
#include "tests/cli/check_items.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/management/split_backup.hpp"

#include <catch2/catch.hpp>

namespace all_nodes_cases {

using namespace management_tests;
using Catch::Contains;

TEST_CASE_METHOD(SplitBackup, "all nodes: protection, tags and notes reach every part") {
    const auto done = on("a", {"protect", id, "--reason=--für später"});
    INFO(done.output);
    CHECK(done.exit_code == 0);
    CHECK(done.line("summary")["other_nodes"][0]["node"] == b.node());
    CHECK(listed("b")["protection"]["reason"] == "--für später");
    CHECK(on("b", {"delete", id}).exit_code == 13);

    std::filesystem::copy(files / "a", files / "rsync", std::filesystem::copy_options::recursive);
    CHECK(on("rsync", {"unprotect", id}).exit_code == 0);
    CHECK(listed("b")["protected"] == true);

    call(api_b, "DELETE", path + "/protection", 204);
    CHECK(listed("a")["protected"] == false);
    CHECK(ctl({"protect_hot_backup", id, "--reason", "audit"}) == 0);
    CHECK(listed("b")["protection"]["reason"] == "audit");

    CHECK(on("b", {"tag", id, "--add=x,y"}).exit_code == 0);
    CHECK(on("b", {"tag", id, "--remove=x"}).exit_code == 0);
    CHECK(listed("a")["tags"] == Json::array({"y"}));
    CHECK(on("a", {"note", id, "--text=--on tape"}).exit_code == 0);
    CHECK_THAT(call(api_b, "GET", path + "/log", 200).dump(), Contains("--on tape"));
}

TEST_CASE_METHOD(SplitBackup, "all nodes: verification finds corruption on another node") {
    std::filesystem::rename(files / "b" / "packs", files / "packs");
    std::filesystem::create_directory(files / "b" / "packs");
    CHECK(on("a", {"verify", id}).exit_code == 0);
    const auto found = on("a", {"verify", "--all", "--all-nodes"});
    CHECK(found.exit_code == 3);
    CHECK(found.line("damage")["node"] == b.node());
    CHECK(listed("a")["verdict"] == "bad");
    CHECK(ctl({"verify_hot_backup", id, "--all-nodes"}) == 65);

    std::filesystem::rename(files / "packs", files / "b" / "packs");
    CHECK(run_job(api_a, path + "/verification?all_nodes=true").at("state") == "done");
    CHECK(listed("a")["verified"]["outcome"] == "intact");
}

TEST_CASE_METHOD(SplitBackup, "all nodes: nothing is deleted unless every node agrees") {
    CHECK(on("a", {"delete", id, "--all-nodes", "--dry-run"}).exit_code == 0);
    for (const char* protecting : {"a", "b"}) {
        CHECK(on(protecting, {"protect", id, "--this-node"}).exit_code == 0);
        CHECK(on("a", {"delete", id, "--all-nodes", "--allow-missing", b.node()}).exit_code == 13);
        call(api_a, "DELETE", path + "?all_nodes=true", 409);
        CHECK(on("a", {"unprotect", id}).exit_code == 0);
    }
    call(api_a, "DELETE", path + "?all_nodes=yes", 400);
    CHECK(ctl({"delete_hot_backup", id, "--all-nodes"}) == 0);
    CHECK(on("a", {"show", id}).exit_code == 10);
    CHECK(on("b", {"show", id}).exit_code == 10);
}

TEST_CASE_METHOD(SplitBackup, "all nodes: a part that is out of reach is named") {
    std::filesystem::rename(files / "b", files / "unmounted");
    for (auto command :
         std::vector<std::vector<std::string>>{{"verify", id, "--all-nodes"},
                                               {"delete", id, "--all-nodes", "--dry-run"},
                                               {"protect", id}}) {
        CAPTURE(command);
        const auto failed = on("a", command);
        CHECK(failed.exit_code == 1);
        CHECK_THAT(failed.line("error").dump(), Contains(b.node()));
        command.emplace_back("--node=stopped@localhost");
        CHECK(on("a", command).exit_code == 12);
        command.back() = "--allow-missing=" + b.node();
        CHECK(on("a", command).exit_code == 0);
    }
    for (const auto& warned : {on("a", {"unprotect", id}), on("a", {"tag", id, "--add=x"})}) {
        CHECK(warned.exit_code == 0);
        const Json other = warned.line("summary").at("other_nodes").at(0);
        CHECK(other.at("node") == b.node());
        CHECK(other.at("done") == false);
    }
    std::filesystem::rename(files / "unmounted", files / "b");

    // As after an interrupted deletion.
    CHECK(on("b", {"delete", id}).exit_code == 0);
    CHECK(on("a", {"verify", id, "--all-nodes"}).exit_code == 1);
    CHECK(on("a", {"delete", id, "--all-nodes"}).exit_code == 0);
}

TEST_CASE_METHOD(SplitBackup, "all nodes: check warns of settings that depend on one node") {
    const auto item = [&] {
        return cli_test::check_item(on("a", {"check", "--node", a.node()}), "cluster");
    };
    harness::AmqpClient client(a.amqp_port());
    client.declare_queue("only on a");
    const TemporarySetting schedule(a, "schedule", "\"0 0 29 2 *\"");
    {
        const TemporarySetting needs_all(a, "schedule_allow_missing", "false");
        CHECK_THAT(item(), Catch::StartsWith("warning") && Contains("own machine") &&
                               Contains("any node is down"));
    }
    const TemporarySetting copies(a, "copy_to", '"' + (files / "copies").string() + '"');
    CHECK_THAT(item(), Catch::StartsWith("ok"));
    client.delete_queue("only on a");
}

}  // namespace all_nodes_cases
