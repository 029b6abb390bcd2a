// Where the key comes from, and that it is renewed in time. The services are stand-ins on loopback.
#include "sidecar/storage/s3/credentials.hpp"

#include "sidecar/base/timestamp.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/s3/variables.hpp"

#include <catch2/catch.hpp>

namespace credentials_cases {

using namespace hot_backup;
using Catch::Matchers::Contains;

namespace {

std::string time_in(std::chrono::minutes distance) {
    return iso_time(std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()) +
                    distance);
}

// A new key for each request, that ends so much later.
std::string key_in_json(int number, std::chrono::minutes lifetime) {
    return R"({"Code": "Success", "AccessKeyId": "id)" + std::to_string(number) +
           R"(", "SecretAccessKey": "secret", "Token": "token", "Expiration": ")" +
           time_in(lifetime) + R"("})";
}

HttpOptions brief() {
    HttpOptions options;
    options.silence = std::chrono::milliseconds(500);
    return options;
}

}  // namespace

TEST_CASE("the first place that has a key counts") {
    const harness::TempDir files;
    harness::write_file(files / "credentials",
                        "[default]\naws_access_key_id = file\naws_secret_access_key = s\n"
                        "[roles]\nrole_arn = arn:role\n");
    {
        const Variables set{{"AWS_ACCESS_KEY_ID", "environment"},
                            {"AWS_SECRET_ACCESS_KEY", "s"},
                            {"AWS_SESSION_TOKEN", "t"},
                            {"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"}};
        CHECK(Credentials(brief(), "r").key() == AccessKey{"environment", "s", "t"});
    }
    {
        const Variables set{{"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"}};
        CHECK(Credentials(brief(), "r").key().id == "file");
    }
    {
        const Variables set{{"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"},
                            {"AWS_PROFILE", "roles"}};
        CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("role_arn"));
    }
    {
        const Variables set{{"AWS_ACCESS_KEY_ID", "half"}};
        CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("AWS_SECRET_ACCESS_KEY"));
    }
    const Variables clean;
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("no credentials were found"));
}

TEST_CASE("a key that was written anew is found when the old one has ended") {
    const harness::TempDir files;
    const auto write_key = [&files](const std::string& id) {
        harness::write_file(files / "credentials",
                            "[default]\naws_access_key_id = " + id + "\naws_secret_access_key = s");
    };
    write_key("old");
    const Variables set{{"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"}};
    Credentials credentials(brief(), "r");
    const AccessKey old = credentials.key();
    CHECK(!credentials.replace(old));
    write_key("new");
    CHECK(credentials.replace(old));
    CHECK(credentials.key().id == "new");
}

TEST_CASE("a pod gets its key for its web identity") {
    const harness::TempDir files;
    harness::write_file(files / "token", "a.b/c\n");
    int status = 200;
    const StandIn service([&](const StandInRequest&) {
        return StandInAnswer{
            .status = status,
            .body =
                "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult>"
                "<Credentials><AccessKeyId>id</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
                "<SessionToken>t</SessionToken><Expiration>" +
                time_in(std::chrono::minutes(60)) +
                "</Expiration></Credentials></AssumeRoleWithWebIdentityResult>"
                "</AssumeRoleWithWebIdentityResponse>"};
    });
    const Variables set{{"AWS_WEB_IDENTITY_TOKEN_FILE", files / "token"},
                        {"AWS_ROLE_ARN", "arn:aws:iam::1:role/backup"},
                        {"AWS_ENDPOINT_URL_STS", service.url()}};
    CHECK(Credentials(brief(), "r").key() == AccessKey{"id", "s", "t"});
    const StandInRequest request = service.requests().at(0);
    CHECK(request.method == "POST");
    CHECK_THAT(request.body, Contains("WebIdentityToken=a.b%2Fc") &&
                                 Contains("RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fbackup"));
    status = 403;
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(),
                      Contains("gives no credentials (403)") && !Contains("a.b"));
    harness::write_file(files / "token", "");
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("no token"));
}

TEST_CASE("a container gets its key for its token, and a new one before it ends") {
    int number = 0;
    bool is_broken = false;
    auto lifetime = std::chrono::minutes(4);
    const StandIn service([&](const StandInRequest&) {
        return StandInAnswer{.status = is_broken ? 500 : 200,
                             .body = key_in_json(++number, lifetime)};
    });
    const Variables set{{"AWS_CONTAINER_CREDENTIALS_FULL_URI", service.url() + "/keys?for=me"},
                        {"AWS_CONTAINER_AUTHORIZATION_TOKEN", "let me in"}};
    Credentials credentials(brief(), "r");
    CHECK(credentials.key().id == "id1");
    CHECK(service.requests().at(0).target == "/keys?for=me");
    CHECK(service.requests().at(0).headers.at("authorization") == "let me in");
    // The old one is still good when the service is not.
    is_broken = true;
    CHECK(credentials.key().id == "id1");
    is_broken = false;
    lifetime = std::chrono::minutes(60);
    CHECK(credentials.key().id == "id3");
    CHECK(credentials.key().id == "id3");
    // What has ended is not used, and the service may be back soon.
    is_broken = true;
    try {
        credentials.replace(credentials.key());
        FAIL("a service that is broken gave a key");
    } catch (const HttpFailure& failure) {
        CHECK(failure.may_pass());
    }
}

TEST_CASE("a machine in the cloud gets the key of its role, with a session") {
    const StandIn service([](const StandInRequest& request) {
        if (request.method == "PUT" && request.target == "/latest/api/token") {
            return StandInAnswer{.body = "session"};
        }
        const auto token = request.headers.find("x-aws-ec2-metadata-token");
        if (token == request.headers.end() || token->second != "session") {
            return StandInAnswer{.status = 401};
        }
        const bool is_list = request.target == "/latest/meta-data/iam/security-credentials/";
        return StandInAnswer{.body = is_list ? "backup\n" : key_in_json(7, std::chrono::hours(1))};
    });
    {
        const Variables set{{"AWS_EC2_METADATA_SERVICE_ENDPOINT", service.url()},
                            {"AWS_EC2_METADATA_DISABLED", "false"}};
        CHECK(Credentials(brief(), "r").key().id == "id7");
        CHECK(service.requests().back().target ==
              "/latest/meta-data/iam/security-credentials/backup");
    }
    const auto asked = service.requests().size();
    const Variables set{{"AWS_EC2_METADATA_SERVICE_ENDPOINT", service.url()}};
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("no credentials were found"));
    CHECK(service.requests().size() == asked);
}

TEST_CASE("an answer without a key is refused") {
    std::string body;
    const StandIn service([&](const StandInRequest&) { return StandInAnswer{.body = body}; });
    const Variables set{{"AWS_CONTAINER_CREDENTIALS_FULL_URI", service.url()}};
    for (const char* text :
         {"", "[]", "{}", R"({"AccessKeyId": 1})",
          R"({"AccessKeyId": "a", "SecretAccessKey": "b", "Expiration": "x"})"}) {
        body = text;
        CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("has no credentials in it"));
    }
}

}  // namespace credentials_cases
