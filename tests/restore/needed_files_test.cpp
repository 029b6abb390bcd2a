// Files that a node's configuration names, and the time that its recovery takes: what whoever
// restores it has to know besides.
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

namespace needed_files_cases {

using namespace harness;
using namespace integration;
namespace fs = std::filesystem;

namespace {

std::string absent_files(const nlohmann::json& summary) {
    std::string text;
    for (const auto& file : summary.at("absent_files")) {
        text +=
            file.at("setting").get<std::string>() + "=" + file.at("path").get<std::string>() + "\n";
    }
    return text;
}

nlohmann::json summary_of(const CliResult& result) {
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    return result.line("summary");
}

}  // namespace

TEST_CASE("what the configuration names is backed up, or named by whoever tells of the backup") {
    const TempDir files;
    const auto definitions = files / "definitions.json";
    const auto key = files / "key.pem";
    write_file(definitions, R"({"vhosts": [{"name": "/"}],
        "users": [{"name": "guest", "password": "guest", "tags": "administrator"}],
        "permissions": [{"user": "guest", "vhost": "/", "configure": ".*", "write": ".*", "read": ".*"}]})");
    // RabbitMQ 4.3 does not start with a key that is not in PEM.
    const std::string pem = "-----BEGIN PRIVATE KEY-----\nSECRETAA\n-----END PRIVATE KEY-----\n";
    write_file(key, pem);
    const Broker broker({.configuration = "load_definitions = " + definitions.string() +
                                          "\nssl_options.keyfile = " + key.string() + "\n"});
    const auto repository = files / "repository";
    const std::string named = "ssl_options.keyfile=" + key.string() + "\n";
    const auto at_repository = [&](std::vector<std::string> arguments) {
        arguments.insert(arguments.end(), {"--repository", repository, "--json"});
        return summary_of(run_cli(arguments, {}, std::chrono::minutes(5)));
    };

    CHECK(absent_files(summary_of(create_backup(broker, repository))) == named);
    CHECK(absent_files(at_repository({"show"})) == named);
    const auto guessed = at_repository({"restore", "--target-dir", files / "guessed"});
    CHECK(absent_files(guessed) == named);
    CHECK_FALSE(guessed.at("recovery").at("measured"));
    CHECK(guessed.at("recovery").at("seconds") > 1);
    const fs::path place = guessed.at("named_files").get<std::string>();
    CHECK(read_file(place / definitions.relative_path()) == read_file(definitions));
    CHECK_FALSE(fs::exists(place / key.relative_path()));

    const auto drill = at_repository({"verify", "--boot"});
    CHECK(absent_files(drill) == named);
    const auto measured = at_repository({"restore", "--target-dir", files / "measured"});
    CHECK(measured.at("recovery").at("measured"));
    CHECK(measured.at("recovery").at("seconds").get<double>() ==
          Approx(drill.at("boot_seconds").get<double>()).epsilon(0.01));

    // The operator says so: for one backup, or for all of the node's.
    CHECK(absent_files(summary_of(create_backup(broker, repository, {"--secrets"}))).empty());
    broker.eval("application:set_env(rabbitmq_hot_backup, secrets, true).");
    CHECK(absent_files(summary_of(create_backup(broker, repository))).empty());
    const auto whole = at_repository({"restore", "--target-dir", files / "whole"});
    const fs::path all = whole.at("named_files").get<std::string>();
    CHECK(read_file(all / key.relative_path()) == pem);
    const auto shown =
        run_cli({"show", "--list", "configuration", "--repository", repository, "--json"});
    CHECK_THAT(shown.output, Catch::Contains("key.pem") && !Catch::Contains("SECRET"));
}

}  // namespace needed_files_cases
