// Azure's managed identities outside a VM, against stand-ins.
#include "sidecar/storage/azure/managed_identity.hpp"
#include "tests/clouds/support.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace managed_identity_cases {

using namespace hot_backup;
using namespace clouds_test;
using Catch::Contains;

TEST_CASE("App Service issues a token for its secret") {
    using Row = std::array<const char*, 5>;
    const auto [endpoint, secret, header, version, client] = GENERATE(
        Row{"IDENTITY_ENDPOINT", "IDENTITY_HEADER", "x-identity-header", "2019-08-01", "client_id"},
        Row{"MSI_ENDPOINT", "MSI_SECRET", "secret", "2017-09-01", "clientid"});
    const StandIn service(
        in_turn({{.body = R"({"access_token": "one", "expires_on": "4000000000"})"},
                 {.status = 401, .body = R"({"error": "hidden is wrong"})"}}));
    const MetadataAt enabled(service);
    ::setenv(endpoint, (service.url() + "/msi/token").c_str(), 1);
    ::setenv(secret, "hidden", 1);
    CHECK(managed_identity("me")({}).value == "one");
    const auto asked = service.requests().at(0);
    CHECK(asked.target.starts_with("/msi/token?"));
    CHECK(asked.headers.at(header) == "hidden");
    CHECK(fields_of(asked.target) ==
          std::map<std::string, std::string>{
              {"api-version", version}, {client, "me"}, {"resource", azure_storage_resource}});
    CHECK_THAT(error_of([] { managed_identity("")({}); }), Contains("401") && !Contains("hidden"));
}

TEST_CASE("Cloud Shell issues a token for a form") {
    const StandIn service(in_turn({issued("one")}));
    const MetadataAt enabled(service);
    ::setenv("MSI_ENDPOINT", service.url().c_str(), 1);
    CHECK(managed_identity("")({}).value == "one");
    CHECK(fields_of(service.requests().at(0).body).at("resource") == azure_storage_resource);
    CHECK_THROWS_WITH(managed_identity("me"), Contains("user-assigned"));
}

TEST_CASE("the Arc agent gets the key that it asks for, and no other file") {
    const harness::TempDir files;
    std::filesystem::create_directory(files / "tokens");
    for (const char* name : {"tokens/a.key", "tokens/a.txt", "a.key"}) {
        harness::write_file(files / name, "hidden");
    }
    const auto [name, outcome] =
        GENERATE(table<std::string, std::string>({{"tokens/a.key", "none"},
                                                  {"tokens/b.key", "himds"},
                                                  {"tokens/a.txt", "names no key file"},
                                                  {"tokens/../a.key", "names no key file"}}));
    const StandIn agent(
        in_turn({{.status = 401,
                  .headers = {{"WWW-Authenticate", "Basic realm=" + (files / name).string()}}},
                 issued("one")}));
    const MetadataAt enabled(agent);
    ::setenv("IDENTITY_ENDPOINT", agent.url().c_str(), 1);
    ::setenv("IMDS_ENDPOINT", agent.url().c_str(), 1);
    CHECK_THAT(error_of([&] { managed_identity("", files / "tokens")({}); }), Contains(outcome));
    auto headers = agent.requests().back().headers;
    CHECK(headers["authorization"] == (outcome == "none" ? "Basic hidden" : ""));
}

}  // namespace managed_identity_cases
