// Where the key comes from, and that it is renewed in time. The services are stand-ins on loopback.
#include "sidecar/storage/s3/credentials.hpp"

#include "sidecar/base/timestamp.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/s3/variables.hpp"

#include <catch2/catch.hpp>

#include <pwd.h>

namespace credentials_cases {

using namespace hot_backup;
using Catch::Contains;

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

StandInAnswer assumed(const std::string& action, const std::string& id) {
    return {.body = "<Response><" + action + "Result><Credentials><AccessKeyId>" + id +
                    "</AccessKeyId><SecretAccessKey>s</SecretAccessKey></Credentials></" + action +
                    "Result></Response>"};
}

// A profile whose command prints a key with this ID, which the shell expands.
void write_process_profile(const std::filesystem::path& file, const std::string& id) {
    harness::write_file(file, R"([default]
credential_process = echo '{"Version": 1, "SecretAccessKey": "s", "SessionToken": "t",' )"
                              R"('"Expiration": "2099-01-01T00:00:00+02:00", "AccessKeyId": "')" +
                                  id + R"('"}')");
    std::filesystem::permissions(file, std::filesystem::perms(0644));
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
    {
        const Variables set{{"AWS_SHARED_CREDENTIALS_FILE", "/absent"}};
        CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("/absent is missing"));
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
    harness::write_file(files / "token",
                        "\xEF\xBB\xBF"
                        "a.b/c\r\n");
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
    CHECK_THAT(request.body, Contains("WebIdentityToken=a.b%2Fc") && !Contains("%0D") &&
                                 Contains("RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fbackup"));
    status = 403;
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(),
                      Contains("returned no credentials (403)") && !Contains("a.b"));
    harness::write_file(files / "token", "");
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("/token: it is empty"));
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
    Credentials credentials(brief(), "r", StoreConfig(), std::chrono::seconds(0));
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

TEST_CASE("the address of EC2's metadata service follows the endpoint mode") {
    const auto address = [](const Variables&) {
        return instance_service(StoreConfig()).url.origin();
    };
    const char* mode = "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE";
    CHECK(address({}) == "http://169.254.169.254");
    CHECK(address({{mode, "IPv4"}}) == "http://169.254.169.254");
    CHECK(address({{mode, "ipv6"}}) == "http://[fd00:ec2::254]");
    CHECK(address({{mode, "IPv6"}, {"AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://[::1]:1/"}}) ==
          "http://[::1]:1");
    CHECK_THROWS_WITH(address({{mode, "6"}}), Contains(mode));
    const harness::TempDir files;
    harness::write_file(files / "config", "[default]\nec2_metadata_service_endpoint_mode = IPv6\n");
    CHECK(address({{"AWS_CONFIG_FILE", files / "config"}}) == "http://[fd00:ec2::254]");
}

TEST_CASE("a key near its end is not fetched for each request") {
    const StandIn service([](const StandInRequest&) {
        return StandInAnswer{.body = key_in_json(1, std::chrono::minutes(4))};
    });
    const Variables set{{"AWS_CONTAINER_CREDENTIALS_FULL_URI", service.url()}};
    Credentials credentials(brief(), "r", StoreConfig(), std::chrono::hours(1));
    credentials.key();
    credentials.key();
    CHECK(service.requests().size() == 1);
}

TEST_CASE("the metadata service gets a second try, unless it is disabled") {
    int asked = 0;
    const StandIn service([&](const StandInRequest& request) {
        return StandInAnswer{.status = ++asked == 1 ? 503 : 200,
                             .body = request.target.ends_with("/role")
                                         ? key_in_json(1, std::chrono::hours(1))
                                         : "role"};
    });
    const Variables set{{"AWS_EC2_METADATA_SERVICE_ENDPOINT", service.url()},
                        {"AWS_EC2_METADATA_DISABLED", "True"}};
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("no credentials were found"));
    ::unsetenv("AWS_EC2_METADATA_DISABLED");
    CHECK(Credentials(brief(), "r").key().id == "id1");
    ::setenv("AWS_EC2_METADATA_DISABLED", "true", 1);
}

