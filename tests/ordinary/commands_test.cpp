// On three nodes with an encrypted bucket and traffic, a command that names no repository acts on
// the broker, and each node's log has what was changed there.
#include "sidecar/base/file_text.hpp"
#include "tests/harness/wait.hpp"
#include "tests/ordinary/site.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

namespace commands_cases {
namespace {

using namespace ordinary;
using Catch::Contains;
using nlohmann::json;
using schedule_tests::codes_in;
using schedule_tests::page_of;
namespace fs = std::filesystem;

class Commands {
protected:
    harness::Broker& node(std::size_t number) { return site.nodes().at(number); }

    harness::Result type(const std::string& arguments, int expected_status = 0) {
        auto result = type_command(node(0), arguments);
        INFO(arguments << '\n' << result.output << result.error_output);
        REQUIRE(result.exit_code == expected_status);
        return result;
    }

    json summary_of(const std::string& arguments) {
        return lines_of_command(node(0), arguments, "summary").at(0);
    }

    std::string repository_of(std::size_t number) {
        return lines_of_command(node(number), "list", "summary").at(0).at("repository");
    }

    // The exit statuses of a command in each of the four repositories, which it names.
    std::vector<int> in_each_repository(const std::string& arguments) {
        std::vector<int> statuses;
        for (const auto& location :
             {repository_of(0), repository_of(1), repository_of(2), copies}) {
            statuses.push_back(type_command(node(0), arguments + " -r " + location).exit_code);
        }
        return statuses;
    }

    void await_new_copy() {
        const auto start = hot_backup::now();
        harness::wait_for("a new copy", [&] {
            const auto verdict = page_of(node(0));
            return !verdict.at("last_copy").is_null() &&
                   schedule_tests::stated_time(verdict) > start;
        });
    }

    void await_audit(std::size_t number, const std::string& action) {
        const auto line = ": " + action;
        harness::wait_for("the log to have " + action, [&] {
            std::istringstream log(node(number).log());
            for (std::string text; std::getline(log, text);) {
                if (text.contains("user 'os:") && text.contains(line)) {
                    return true;
                }
            }
            return false;
        });
    }

    Site& site = shared_site();
    const std::string copies = std::string("s3://") + harness::S3Server::bucket + "/copies";
};

}  // namespace

TEST_CASE_METHOD(Commands, "keys: one command changes all rings, while the copies continue") {
    const std::string old_key = summary_of("key export").at("key");
    harness::write_file(node(0).directory() / "password", "correct horse battery\n");
    const auto added = summary_of("key add --new-password-file password");
    CHECK(added.at("repositories").size() == 4);
    CHECK(in_each_repository("list --password-file password") == std::vector{0, 0, 0, 0});
    type("key remove " + added.at("key").get<std::string>());
    CHECK(in_each_repository("list --password-file password") == std::vector{1, 1, 1, 1});

    const auto rotated = summary_of("key rotate");
    for (const auto& repository : rotated.at("repositories")) {
        CHECK(repository.at("master_key") == 3);
    }
    CHECK_THAT(type("key remove " + old_key, 1).error_output, Contains("--new-key-file"));

    const auto changed = type("key rotate --new-key-file new.key");
    CHECK_THAT(changed.error_output, Contains("recovery file"));
    CHECK(in_each_repository("list --key-file hot-backup.key") == std::vector{1, 1, 1, 1});
    await_new_copy();
    CHECK(in_each_repository("list --key-file new.key") == std::vector{0, 0, 0, 0});
    for (std::size_t number = 0; number < 3; ++number) {
        await_audit(number, "replace key ");
        await_audit(number, "remove key " + old_key);
    }
    CHECK_THAT(page_of(node(1)).dump(), Contains("outdated by a change of the key"));
    CHECK(codes_in(page_of(node(1)).at("problems")).contains("key_not_kept"));

    // The step that the command has named.
    type("setup --recovery-file new.recovery");
    CHECK_THAT(page_of(node(1)).dump(), !Contains("outdated") && !Contains("key_not_kept"));
    type("show latest -r new.recovery");
}

TEST_CASE_METHOD(Commands, "delete: names who still has the backup, and --everywhere ends that") {
    const std::string id = summary_of("create").at("backup");
    await_audit(0, "back up");
    type("protect " + id + " --reason hold");
    type("delete --everywhere " + id, 13);
    type("tag " + id + " --add legal");
    type("unprotect " + id);
    await_audit(0, "tag backup " + id);
    await_audit(2, "unprotect backup " + id);

    const auto deleted = type("delete " + id);
    CHECK_THAT(deleted.output, Contains("still in " + copies) &&
                                   Contains("still in " + repository_of(2)) &&
                                   Contains("delete --everywhere " + id));
    await_audit(0, "delete backup " + id);
    CHECK(in_each_repository("show " + id) == std::vector{10, 0, 0, 0});

    CHECK(summary_of("delete --everywhere " + id).at("repositories").size() == 3);
    await_audit(1, "delete backup " + id);
    await_new_copy();
    CHECK(in_each_repository("show " + id) == std::vector{10, 10, 10, 10});
    type("delete --everywhere " + id, 10);
}

TEST_CASE_METHOD(Commands, "delete: the stated loss does not count from a deleted copy") {
    node(0).rabbitmqctl({"set_hot_backup", "schedule", "@yearly"});
    type("run-now");
    type("run-now");
    await_audit(0, "run now");
    const std::string newest = page_of(node(0)).at("last_copy").at("id");
    type("delete --everywhere " + newest);
    for (std::size_t number = 0; number < 3; ++number) {
        CHECK(page_of(node(number)).at("last_copy").at("id").get<std::string>() < newest);
    }
    node(0).rabbitmqctl({"set_hot_backup", "schedule", "@every 10s"});
}

TEST_CASE_METHOD(Commands, "copy: names the members whose parts the destination lacks") {
    const std::string id = summary_of("create").at("backup");
    const auto command = "copy " + id + " --to " + (node(0).directory() / "by-hand").string();
    CHECK_THAT(type(command).error_output, Contains("incomplete until") &&
                                               Contains(node(1).node()) &&
                                               Contains(node(2).node()));
    CHECK(type_command(node(1), command).exit_code == 0);
    const auto last = type_command(node(2), command);
    CHECK(last.exit_code == 0);
    CHECK_THAT(last.error_output, !Contains("incomplete"));
}

TEST_CASE_METHOD(Commands, "verify --all: finds corruption on another node") {
    CHECK(lines_of_command(node(0), "verify --all", "other_repository").size() == 3);

    const std::string id = summary_of("create").at("backup");
    const auto manifest = fs::path(repository_of(2)) / "clusters" / (id + ".cluster");
    const auto intact = hot_backup::text_of_file(manifest);
    harness::write_file(manifest, intact.substr(0, intact.size() / 2));
    CHECK_THAT(type("verify --all", 3).output, Contains("CORRUPT " + id));
    type("verify --all -r " + repository_of(0));
    harness::write_file(manifest, intact);
}

TEST_CASE_METHOD(Commands,
                 "while a node is down, nothing changes, and nothing counts as verified") {
    const auto keys = summary_of("key list");
    site.take_down(node(2), Site::Ending::clean_stop);
    CHECK_THAT(type("key rotate", 1).error_output, Contains(node(2).node()));
    CHECK(summary_of("key list") == keys);
    CHECK_THAT(type("verify --all", 1).error_output, Contains(node(2).node()));
    site.bring_up(node(2));
    CHECK(site.audit().empty());
}

}  // namespace commands_cases
