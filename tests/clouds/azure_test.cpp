// azure:// against stand-ins: its settings, its identities, and answers of the real service that
// Azurite does not give.
#include "sidecar/base/unicode.hpp"
#include "sidecar/storage/azure/azure_store.hpp"
#include "sidecar/storage/http/token_service.hpp"
#include "tests/clouds/support.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace azure_cases {

using namespace hot_backup;
using namespace clouds_test;
using Catch::Contains;

namespace {

std::unique_ptr<ObjectStore> open_at(const StandIn& server) {
    ::setenv("HOT_BACKUP_AZURE_ENDPOINT", server.url().c_str(), 1);
    return open_azure_store(azure_place_from_environment("azure://backups/p"));
}

std::unique_ptr<ObjectStore> open_with_sas(const StandIn& server) {
    const Variables set{{"AZURE_STORAGE_SAS_TOKEN", "sv=1&sig=hidden"}};
    return open_at(server);
}

StandInAnswer coded(int status, const std::string& code) {
    return {.status = status, .headers = {{"x-ms-error-code", code}}};
}

StandInAnswer created() {
    return {.status = 201, .headers = {{"ETag", "\"0x1\""}}};
}

std::string blob(const std::string& name, const std::string& more = {}) {
    return "<Blob><Name>" + name +
           "</Name><Properties><Last-Modified>Thu, 24 Dec 2026 18:00:00 GMT</Last-Modified>"
           "<Etag>0x1</Etag><Content-Length>3</Content-Length>" +
           more + "</Properties><OrMetadata /></Blob>";
}

// With the byte order mark of the real service.
StandInAnswer listed(const std::string& blobs, const std::string& markers = "<NextMarker />") {
    return {.body =
                "\xEF\xBB\xBF<?xml version=\"1.0\" encoding=\"utf-8\"?><EnumerationResults "
                "ContainerName=\"backups\"><Prefix>p/</Prefix><Blobs>" +
                blobs + "</Blobs>" + markers + "</EnumerationResults>"};
}

std::string refusal_of(const std::string& address) {
    return error_of([&] { azure_place_from_environment(address); });
}

}  // namespace