TEST_CASE("a web identity comes before a profile's key, and its provider may be down for a while") {
    const harness::TempDir files;
    harness::write_file(files / "token", "token");
    harness::write_file(files / "credentials",
                        "[default]\naws_access_key_id = file\naws_secret_access_key = s\n");
    int asked = 0;
    const StandIn service([&](const StandInRequest&) {
        return ++asked > 1 ? assumed("AssumeRoleWithWebIdentity", "pod")
                           : StandInAnswer{.status = 400,
                                           .body =
                                               "<ErrorResponse><Error><Code>IDPCommunicationError"
                                               "</Code></Error></ErrorResponse>"};
    });
    const Variables set{{"AWS_WEB_IDENTITY_TOKEN_FILE", files / "token"},
                        {"AWS_ROLE_ARN", "role"},
                        {"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"},
                        {"AWS_ENDPOINT_URL_STS", service.url()}};
    try {
        Credentials(brief(), "r").key();
        FAIL("a refusal gave a key");
    } catch (const HttpFailure& failure) {
        CHECK(failure.may_pass());
        CHECK_THAT(failure.what(), Contains("400 IDPCommunicationError"));
    }
    CHECK(Credentials(brief(), "r").key().id == "pod");
}

TEST_CASE("a profile assumes its role with the key of its source") {
    const harness::TempDir files;
    harness::write_file(files / "config", R"(
[profile base]
aws_access_key_id = base
aws_secret_access_key = s
[profile first]
role_arn = one
source_profile = base
[profile second]
role_arn = two
source_profile = first
external_id = outer
[profile both]
role_arn = three
aws_access_key_id = own
aws_secret_access_key = s
[profile hen]
role_arn = a
source_profile = egg
[profile egg]
role_arn = b
source_profile = hen
[profile sso]
sso_session = company
)");
    const StandIn service([](const StandInRequest&) { return assumed("AssumeRole", "assumed"); });
    const auto id_of = [&](const char* profile) {
        const Variables set{{"AWS_CONFIG_FILE", files / "config"},
                            {"AWS_PROFILE", profile},
                            {"AWS_ENDPOINT_URL_STS", service.url()}};
        return Credentials(brief(), "r").key().id;
    };
    CHECK(id_of("second") == "assumed");
    CHECK(id_of("both") == "assumed");
    const auto requests = service.requests();
    REQUIRE(requests.size() == 3);
    CHECK_THAT(requests[0].headers.at("authorization"), Contains("=base/") && Contains("/r/sts/"));
    CHECK_THAT(requests[1].headers.at("authorization"), Contains("=assumed/"));
    CHECK_THAT(requests[1].body, Contains("RoleArn=two") && Contains("ExternalId=outer"));
    CHECK_THAT(requests[2].headers.at("authorization"), Contains("=own/"));
    CHECK_THROWS_WITH(id_of("hen"), Contains("circular source_profile"));
    CHECK_THROWS_WITH(id_of("sso"), Contains("single sign-on"));
}

TEST_CASE("setting names in the AWS files are case-insensitive, and profile names are not") {
    const harness::TempDir files;
    harness::write_file(files / "credentials",
                        "[default]\r\nAWS_ACCESS_KEY_ID=Key\r\nAws_Secret_Access_Key = Secret\r\n"
                        "[Default]\r\nAWS_ACCESS_KEY_ID=other\r\n");
    const Variables set{{"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"}};
    CHECK(Credentials(brief(), "r").key() == AccessKey{"Key", "Secret", ""});
}

TEST_CASE("the default profile's role_arn is assumed even if the profile has a static key") {
    const harness::TempDir files;
    harness::write_file(files / "credentials",
                        "[default]\naws_access_key_id = static\naws_secret_access_key = s\n");
    const std::string source = GENERATE(as<std::string>{}, "", "source_profile = default\n");
    harness::write_file(files / "config", "[default]\nrole_arn = backup\n" + source);
    const StandIn service([](const StandInRequest&) { return assumed("AssumeRole", "assumed"); });
    const Variables set{{"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"},
                        {"AWS_CONFIG_FILE", files / "config"},
                        {"AWS_ENDPOINT_URL_STS", service.url()}};
    CHECK(Credentials(brief(), "r").key().id == "assumed");
    const StandInRequest request = service.requests().at(0);
    CHECK_THAT(request.headers.at("authorization"), Contains("=static/"));
    CHECK_THAT(request.body, Contains("RoleArn=backup"));
}

