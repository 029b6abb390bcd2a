// A backup disk that is not mounted: no way to a backup makes a new repository in its place.
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

namespace repository_pin_cases {

using namespace harness;
using namespace integration;

TEST_CASE("a repository whose disk is not mounted is missed, whoever asks for the backup") {
    Broker broker;
    const TempDir files;
    const auto repository = files / "mount/repository";
    std::filesystem::create_directory(files / "mount");
    REQUIRE(create_backup(broker, repository).exit_code == 0);
    REQUIRE(wait_until_finished(broker, start_backup(broker, repository)).state == "done");

    std::filesystem::rename(files / "mount", files / "unmounted");
    std::filesystem::create_directory(files / "mount");
    const auto check_refused = [&] {
        const auto said = check_one_error(create_backup(broker, repository), 10);
        CHECK_THAT(said, Catch::Contains(broker.node()) && Catch::Contains("is missing"));
        const auto job = wait_until_finished(broker, start_backup(broker, repository));
        CHECK(job.state == "failed");
        CHECK_THAT(job.error_message, Catch::Contains("is missing"));
        CHECK(std::filesystem::is_empty(files / "mount"));
    };
    check_refused();
    broker.stop();
    broker.start();
    check_refused();

    std::filesystem::remove(files / "mount");
    std::filesystem::rename(files / "unmounted", files / "mount");
    REQUIRE(create_backup(broker, repository).exit_code == 0);
    CHECK(check_listed_is_whole(repository) == 3);

    // It is gone for good.
    std::filesystem::remove_all(repository);
    // RabbitMQ before 3.10.12 finds commands of a plugin in a directory of its own only with
    // ERL_LIBS.
    const auto begun = broker.tool(
        "rabbitmqctl", {"hot_backup", "--new-repository", "--repository", repository.string()},
        {{"ERL_LIBS", built_path("plugins")}});
    INFO(begun.output << begun.error_output);
    REQUIRE(begun.exit_code == 0);
    REQUIRE(create_backup(broker, repository).exit_code == 0);
    CHECK(check_listed_is_whole(repository) == 2);
}

}  // namespace repository_pin_cases