TEST_CASE("a key file is read as Windows saves it, or the error names the cause") {
    const harness::TempDir files;
    const Variables set{{"AZURE_STORAGE_ACCOUNT", "firm"},
                        {"HOT_BACKUP_AZURE_KEY_FILE", files / "key"}};
    const auto key_in = [&](const std::string& content) {
        harness::write_file(files / "key", content);
        return azure_place_from_environment("azure://backups").credentials.shared_key();
    };
    const std::string line = "a2V5cw==\r\n";
    CHECK(key_in(line) == "keys");
    CHECK(key_in(std::string(utf8_byte_order_mark) + line) == "keys");
    CHECK(key_in(to_utf16_file(line)) == "keys");
    CHECK_THROWS_WITH(key_in(to_utf16_file(line).substr(2)), Contains("not UTF-8"));
    CHECK_THROWS_WITH(key_in(std::string(70'000, 'A')), Contains("larger than 65.5 kB"));
}

TEST_CASE("a huge answer of a token service is not parsed") {
    const std::string answer = R"({"access_token":"t"})";
    CHECK(parse_token_answer(answer));
    CHECK_FALSE(parse_token_answer(answer + std::string(256 << 10, ' ')));
}

TEST_CASE("an Azure place comes from its address and the environment") {
    {
        const Variables set{{"AZURE_STORAGE_ACCOUNT", "firm"}};
        const auto place = azure_place_from_environment("azure://backups/a b/c/");
        CHECK(place.endpoint.origin() == "https://firm.blob.core.windows.net");
        CHECK(place.container == "backups");
        CHECK(place.prefix == "a b/c/");
    }
    {
        const Variables set{{"AZURE_STORAGE_CONNECTION_STRING",
                             "DefaultEndpointsProtocol=https;AccountName=firm;AccountKey=a2V5cw==;"
                             "EndpointSuffix=core.chinacloudapi.cn;"}};
        const auto place = azure_place_from_environment("azure://backups");
        CHECK(place.endpoint.host == "firm.blob.core.chinacloudapi.cn");
        CHECK(place.credentials.shared_key() == "keys");
    }
    for (const char* sas : {"sv=1&sig=a+b", "?sv=1&sig=a%2Bb\n", "https://a/c?sv=1&sig=a%2Bb"}) {
        const Variables set{{"AZURE_STORAGE_ACCOUNT", "firm"}, {"AZURE_STORAGE_SAS_TOKEN", sas}};
        CHECK(azure_place_from_environment("azure://c").credentials.sas() == "sv=1&sig=a%2Bb");
    }
}

TEST_CASE("a copy destination in Azure may have its own account and credentials") {
    const Variables set{{"AZURE_STORAGE_CONNECTION_STRING", "AccountName=firm;AccountKey=a2V5cw=="},
                        {"HOT_BACKUP_COPY_TO", "azure://copies"},
                        {"HOT_BACKUP_COPY_AZURE_STORAGE_ACCOUNT", "offsite"},
                        {"HOT_BACKUP_COPY_AZURE_STORAGE_SAS_TOKEN", "sig=a"}};
    CHECK(azure_place_from_environment("azure://backups").account == "firm");
    const auto copies = azure_place_from_environment("azure://copies");
    CHECK(copies.account == "offsite");
    CHECK(copies.credentials.sas() == "sig=a");
}

TEST_CASE("wrong Azure settings are refused, and no secret is repeated") {
    const Variables none;
    CHECK_THAT(refusal_of("azure://backups"), Contains("AZURE_STORAGE_ACCOUNT"));
    for (const char* address :
         {"azure://", "azure://c/p?sig=hidden", "azure://c/a\\b", "azure://c/end./x",
          "azure://firm.blob.core.windows.net/c", "azure://me:hidden@c", "azure://c/../x"}) {
        const Variables set{{"AZURE_STORAGE_ACCOUNT", "firm"}};
        INFO(address);
        CHECK_THAT(refusal_of(address), Contains(" | ") && !Contains("hidden"));
    }
    const std::vector<std::array<const char*, 3>> wrong{
        {"AZURE_STORAGE_ACCOUNT", "hidden==", "lower-case"},
        {"AZURE_STORAGE_KEY", "hidden!", "account key"},
        {"AZURE_STORAGE_SAS_TOKEN", "hidden", "shared access signature"},
        {"AZURE_STORAGE_CONNECTION_STRING", "hidden", "malformed"},
        {"HOT_BACKUP_AZURE_ENDPOINT", "https://a.example/?sig=hidden", "blob service"},
        {"HOT_BACKUP_AZURE_ENDPOINT", "http://a.example", "unencrypted"},
        {"AZURE_FEDERATED_TOKEN_FILE", "/token", "AZURE_TENANT_ID"},
        {"HOT_BACKUP_S3_AS_OF", "2026-12-18T14:05:00Z", "not supported for azure://"},
        {"HOT_BACKUP_AZURE_AS_OF", "2026-12-18T14:05:00Z", "not supported for azure://"}};
    for (const auto& [name, value, said] : wrong) {
        const Variables set{{"AZURE_STORAGE_ACCOUNT", "firm"}, {name, value}};
        CHECK_THAT(refusal_of("azure://c"), Contains(said) && !Contains("hidden"));
        ::unsetenv(name);
    }
}

TEST_CASE("a workload identity exchanges the token in its file, again when Azure refuses it") {
    const harness::TempDir files;
    harness::write_file(files / "token", "first.assertion\n");
    const StandIn entra(in_turn({{.status = 503}, issued("one"), issued("two")}));
    const StandIn server(
        in_turn({created(), created(), coded(401, "InvalidAuthenticationInfo"), created()}));
    const Variables set{{"AZURE_AUTHORITY_HOST", entra.url() + '/'},
                        {"AZURE_FEDERATED_TOKEN_FILE", files / "token"},
                        {"AZURE_TENANT_ID", "tenant"},
                        {"AZURE_CLIENT_ID", "client"}};
    const auto store = open_at(server);
    store->put("a", "1");
    store->put("b", "2");
    REQUIRE(entra.requests().size() == 2);
    CHECK(entra.requests().back().target == "/tenant/oauth2/v2.0/token");
    CHECK(fields_of(entra.requests().back().body) ==
          std::map<std::string, std::string>{
              {"grant_type", "client_credentials"},
              {"client_id", "client"},
              {"scope", "https://storage.azure.com/.default"},
              {"client_assertion", "first.assertion"},
              {"client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"}});
    CHECK(server.requests().back().headers.at("authorization") == "Bearer one");

    harness::write_file(files / "token", "second.assertion");
    store->put("c", "3");
    CHECK(fields_of(entra.requests().back().body).at("client_assertion") == "second.assertion");
    CHECK(server.requests().back().headers.at("authorization") == "Bearer two");
}

TEST_CASE("a refusal of the token service is explained without the secret") {
    const StandIn server(in_turn({created()}));
    const auto said_to = [&](const StandInAnswer& answer) {
        const StandIn entra(in_turn({answer}));
        const Variables set{{"AZURE_AUTHORITY_HOST", entra.url()},
                            {"AZURE_CLIENT_SECRET", "hidden~and~rather~long"},
                            {"AZURE_TENANT_ID", "tenant"},
                            {"AZURE_CLIENT_ID", "client"}};
        const std::string said = error_of([&] { open_at(server)->put("a", "1"); });
        CHECK(fields_of(entra.requests().at(0).body).at("client_secret").starts_with("hidden"));
        CHECK_THAT(said, !Contains("hidden"));
        return said;
    };
    CHECK_THAT(said_to({.status = 401,
                        .body = R"({"error": "invalid_client", "error_description": "AADSTS7"})"}),
               Contains("401, invalid_client, AADSTS7"));
    CHECK_THAT(said_to({.status = 400, .body = R"({"error_description": "hidden~and~rat..."})"}),
               Contains("returned no token (400)"));
    CHECK_THAT(said_to({.body = "<html>hidden</html>"}), Contains("contains no token"));
    CHECK_THAT(said_to(issued("hidden\\r\\nHeader: x")), Contains("contains no token"));
    CHECK(server.requests().empty());
}

TEST_CASE("a managed identity's token is renewed when it expires") {
    const StandIn metadata(in_turn({{.status = 410}, issued("one", "\"0\""), issued("two")}));
    const StandIn server(in_turn({created()}));
    const Variables set{{"AZURE_POD_IDENTITY_AUTHORITY_HOST", metadata.url()},
                        {"AZURE_CLIENT_ID", "client"}};
    const auto store = open_at(server);
    CHECK_THAT(error_of([&] { store->put("a", "1"); }),
               Contains("no credentials were found") && Contains("hot_backup.azure.key_file"));
    CHECK(metadata.requests().empty());

    const Variables allowed{{"HOT_BACKUP_NO_METADATA_SERVICE", "false"}};
    for (const char* token : {"Bearer one", "Bearer two", "Bearer two"}) {
        store->put("a", "1");
        CHECK(server.requests().back().headers.at("authorization") == token);
    }
    const Variables forbidden_again;
    REQUIRE(metadata.requests().size() == 3);
    const StandInRequest asked = metadata.requests().back();
    CHECK(asked.target.starts_with("/metadata/identity/oauth2/token?"));
    CHECK(asked.headers.at("metadata") == "true");
    CHECK(fields_of(asked.target).at("resource") == "https://storage.azure.com/");
    CHECK(fields_of(asked.target).at("client_id") == "client");
}

TEST_CASE("an Azure listing has a byte order mark, empty pages, tiers and directories") {
    const StandIn server(
        in_turn({listed("", "<NextMarker>2!a</NextMarker>"),
                 listed(blob("p/b", "<AccessTier>Archive</AccessTier>") +
                            blob("p/a", "<AccessTier>Cold</AccessTier>") +
                            blob("p/packs", "<ResourceType>directory</ResourceType>"),
                        "<Marker>2!a</Marker><NextMarker />")}));
    const auto objects = open_with_sas(server)->list("").objects;
    REQUIRE(objects.size() == 2);
    CHECK(objects[0].key == "a");
    CHECK_FALSE(objects[0].archived);
    CHECK(objects[1].archived);
    CHECK(fields_of(server.requests().back().target).at("marker") == "2!a");
}

TEST_CASE("an Azure listing that proves nothing is an error") {
    const std::vector<std::vector<StandInAnswer>> scripts{
        {listed("", "")},
        {listed("", "<Marker>later</Marker><NextMarker />")},
        {listed("", "<Delimiter>/</Delimiter><NextMarker />")},
        {listed(blob("other/a"))},
        {listed("<Blob><Name>p/a</Name></Blob>")},
        {listed("", "<NextMarker>a</NextMarker>"),
         listed("", "<Marker>a</Marker><NextMarker>a</NextMarker>")},
        {coded(404, "BlobNotFound")}};
    for (const auto& script : scripts) {
        const StandIn server(in_turn(script));
        INFO(script.back().body);
        CHECK_THAT(error_of([&] { open_with_sas(server)->list(""); }),
                   Contains("invalid response"));
    }
}

TEST_CASE("an error of Azure never shows the signature that it quotes") {
    const StandIn server([](const StandInRequest& request) {
        return scripted_store::refusal(403, "AuthenticationFailed",
                                       "<Message><![CDATA[" + request.target + "]]></Message>");
    });
    CHECK_THAT(
        error_of([&] { open_with_sas(server)->put("a", "1"); }),
        Contains("403 AuthenticationFailed") && Contains("has not expired") && !Contains("hidden"));
}

}  // namespace azure_cases
