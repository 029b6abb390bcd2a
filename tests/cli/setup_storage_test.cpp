// How setup reads credentials, and what it prints for a recovery.
#include "sidecar/setup/setup_storage.hpp"

#include "sidecar/base/unicode.hpp"
#include "sidecar/setup/setup_plan.hpp"
#include "sidecar/setup/setup_recovery.hpp"
#include "sidecar/storage/s3/profile.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/s3/variables.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace setup_storage_cases {

using namespace hot_backup;
using Catch::Contains;

const std::string aws_file = "[default]\naws_access_key_id = id\naws_secret_access_key = hush\n";

struct GivenFile {
    harness::TempDir directory;
    std::string path = directory / "credentials";

    StorageSettings read(const std::string& text, const std::string& copy_to = "s3://b") const {
        std::ofstream(path) << text;
        return storage_settings({.credentials_file = path}, "/local", copy_to);
    }
};

TEST_CASE_METHOD(GivenFile, "a restore reads each AWS credentials file that setup accepts") {
    const Variables variables{{"AWS_SHARED_CREDENTIALS_FILE", path}};
    const std::vector<std::string> texts{
        aws_file,
        std::string(utf8_byte_order_mark) + aws_file,
        to_utf16_file(aws_file),
        "[admin]\naws_secret_access_key = other\n" + aws_file + "credential_process = x\n",
        "# note\r\n[default]\r\nAWS_ACCESS_KEY_ID=id \r\nAWS_SECRET_ACCESS_KEY=hush",
        "[backup]\naws_access_key_id = id\naws_secret_access_key = hush\n",
        std::string(utf8_byte_order_mark) + "Access key ID,Secret access key\r\nid,hush\r\n",
        "User name,Password,Access key ID,Secret access key\nbackup,\"a,\\\",id,hush\n",
        R"({"url":"http://localhost:9001/api","accessKey":"id","secretKey":"hush","api":"s3v4"})",
        "{\n  \"AccessKey\": {\"AccessKeyId\": \"id\", \"SecretAccessKey\": \"hush\"}\n}\n"};
    for (const auto& text : texts) {
        CHECK(read(text).settings.files ==
              SettingValues{{"copy_to.s3.credentials_file", aws_file}});
        CHECK(Profile(StoreConfig())["aws_secret_access_key"] == "hush");
    }
}

TEST_CASE_METHOD(GivenFile, "the nodes get the role and the endpoint of a profile") {
    const std::string lines =
        "endpoint_url = http://localhost\nrole_arn = arn\ns3 =\n  addressing_style = virtual\n";
    const SettingValues expected{{"copy_to.s3.credentials_file", aws_file + lines}};
    CHECK(read(aws_file + "output = json\n" + lines).settings.files == expected);
    CHECK(read("[base]\naws_access_key_id = id\naws_secret_access_key = hush\n"
               "[default]\nsource_profile = base\n" +
               lines)
              .settings.files == expected);
}

