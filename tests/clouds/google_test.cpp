// gs:// against stand-ins that answer as Google's documents say.
#include "sidecar/base/json.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/google/google_place.hpp"
#include "tests/clouds/support.hpp"
#include "tests/harness/process.hpp"

#include <catch2/catch.hpp>

namespace google_cases {

using namespace hot_backup;
using namespace clouds_test;
using Catch::Contains;
using scripted_store::refusal;
using scripted_store::stored;

namespace {

std::unique_ptr<ObjectStore> open_at(const StandIn& server) {
    ::setenv("HOT_BACKUP_GS_ENDPOINT", server.url().c_str(), 1);
    return open_s3_store(google_place_from_environment("gs://backups/p"));
}

std::string from_base64_url(std::string text) {
    std::ranges::replace(text, '-', '+');
    std::ranges::replace(text, '_', '/');
    text.append((4 - text.size() % 4) % 4, '=');
    return from_base64(text).value();
}

}  // namespace

TEST_CASE("a Google place ignores the settings of AWS, and refuses wrong ones of its own") {
    const Variables aws{{"AWS_ENDPOINT_URL", "https://s3.example.com"}, {"AWS_REGION", "mars"}};
    const S3Place place = google_place_from_environment("gs://my_backups/a/");
    CHECK(place.endpoint == "https://storage.googleapis.com");
    CHECK(place.region == "auto");
    CHECK(place.prefix == "a/");

    const std::vector<std::array<const char*, 3>> wrong{
        {"GS_SECRET_ACCESS_KEY", "hidden", "GS_ACCESS_KEY_ID"},
        {"HOT_BACKUP_GS_ENDPOINT", "https://me:hidden@a.example", "not a valid endpoint"},
        {"HOT_BACKUP_GS_ENDPOINT", "http://a.example", "unencrypted"},
        {"GCE_METADATA_HOST", "http://a.example", "HOST:PORT"},
        {"HOT_BACKUP_S3_AS_OF", "2026-12-18T14:05:00Z", "not supported for gs://"}};
    for (const auto& [name, value, said] : wrong) {
        const Variables set{{name, value}};
        CHECK_THAT(error_of([] { google_place_from_environment("gs://b"); }),
                   Contains(said) && !Contains("hidden"));
        ::unsetenv(name);
    }
}

TEST_CASE("an HMAC key signs for Google, and can be rotated in its file") {
    const harness::TempDir files;
    const StandIn server(in_turn({stored(), stored(), refusal(403, "SignatureDoesNotMatch")}));
    const Variables set{{"HOT_BACKUP_GS_HMAC_FILE", files / "hmac"},
                        {"AWS_ACCESS_KEY_ID", "amazon"},
                        {"AWS_SECRET_ACCESS_KEY", "amazon"}};
    const auto store = open_at(server);
    CHECK_THAT(error_of([&] { store->put("a", "1"); }), Contains("No such file"));
    for (const std::string id : {"GOOG1", "GOOG2"}) {
        harness::write_file(files / "hmac", id + ":hidden\n");
        store->put("a", "1");
        CHECK(server.requests().back().target == "/backups/p/a");
        CHECK_THAT(server.requests().back().headers.at("authorization"),
                   Contains("Credential=" + id + '/') && Contains("/auto/s3/aws4_request"));
    }
    CHECK_THAT(error_of([&] { store->put("a", "1"); }),
               Contains("gs://backups/p/a") && Contains("Storage Object User") &&
                   !Contains("AWS") && !Contains("hidden"));
}

TEST_CASE("a service account signs an assertion, and gets a token for it") {
    const harness::TempDir files;
    REQUIRE(harness::run("openssl", {"genpkey", "-algorithm", "RSA", "-out", files / "key"})
                .exit_code == 0);
    const StandIn oauth(in_turn({issued("one"), issued("two")}));
    const StandIn server(in_turn({stored(), refusal(401, "AuthenticationRequired"), stored()}));
    const Json account{{"type", "service_account"},
                       {"client_email", "backup@example.com"},
                       {"private_key_id", "7"},
                       {"private_key", harness::read_file(files / "key")},
                       {"token_uri", oauth.url() + "/token"}};
    harness::write_file(files / "account", account.dump(2));
    const Variables set{{"GOOGLE_APPLICATION_CREDENTIALS", files / "account"}};
    const auto store = open_at(server);
    store->put("a", "1");
    store->put("b", "2");
    CHECK(server.requests().front().headers.at("authorization") == "Bearer one");
    CHECK(server.requests().back().headers.at("authorization") == "Bearer two");

    const auto form = fields_of(oauth.requests().at(0).body);
    CHECK(form.at("grant_type") == "urn:ietf:params:oauth:grant-type:jwt-bearer");
    const std::string jwt = form.at("assertion");
    const auto first = jwt.find('.');
    const auto last = jwt.rfind('.');
    CHECK(Json::parse(from_base64_url(jwt.substr(0, first))) ==
          Json{{"alg", "RS256"}, {"typ", "JWT"}, {"kid", "7"}});
    const Json claims = Json::parse(from_base64_url(jwt.substr(first + 1, last - first - 1)));
    CHECK(claims.at("iss") == "backup@example.com");
    CHECK(claims.at("aud") == "https://oauth2.googleapis.com/token");
    CHECK(claims.at("exp").get<long>() - claims.at("iat").get<long>() == 3600);
    harness::write_file(files / "signature", from_base64_url(jwt.substr(last + 1)));
    CHECK(harness::run(
              "openssl",
              {"dgst", "-sha256", "-prverify", files / "key", "-signature", files / "signature"},
              {.input = jwt.substr(0, last)})
              .exit_code == 0);

    const std::vector<std::array<const char*, 3>> wrong{
        {"type", "external_account", "external_account is not supported"},
        {"private_key", "hidden", "not an RSA key"},
        {"client_email", "", "lacks client_email"},
        {"token_uri", "hidden", "token_uri"}};
    for (const auto& [name, value, said] : wrong) {
        Json changed = account;
        changed[name] = value;
        harness::write_file(files / "account", changed.dump());
        CHECK_THAT(error_of([&] { open_at(server)->put("a", "1"); }),
                   Contains(said) && !Contains("hidden") && !Contains("PRIVATE"));
    }
}

TEST_CASE("with the metadata server's token only what Google has is asked of it") {
    const StandIn metadata(in_turn({issued("one")}));
    const StandIn server([](const StandInRequest& request) -> StandInAnswer {
        if (request.method == "GET") {
            return {.body =
                        "<ListBucketResult><Prefix>p/</Prefix><IsTruncated>false</IsTruncated>"
                        "<Contents>" +
                        scripted_store::entry("a+b%41", "<StorageClass>ARCHIVE</StorageClass>") +
                        "</Contents></ListBucketResult>"};
        }
        if (request.method == "HEAD") {
            return {.status = 404, .headers = {{"X-GUploader-UploadID", "1"}}};
        }
        return request.method == "PUT" ? stored() : StandInAnswer{.status = 204};
    });
    const Variables set{{"GCE_METADATA_HOST", "127.0.0.1:" + std::to_string(metadata.port())},
                        {"HOT_BACKUP_NO_METADATA_SERVICE", "false"}};
    const auto store = open_at(server);
    const auto objects = store->list("").objects;
    const Variables forbidden_again;
    REQUIRE(objects.size() == 1);
    CHECK(objects[0].key == "a+b%41");
    CHECK_FALSE(objects[0].archived);  // Google's can be read at once
    CHECK_FALSE(store->find("none"));
    store->put("a", "1");
    store->remove({"a", "b"});
    CHECK_THAT(error_of([&] { store->put_retained("a", "1", now()); }),
               Contains("object lock is not supported for gs://"));

    std::string methods;
    for (const StandInRequest& request : server.requests()) {
        methods += request.method + ' ';
        CHECK_THAT(request.target, !Contains("encoding-type"));
        CHECK(request.headers.at("authorization") == "Bearer one");
        for (const auto& header : request.headers) {
            CHECK_FALSE(header.first.starts_with("x-amz-"));
        }
    }
    CHECK(methods == "GET HEAD PUT DELETE DELETE ");
    REQUIRE(metadata.requests().size() == 1);
    CHECK(metadata.requests()[0].target ==
          "/computeMetadata/v1/instance/service-accounts/default/token");
    CHECK(metadata.requests()[0].headers.at("metadata-flavor") == "Google");
}

}  // namespace google_cases
