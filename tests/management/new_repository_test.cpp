// A backup disk that is not mounted, over HTTP: the backup is refused, and says how to begin a new
// repository on purpose.
#include "tests/management/support.hpp"

#include <catch2/catch.hpp>

#include <filesystem>

namespace new_repository_cases {

using namespace management_tests;

TEST_CASE("a repository that is gone is begun anew only when the request says so") {
    auto& broker = managed_broker();
    const auto client = administrator(broker);
    make_backup(client);
    const auto repository = broker.repository();
    const auto unmounted = repository.string() + ".unmounted";
    std::filesystem::rename(repository, unmounted);
    std::filesystem::create_directory(repository);  // the mount point

    for (const Json& body : {Json(), Json{{"new_repository", false}}}) {
        const auto refused = run_job(client, "/backups", body);
        INFO(refused.dump(2));
        CHECK(refused["state"] == "failed");
        CHECK_THAT(refused["error"]["message"].get<std::string>(),
                   Catch::Contains(repository.string()) && Catch::Contains("is missing"));
        CHECK_THAT(refused["error"]["hint"].get<std::string>(),
                   Catch::Contains("mounted") && Catch::Contains("--new-repository"));
        CHECK(std::filesystem::is_empty(repository));
    }
    CHECK(call(client, "POST", "/backups", 400, {{"new_repository", "yes"}})["error"] ==
          "bad_request");

    const auto begun = run_job(client, "/backups", {{"new_repository", true}});
    INFO(begun.dump(2));
    REQUIRE(begun["state"] == "done");
    wait_until_idle(client);
    const auto list = call(client, "GET", "/backups", 200);
    REQUIRE(list.size() == 1);
    CHECK(list[0]["backup"] == begun["backup"]);
    // From now on it is the node's, and the old one has what it had.
    make_backup(client);
    CHECK(std::filesystem::exists(unmounted + "/repository.json"));
}

}  // namespace new_repository_cases
