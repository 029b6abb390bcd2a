// Where a store is: addresses, the environment, the profile, proxies. Nothing here speaks to one.
#include "sidecar/base/error.hpp"
#include "sidecar/storage/s3/credential_services.hpp"
#include "sidecar/storage/s3/profile.hpp"
#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "sidecar/storage/store_address.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/s3/variables.hpp"

#include <catch2/catch.hpp>

namespace place_cases {

using namespace hot_backup;
using Catch::Contains;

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
    CHECK_THAT(refusal_of("s3://"), Contains("invalid bucket name"));
    CHECK_THAT(refusal_of("s3://backups/a/../b"),
               Contains("has an empty, \".\" or \"..\" component"));
    CHECK_THAT(refusal_of("s3://backups//a"), Contains("has an empty, \".\" or \"..\" component"));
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
    CHECK_THAT(refusal_with("HOT_BACKUP_S3_PATH_STYLE", "yes"),
               Contains("PATH_STYLE has the invalid value yes"));
    CHECK_THAT(refusal_with("HTTPS_PROXY", "socks5://me:SECRET@proxy.test"),
               Contains("HTTPS_PROXY") && !Contains("SECRET"));
    CHECK_THAT(refusal_with("HOT_BACKUP_S3_SSE", "yes"), Contains("SSE has the invalid value yes"));
    CHECK_THAT(refusal_with("HOT_BACKUP_S3_KMS_KEY_ID", "a\r\nb: c"), Contains("KMS_KEY_ID"));
    CHECK_THAT(refusal_with("HOT_BACKUP_S3_STORAGE_CLASS", "GLACIER"),
               Contains("read immediately"));
    CHECK_THAT(refusal_with("AWS_PROFILE", "absent"), Contains("profile absent was not found"));
}

TEST_CASE("the object lock period is a duration of whole days") {
    for (const auto& [text, days] :
         {std::pair{"9999d", 9999}, {"2w", 14}, {"6mo", 180}, {"7 days", 7}}) {
        const Variables set{{"HOT_BACKUP_S3_LOCK", text}};
        CHECK(s3_place_from_environment("s3://backups").lock.count() == days);
    }
    for (const char* text : {"30", "0d", "36h", "6m", "10000d", "-1d"}) {
        INFO(text);
        const Variables set{{"HOT_BACKUP_S3_LOCK", text}};
        CHECK_THAT(refusal_of("s3://backups"),
                   Contains("HOT_BACKUP_S3_LOCK has the invalid value"));
    }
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
    CHECK(Profile(StoreConfig())["aws_access_key_id"] == "new");
}

TEST_CASE("NO_PROXY knows networks and ports") {
    const Variables set{{"HTTPS_PROXY", "proxy.test"},
                        {"NO_PROXY",
                         "10.16.0.0/12,fd00::/8,2001:db8::1,one.test:9000,1.2.3.4/x,"
                         "1.2.3.4/33,1.2.3.4/,fe80::/129,192.168.1.9/24"}};
    const auto is_direct = [](const std::string& host) {
        return !proxy_for(*parse_http_url("https://" + host));
    };
    for (const char* host :
         {"10.31.255.1", "[fd12::1]", "[2001:db8:0::1]:9", "one.test:9000", "192.168.1.200"}) {
        INFO(host);
        CHECK(is_direct(host));
    }
    for (const char* host : {"10.32.0.1", "[fe80::1]", "one.test", "1.2.3.4", "127.0.0.1.test"}) {
        INFO(host);
        CHECK(!is_direct(host));
    }
}

TEST_CASE("AWS's endpoints follow the partition, FIPS and IPv6") {
    {
        const Variables set{{"AWS_REGION", "eusc-de-east-1"}};
        CHECK(server_of("s3://b") == "https://b.s3.eusc-de-east-1.amazonaws.eu");
    }
    const Variables set{{"AWS_USE_FIPS_ENDPOINT", "True"}, {"AWS_USE_DUALSTACK_ENDPOINT", "true"}};
    CHECK(server_of("s3://b") == "https://b.s3-fips.dualstack.us-east-1.amazonaws.com");
    CHECK(aws_sts_endpoint("us-east-1", {.fips = true}) ==
          "https://sts-fips.us-east-1.amazonaws.com");
    CHECK(aws_sts_endpoint("cn-north-1", {}) == "https://sts.cn-north-1.amazonaws.com.cn");
}

TEST_CASE("an IP address is never given a bucket's name as a subdomain") {
    const Variables set{{"AWS_ENDPOINT_URL_S3", "http://192.0.2.1:9000"},
                        {"HOT_BACKUP_S3_PATH_STYLE", "false"}};
    CHECK(server_of("s3://b") == "http://192.0.2.1:9000");
}