TEST_CASE_METHOD(GivenFile, "setup rejects unusable credentials without quoting them") {
    const SettingValues reasons{
        {"\n", "is empty"},
        {aws_file + std::string(70'000, '#'), "64 KiB"},
        {"AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=hush\n", "[default]"},
        {aws_file + "aws_secret_access_key = \"hush\"", "quoted"},
        {aws_file + "aws_secret_access_key = hush # note", "spaces"},
        {aws_file + "aws_session_token = hush", "expire"},
        {"Access key ID,Secret access key\nid,hush\nother,hush\n", "one key"},
        {"[a]\naws_access_key_id = id\naws_secret_access_key = hush\n[b]\n", "[default]"},
        {aws_file + "role_arn = arn\nmfa_serial = token", "`mfa_serial = token`"},
        {"[default]\nrole_arn = arn\nsource_profile = base", "`source_profile = base`"}};
    for (const auto& [text, reason] : reasons) {
        CHECK_THROWS_WITH(read(text), Contains(reason) && !Contains("hush"));
    }
    CHECK_THROWS_WITH(read(aws_file, "/mnt/copies"), Contains("for object storage"));
    CHECK_THROWS_WITH(read_option_file("--ca-file", path + ".absent"), Contains("--ca-file"));
    CHECK_NOTHROW(check_notification_url("https://localhost/hush?status={status}"));
    for (const auto* url : {"/etc/hush", "localhost/hush", "https://localhost/hush\n# note"}) {
        CHECK_THROWS_WITH(check_notification_url(url), "invalid notification URL");
    }
}

TEST_CASE_METHOD(GivenFile, "setup tells the kinds of Azure and Google credentials apart") {
    CHECK(read("aHVzaA==\n", "azure://c").settings.files.contains("copy_to.azure.key_file"));
    const auto sas = read("sv=1&sig=hush", "azure://c");
    CHECK(sas.settings.files.contains("copy_to.azure.sas_file"));
    CHECK(sas.superseded == "copy_to.azure.key_file");
    CHECK(read("id:hush", "gs://b").settings.files.contains("copy_to.gs.hmac_file"));
    CHECK(read("{}", "gs://b").settings.files.contains("copy_to.gs.credentials_file"));
}

TEST_CASE("setup takes exported credentials only on request") {
    const Variables variables{
        {"AWS_ACCESS_KEY_ID", "id"},
        {"AWS_SECRET_ACCESS_KEY", "hush"},
        {"AWS_ENDPOINT_URL", "http://localhost"},
        {"AWS_REGION", "exported"},
        {"AZURE_STORAGE_CONNECTION_STRING", "AccountName=a;AccountKey=aHVzaA=="}};
    CHECK(storage_settings({.region = "given"}, "s3://b", "").settings.files.empty());
    const auto s3 =
        storage_settings({.region = "given", .credentials_from_environment = true}, "s3://b", "");
    CHECK(s3.settings.values ==
          SettingValues{{"s3.endpoint", "http://localhost"}, {"s3.region", "given"}});
    CHECK(s3.settings.files == SettingValues{{"s3.credentials_file", aws_file}});

    const StorageWishes wishes{.credentials_from_environment = true};
    const auto azure = storage_settings(wishes, "s3://b", "azure://c").settings;
    CHECK(azure.values.at("copy_to.azure.account") == "a");
    CHECK(azure.files == SettingValues{{"copy_to.azure.key_file", "aHVzaA=="}});
    CHECK_THROWS_WITH(storage_settings(wishes, "gs://b", ""), Contains("GS_ACCESS_KEY_ID"));
}

TEST_CASE("the recovery command has the settings that the copy has or inherits") {
    const std::string recover = "rabbitmq-hot-backup recover";
    std::vector<MemberSettings> members(1);
    members[0].chosen = {{"copy_to", "s3://b/p"},
                         {"encryption.key_file", "/etc/my key"},
                         {"s3.endpoint", "http://localhost"},
                         {"s3.region", "r"},
                         {"s3.profile", "near"},
                         {"azure.account", "a"},
                         {"copy_to.s3.credentials_file", "/etc/far"}};
    const auto bucket =
        recovery_instructions(members, {{"HOT_BACKUP_COPY_AWS_ENDPOINT_URL_S3", "none"}}, "4f2a");
    CHECK(bucket.command == "AWS_REGION=r AWS_SHARED_CREDENTIALS_FILE=far " + recover +
                                " s3://b/p --key-file 'my key' --source 4f2a");
    REQUIRE(bucket.keep.size() == 2);
    CHECK(bucket.keep[0].file == "/etc/my key");
    CHECK(bucket.keep[1].file == "/etc/far");

    members[0].chosen = {{"copy_to", "s3://b/p"},
                         {"encryption.key_file", "/n-backup_secrets/encryption.key_file"},
                         {"s3.credentials_file", "/n-backup_secrets/s3.credentials_file"}};
    const auto repeated = recovery_instructions(members, {}, "");
    CHECK(repeated.command == "AWS_SHARED_CREDENTIALS_FILE=credentials " + recover +
                                  " s3://b/p --key-file hot-backup.key");
    CHECK(repeated.keep.size() == 2);

    members.resize(3);
    members[0].chosen = {{"copy_to", "/mnt/a"}};
    members[1].chosen = members[0].chosen;
    members[2].repository = "/mnt/c";
    CHECK(recovery_instructions(members, {}, "").command == recover + " /mnt/a --with /mnt/c");
}

TEST_CASE("setup prints no configuration line that RabbitMQ would misread") {
    SetupPlan plan;
    plan.kept = {{"schedule", "@hourly"}};
    plan.changes = {{"message_log.queues", "^a#b"}};
    CHECK(plan.configuration_lines() ==
          std::vector<std::string>{"# needs advanced.config: hot_backup.message_log.queues = ^a#b",
                                   "hot_backup.schedule = @hourly"});
}

}  // namespace setup_storage_cases
