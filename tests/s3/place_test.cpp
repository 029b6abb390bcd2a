// Where a store is: addresses, the environment, the profile, proxies. Nothing here speaks to one.
#include "sidecar/base/error.hpp"
#include "sidecar/storage/s3/credential_services.hpp"
#include "sidecar/storage/s3/profile.hpp"
#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/s3/variables.hpp"

#include <catch2/catch.hpp>

namespace place_cases {

using namespace hot_backup;
using Catch::Matchers::Contains;

namespace {

std::string server_of(const std::string& url) {
    const S3Place place = s3_place_from_environment(url);
    return bucket_server(place, place.region).origin();
}

std::string refusal_of(const std::string& url) {
    try {
        s3_place_from_environment(url);
    } catch (const Error& error) {
        CHECK(error.code() == ErrorCode::usage);
        CHECK(!error.hint().empty());
        return error.what();
    }
    return "none";
}

}  // namespace

TEST_CASE("an address has a bucket and a prefix") {
    const Variables clean;
    CHECK(s3_place_from_environment("s3://backups").prefix.empty());
    CHECK(s3_place_from_environment("s3://backups/").prefix.empty());
    const S3Place place = s3_place_from_environment("s3://backups/mq/node 1/");
    CHECK(place.bucket == "backups");
    CHECK(place.prefix == "mq/node 1/");
    CHECK_THAT(refusal_of("http://backups"), Contains("s3://"));
    CHECK_THAT(refusal_of("s3://"), Contains("name of a bucket"));
    CHECK_THAT(refusal_of("s3://backups/a/../b"), Contains("empty or dots"));
    CHECK_THAT(refusal_of("s3://backups//a"), Contains("empty or dots"));
    CHECK_THAT(refusal_of("s3://KEY:SECRET@backups/a"), !Contains("SECRET"));
}

TEST_CASE("the environment says where the store is") {
    {
        const Variables clean;
        CHECK(server_of("s3://backups") == "https://backups.s3.us-east-1.amazonaws.com");
        CHECK(server_of("s3://a.b") == "https://s3.us-east-1.amazonaws.com");
    }
    {
        const Variables set{{"AWS_DEFAULT_REGION", "cn-north-1"}};
        CHECK(server_of("s3://backups") == "https://backups.s3.cn-north-1.amazonaws.com.cn");
    }
    {
        const Variables set{{"AWS_ENDPOINT_URL", "http://[::1]:9000/"},
                            {"AWS_REGION", "eu-central-1"},
                            {"AWS_DEFAULT_REGION", "other"},
                            {"AWS_CA_BUNDLE", "/ca.pem"}};
        const S3Place place = s3_place_from_environment("s3://backups");
        CHECK(place.path_style);
        CHECK(place.region == "eu-central-1");
        CHECK(place.ca_file == "/ca.pem");
        CHECK(server_of("s3://backups") == "http://[::1]:9000");
    }
    {
        const Variables set{{"AWS_ENDPOINT_URL_S3", "https://store.test:443"},
                            {"HOT_BACKUP_S3_PATH_STYLE", "false"}};
        CHECK(server_of("s3://backups") == "https://backups.store.test");
    }
}

TEST_CASE("each setting that is wrong is named") {
    const auto refusal_with = [](const char* name, const std::string& value) {
        const Variables set{{name, value}};
        return refusal_of("s3://backups");
    };
    for (const char* endpoint : {"store.test:9000", "https://", "https://store.test:0",
                                 "https://store.test/path", "https://me:pass@store.test"}) {
        CHECK_THAT(refusal_with("AWS_ENDPOINT_URL_S3", endpoint), Contains("AWS_ENDPOINT_URL_S3"));
    }
    CHECK_THAT(refusal_with("AWS_REGION", "x/../y"), Contains("region"));
    CHECK_THAT(refusal_with("HOT_BACKUP_S3_PATH_STYLE", "yes"), Contains("PATH_STYLE is yes"));
    CHECK_THAT(refusal_with("HTTPS_PROXY", "socks5://me:SECRET@proxy.test"),
               Contains("HTTPS_PROXY") && !Contains("SECRET"));
    CHECK_THAT(refusal_with("AWS_PROFILE", "absent"), Contains("no profile absent"));
}

TEST_CASE("a proxy is used for the hosts that need one") {
    const Variables set{{"HTTPS_PROXY", "http://me:p%40ss@proxy.test:3128"},
                        {"http_proxy", "other.test"},
                        {"NO_PROXY", "near.test, .inside.test,*.more.test"}};
    const auto proxy_of = [](const char* url) {
        const auto proxy = proxy_for(*parse_http_url(url));
        return proxy ? proxy->origin() : "none";
    };
    CHECK(proxy_of("https://store.test") == "http://proxy.test:3128");
    CHECK(proxy_for(*parse_http_url("https://store.test"))->user_info == "me:p@ss");
    CHECK(proxy_of("http://store.test") == "http://other.test");
    CHECK(proxy_of("https://notnear.test") == "http://proxy.test:3128");
    for (const char* near : {"https://near.test", "https://a.near.test", "https://b.inside.test",
                             "https://c.more.test", "https://localhost:9000", "http://127.0.0.1",
                             "http://[::1]:9000"}) {
        INFO(near);
        CHECK(proxy_of(near) == "none");
    }
}

TEST_CASE("the profile of AWS is read") {
    const harness::TempDir files;
    harness::write_file(files / "config",
                        "[default]\nregion = eu-west-1\n[profile night]\n# a comment\nregion=eu-x\n"
                        "s3 =\n  region = inner\naws_access_key_id = old\n");
    harness::write_file(files / "credentials",
                        "[ night ]\r\naws_access_key_id = new\r\n[other]\nregion = none\n");
    {
        const Variables set{{"AWS_CONFIG_FILE", files / "config"},
                            {"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"}};
        CHECK(s3_place_from_environment("s3://backups").region == "eu-west-1");
    }
    const Variables set{{"AWS_CONFIG_FILE", files / "config"},
                        {"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"},
                        {"AWS_PROFILE", "night"}};
    CHECK(s3_place_from_environment("s3://backups").region == "eu-x");
    CHECK(aws_profile().at("aws_access_key_id") == "new");
}

TEST_CASE("a token for containers does not leave the machine unencrypted") {
    {
        const Variables set{{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://keys.test/a"}};
        CHECK_THROWS_WITH(container_service(), Contains("unencrypted"));
    }
    {
        const Variables set{{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "https://keys.test/a"}};
        CHECK(container_service()->target == "/a");
    }
    const Variables set{{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1:1234/a?b"}};
    CHECK(container_service()->target == "/a?b");
}

TEST_CASE("names are encoded and decoded") {
    const std::string name = "a b/ü+%~\x01";
    CHECK(percent_encode(name) == "a%20b%2F%C3%BC%2B%25~%01");
    CHECK(percent_encode("a/b", true) == "a/b");
    CHECK(percent_decode(percent_encode(name)) == name);
    CHECK(percent_decode("%zz%4") == "%zz%4");
    CHECK(percent_decode("%41") == "A");
}

}  // namespace place_cases