TEST_CASE("a profile names the endpoint and its authority, unless the environment does") {
    const harness::TempDir files;
    harness::write_file(files / "config",
                        "[default]\nendpoint_url = https://all.test\nca_bundle = /ca.pem\n"
                        "[profile one]\nendpoint_url = https://all.test\nservices = own\n"
                        "s3 =\n  addressing_style = virtual\n"
                        "[services own]\ns3 =\n  endpoint_url = https://s3.test\n");
    const Variables set{{"AWS_CONFIG_FILE", files / "config"}};
    CHECK(server_of("s3://b") == "https://all.test");
    CHECK(s3_place_from_environment("s3://b").ca_file == "/ca.pem");
    ::setenv("AWS_PROFILE", "one", 1);
    CHECK(server_of("s3://b") == "https://b.s3.test");
    ::setenv("AWS_ENDPOINT_URL", "https://variable.test", 1);
    CHECK(server_of("s3://b") == "https://b.variable.test");
}

TEST_CASE("the copy destination has its own settings, and inherits the others") {
    const harness::TempDir files;
    harness::write_file(files / "config", "[profile far]\nendpoint_url = https://profile.test\n");
    const Variables set{{"AWS_CONFIG_FILE", files / "config"},
                        {"AWS_ENDPOINT_URL_S3", "https://near.test"},
                        {"AWS_REGION", "here"},
                        {"HOT_BACKUP_S3_KMS_KEY_ID", "key"},
                        {"HOT_BACKUP_S3_LOCK", "1d"},
                        {"HOT_BACKUP_COPY_S3_SSE", "AES256"},
                        {"HOT_BACKUP_COPY_S3_LOCK", "30d"},
                        {"HOT_BACKUP_COPY_TO", "s3://far/p/"}};
    const S3Place near = s3_place_from_environment("s3://near");
    CHECK(near.lock.count() == 1);
    CHECK(near.sse == "aws:kms");
    const S3Place far = s3_place_from_environment("s3://far/p");
    CHECK(far.lock.count() == 30);
    CHECK(far.sse == "AES256");
    CHECK(far.kms_key_id.empty());
    CHECK(far.region == "here");
    CHECK(far.endpoint == "https://near.test");

    ::setenv("HOT_BACKUP_COPY_AWS_PROFILE", "far", 1);
    CHECK(server_of("s3://far/p") == "https://profile.test");
    ::setenv("HOT_BACKUP_COPY_AWS_ENDPOINT_URL", "https://far.test", 1);
    CHECK(server_of("s3://far/p") == "https://far.test");
    ::setenv("HOT_BACKUP_COPY_AWS_ENDPOINT_URL_S3", "none", 1);
    CHECK(server_of("s3://far/p") == "https://far.s3.here.amazonaws.com");
    CHECK(server_of("s3://near") == "https://near.test");
    ::setenv("HOT_BACKUP_COPY_S3_LOCK", "none", 1);
    CHECK(s3_place_from_environment("s3://far/p").lock.count() == 0);
    ::setenv("HOT_BACKUP_COPY_S3_LOCK", "long", 1);
    CHECK_THAT(refusal_of("s3://far/p"),
               Contains("HOT_BACKUP_COPY_S3_LOCK has the invalid value long"));
}

TEST_CASE("the user's variables override the node's, and the environment is not changed") {
    const Variables set{{"AWS_REGION", "user"}, {"HOT_BACKUP_COPY_AWS_REGION", "copy"}};
    StoreConfig config;
    config.propose_copy_destination("s3://far/p/");
    config.propose_copy_destination("s3://near");
    config.adopt("HOT_BACKUP_COPY_TO", "s3://near");
    config.adopt("AWS_REGION", "node");
    config.adopt("HOT_BACKUP_S3_LOCK", "1d");
    config.adopt("HOT_BACKUP_S3_LOCK", "2d");
    CHECK(s3_place_from_environment("s3://near", config).region == "user");
    CHECK(s3_place_from_environment("s3://far/p", config).region == "copy");
    CHECK(s3_place_from_environment("s3://far/p", config).lock.count() == 2);
    CHECK(std::getenv("HOT_BACKUP_S3_LOCK") == nullptr);
    CHECK(std::getenv("HOT_BACKUP_COPY_TO") == nullptr);
}

TEST_CASE("the copy destination's lock counts at a provider without object lock, too") {
    const Variables set{{"HOT_BACKUP_COPY_TO", "azure://far"}, {"HOT_BACKUP_COPY_S3_LOCK", "30d"}};
    CHECK(unsupported_lock("azure://far", {}).count() > 0);
    CHECK(unsupported_lock("gs://near", {}).count() == 0);
    ::setenv("HOT_BACKUP_S3_LOCK", "30d", 1);
    ::setenv("HOT_BACKUP_COPY_S3_LOCK", "none", 1);
    CHECK(unsupported_lock("azure://far", {}).count() == 0);
    CHECK(unsupported_lock("gs://near", {}).count() > 0);
    ::unsetenv("HOT_BACKUP_S3_LOCK");
}

TEST_CASE("a token for containers does not leave the machine unencrypted") {
    {
        const Variables set{{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.keys.test/a"}};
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
