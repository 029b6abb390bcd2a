// azure:// on Azurite, in what is specific to Azure: its kinds of credentials, tiers and blocks.
#include "sidecar/base/crypto.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/azure/azure_client.hpp"
#include "tests/clouds/support.hpp"
#include "tests/harness/azure_server.hpp"

#include <catch2/catch.hpp>

namespace azurite_cases {

using namespace hot_backup;
using namespace clouds_test;
using Catch::Contains;
using harness::AzureServer;

namespace {

const AzureServer& server() {
    AzureServer::skip_unless_installed();
    static const AzureServer shared(AzureServer::Protocol::https);
    return shared;
}

std::unique_ptr<ObjectStore> open_with(const char* variable, const std::string& value,
                                       const std::string& address) {
    server().select();
    ::unsetenv("AZURE_STORAGE_KEY");
    ::setenv(variable, value.c_str(), 1);
    return open_azure_store(azure_place_from_environment(address));
}

std::string content_of(ObjectStore& store, const std::string& key, std::uint64_t offset = 0) {
    std::string content(100, '\0');
    content.resize(store.read(key, offset, content));
    return content;
}

// Each kind of request once.
void use(ObjectStore& store) {
    const std::string key = "dir/a b+&%ü";
    store.put(key, "one");
    store.put("empty", "");
    const auto upload = store.begin_upload("large");
    upload->put_part(1, "second");
    upload->put_part(0, "first ");
    upload->complete();
    CHECK(content_of(store, key, 1) == "ne");
    CHECK(content_of(store, key, 3).empty());
    CHECK(content_of(store, key, 4).empty());
    CHECK(content_of(store, "empty").empty());
    CHECK(content_of(store, "large") == "first second");
    CHECK(store.list("", "/").prefixes == std::vector<std::string>{"dir/"});
    CHECK(store.list("dir/a b+").objects.at(0).tag == store.find(key).value().tag);
    CHECK(store.now() >= store.find(key).value().written);
    store.remove({key, "none", "large", "empty"});
    CHECK_FALSE(store.find(key));
    CHECK(store.list("").objects.empty());
}

// A service SAS for the container, of version 2020-12-06.
std::string sas_for(const std::string& permissions, const std::string& expiry) {
    const std::string text = permissions + "\n\n" + expiry + "\n/blob/" + AzureServer::account +
                             '/' + AzureServer::container + "\n\n\n\n2020-12-06\nc\n\n\n\n\n\n\n";
    return "sv=2020-12-06&sr=c&sp=" + permissions + "&se=" + percent_encode(expiry) + "&sig=" +
           percent_encode(to_base64(hmac_sha256(from_base64(AzureServer::key).value(), text)));
}

// Azurite checks the claims of a token, not its signature.
std::string entra_token() {
    const auto part = [](const Json& json) {
        std::string text = to_base64(json.dump());
        std::ranges::replace(text, '+', '-');
        std::ranges::replace(text, '/', '_');
        std::erase(text, '=');
        return text;
    };
    const std::time_t time = std::time(nullptr);
    return part({{"alg", "RS256"}, {"typ", "JWT"}}) + '.' +
           part({{"aud", "https://storage.azure.com"},
                 {"iss", "https://sts.windows.net/tenant/"},
                 {"iat", time - 60},
                 {"nbf", time - 60},
                 {"exp", time + 3600}}) +
           ".c2ln";
}

}  // namespace

TEST_CASE("a shared key works from a file, where it can be rotated") {
    const harness::TempDir files;
    harness::write_file(files / "key", "aGlkZGVu");
    const auto store = open_with("HOT_BACKUP_AZURE_KEY_FILE", files / "key", "azure://backups/key");
    CHECK_THAT(error_of([&] { store->put("a", "1"); }), Contains("rejected the request") &&
                                                            Contains("account name and key") &&
                                                            !Contains("aGlkZGVu"));
    harness::write_file(files / "key", "\xEF\xBB\xBF" + std::string(AzureServer::key) + "\r\n");
    use(*store);
}

TEST_CASE("a shared access signature needs read, write, delete and list") {
    const auto open = [](const std::string& sas) {
        return open_with("AZURE_STORAGE_SAS_TOKEN", sas, "azure://backups/sas");
    };
    use(*open(sas_for("rwdl", "2999-01-01T00:00:00Z")));
    for (const std::string& sas :
         {sas_for("rl", "2999-01-01T00:00:00Z"), sas_for("rwdl", "2001-01-01T00:00:00Z")}) {
        CHECK_THAT(error_of([&] { open(sas)->put("a", "1"); }),
                   Contains("has not expired and allows") && !Contains("sig="));
    }
}

TEST_CASE("a bearer token works, and one that is refused is replaced") {
    const StandIn entra(in_turn({issued("stale"), issued(entra_token())}));
    const Variables set{{"HOT_BACKUP_AZURE_ENDPOINT", server().endpoint()},
                        {"HOT_BACKUP_AZURE_CA_FILE", server().ca_file()},
                        {"AZURE_AUTHORITY_HOST", entra.url()},
                        {"AZURE_TENANT_ID", "tenant"},
                        {"AZURE_CLIENT_ID", "client"},
                        {"AZURE_CLIENT_SECRET", "secret"}};
    use(*open_azure_store(azure_place_from_environment("azure://backups/token")));
    CHECK(entra.requests().size() == 2);
}

TEST_CASE("a missing container and an unknown authority are named") {
    const auto store = open_azure_store(server().place("azure://mistyped"));
    CHECK_THAT(error_of([&] { store->find("a"); }), Contains("Create the container"));
    CHECK_THAT(error_of([&] { store->list(""); }), Contains("Create the container"));
    AzurePlace place = server().place("azure://backups");
    place.ca_file.clear();
    CHECK_THAT(error_of([&] { open_azure_store(place)->find("a"); }),
               Contains("HOT_BACKUP_AZURE_CA_FILE"));
}

TEST_CASE("a blob in the archive tier is known as such, and cannot be read") {
    const AzurePlace place = server().place("azure://backups/tiers");
    const auto store = open_azure_store(place);
    store->put("a", "1");
    CHECK_FALSE(store->find("a").value().archived);
    AzureClient(place).call({.method = "PUT",
                             .key = "a",
                             .query = {{"comp", "tier"}},
                             .headers = {{"x-ms-access-tier", "Archive"}}});
    CHECK(store->find("a").value().archived);
    CHECK(store->list("").objects.at(0).archived);
    CHECK_THAT(error_of([&] { content_of(*store, "a"); }),
               Contains("cold storage") && Contains("Rehydrate"));
}

TEST_CASE("two uploads to one blob never mix their blocks") {
    const auto store = open_azure_store(server().place("azure://backups/race"));
    const auto winner = store->begin_upload("a");
    const auto loser = store->begin_upload("a");
    winner->put_part(0, "w0");
    loser->put_part(0, "l0");
    loser->put_part(1, "l1");
    winner->put_part(1, "w1");
    CHECK_FALSE(store->find("a"));
    CHECK(store->list("").objects.empty());
    winner->complete();
    winner->complete();  // as when its answer was lost
    CHECK_THAT(error_of([&] { loser->complete(); }), Contains("cannot write"));
    CHECK(content_of(*store, "a") == "w0w1");
}

}  // namespace azurite_cases