TEST_CASE("the copy destination inherits all credentials or none") {
    const harness::TempDir files;
    harness::write_file(files / "credentials",
                        "[far]\naws_access_key_id = profile\naws_secret_access_key = s\n");
    const Variables set{{"AWS_ACCESS_KEY_ID", "near"},
                        {"AWS_SECRET_ACCESS_KEY", "s"},
                        {"AWS_SESSION_TOKEN", "t"},
                        {"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"}};
    const auto key = [] {
        return Credentials(brief(), "r", StoreConfig().for_role(StoreRole::copy)).key();
    };
    CHECK(key() == AccessKey{"near", "s", "t"});
    ::setenv("HOT_BACKUP_COPY_AWS_PROFILE", "far", 1);
    CHECK(key() == AccessKey{"profile", "s", ""});
    ::setenv("HOT_BACKUP_COPY_AWS_ACCESS_KEY_ID", "far", 1);
    CHECK_THROWS_WITH(key(), Contains("HOT_BACKUP_COPY_AWS_SECRET_ACCESS_KEY is not set"));
    ::setenv("HOT_BACKUP_COPY_AWS_SECRET_ACCESS_KEY", "other", 1);
    CHECK(key() == AccessKey{"far", "other", ""});
    CHECK(Credentials(brief(), "r").key().id == "near");
}

TEST_CASE("a profile's command prints the key, or says why not") {
    const harness::TempDir files;
    const Variables set{{"AWS_CONFIG_FILE", files / "config"}};
    write_process_profile(files / "config", "printed");
    CHECK(Credentials(brief(), "r").key() == AccessKey{"printed", "s", "t"});
    std::filesystem::permissions(files / "config", std::filesystem::perms(0666));
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("world-writable"));

    write_process_profile(files / "config", "hidden'\"}'; echo sealed >&2; exit 3; echo ");
    CHECK_THROWS_WITH(Credentials(brief(), "r").key(),
                      Contains("exited with 3: sealed") && !Contains("hidden"));
    write_process_profile(files / "config", "$(sleep 600)");
    HttpOptions impatient;
    impatient.while_waiting = [] { throw Error(ErrorCode::interrupted, "interrupted"); };
    CHECK_THROWS_WITH(Credentials(impatient, "r").key(), "interrupted");
}

TEST_CASE("root runs no command as root that another user could have chosen") {
    if (::geteuid() != 0) {
        harness::skip("it needs root");
    }
    const uid_t nobody = ::getpwnam("nobody")->pw_uid;
    const harness::TempDir files;
    const std::string config = files / "config";
    write_process_profile(config, "$(id -u)$OF_ROOT");
    const Variables set{{"AWS_CONFIG_FILE", config}, {"OF_ROOT", "+"}};
    StoreConfig store;
    const auto id = [&] { return Credentials(brief(), "r", store).key().id; };
    CHECK(id() == "0+");

    const std::string link = files / "link";
    std::filesystem::create_symlink(config, link);
    REQUIRE(::lchown(link.c_str(), nobody, 0) == 0);
    ::setenv("AWS_CONFIG_FILE", link.c_str(), 1);
    CHECK_THROWS_WITH(id(), Contains("another user controls the path"));

    ::unsetenv("AWS_CONFIG_FILE");
    store.adopt("AWS_CONFIG_FILE", config);
    CHECK_THROWS_WITH(id(), Contains("the node selected that file"));

    REQUIRE(::chown(config.c_str(), nobody, 0) == 0);
    CHECK(id() == std::to_string(nobody));
}

TEST_CASE("a profile's command receives the variables adopted from the node") {
    const harness::TempDir files;
    const Variables set{{"AWS_CONFIG_FILE", files / "config"}};
    write_process_profile(files / "config", "$AWS_REGION");
    StoreConfig config;
    config.adopt("AWS_REGION", "adopted");
    CHECK(Credentials(brief(), "r", config).key().id == "adopted");
}

TEST_CASE("an answer without a key is refused") {
    std::string body;
    const StandIn service([&](const StandInRequest&) { return StandInAnswer{.body = body}; });
    const Variables set{{"AWS_CONTAINER_CREDENTIALS_FULL_URI", service.url()}};
    for (const char* text :
         {"", "[]", "{}", R"({"AccessKeyId": 1})",
          R"({"AccessKeyId": "a", "SecretAccessKey": "b", "Expiration": "x"})"}) {
        body = text;
        CHECK_THROWS_WITH(Credentials(brief(), "r").key(), Contains("contains no credentials"));
    }
}

}  // namespace credentials_cases
