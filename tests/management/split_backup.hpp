// A fixture: a backup of the managed cluster, with a repository on each node.
#pragma once

#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/management/support.hpp"

#include <catch2/catch.hpp>

namespace management_tests {

// Changes a setting of a node while it exists.
class TemporarySetting {
public:
    TemporarySetting(const harness::Broker& node, const std::string& name, const std::string& value)
        : node_(node), key_("rabbitmq_hot_backup, " + name) {
        node_.eval("persistent_term:put({saved, " + key_ + "}, application:get_env(" + key_ +
                   ")), application:set_env(" + key_ + ", " + value + ").");
    }
    ~TemporarySetting() {
        CHECK_NOTHROW(node_.eval("case persistent_term:get({saved, " + key_ +
                                 "}) of {ok, Old} -> application:set_env(" + key_ +
                                 ", Old); _ -> application:unset_env(" + key_ + ") end."));
    }

private:
    const harness::Broker& node_;
    std::string key_;
};

// A cluster backup in two new repositories, "a" and "b".
struct SplitBackup {
    SplitBackup() { wait_until_idle(api_b); }

    harness::CliResult on(const std::string& repository, std::vector<std::string> arguments) const {
        arguments.insert(arguments.end(), {"-r", files / repository, "--json"});
        return harness::run_cli(arguments,
                                {.environment = {{"RABBITMQ_ERLANG_COOKIE", a.cookie()}}});
    }
    Json listed(const std::string& repository) const {
        return on(repository, {"list"}).line("summary");
    }
    int ctl(const std::vector<std::string>& arguments) const {
        return a.tool("rabbitmqctl", arguments, {{"ERL_LIBS", harness::built_path("plugins")}})
            .exit_code;
    }

    const harness::Broker& a = managed_cluster().at(0);
    const harness::Broker& b = managed_cluster().at(1);
    harness::HttpClient api_a = ready_administrator(a);
    harness::HttpClient api_b = ready_administrator(b);
    harness::TempDir files;
    TemporarySetting repository_a{a, "repository", '"' + (files / "a").string() + '"'};
    TemporarySetting repository_b{b, "repository", '"' + (files / "b").string() + '"'};
    std::string id = make_backup(api_a);
    std::string path = "/backups/" + id;
};

}  // namespace management_tests
