// S3 as companies set it up: policies, encryption, roles and a second provider on MinIO, and SFTP
// behind rclone. The policy and the rclone command are read from the manual.
#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/s3_listing.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/programs.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/s3/variables.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <regex>

namespace company_cases {

using namespace harness;
using namespace std::chrono_literals;
using Catch::Contains;
using hot_backup::open_s3_store;
using hot_backup::s3_place_from_environment;
using nlohmann::json;

namespace {

constexpr const char* user_secret = S3Server::user_secret;

// Selects the server that all cases share, with its administrator's key.
const S3Server& use_minio() {
    S3Server::skip_unless_installed(S3Product::minio);
    static const S3Server server(S3Product::minio);
    const Variables clean;
    server.select();
    return server;
}

// What the manual has from `begin` to the end of that code block.
std::string from_manual(const std::string& begin) {
    const std::string manual = read_file(source_path("docs/s3.md"));
    const auto at = manual.find(begin);
    REQUIRE(at != std::string::npos);
    return manual.substr(at, manual.find("\n```", at) - at);
}

json policy_of_manual(const std::string& bucket, const std::string& prefix) {
    const std::string text = from_manual("{\n  \"Version\"");
    return json::parse(std::regex_replace(std::regex_replace(text, std::regex("BUCKET"), bucket),
                                          std::regex("PREFIX"), prefix));
}

CliResult run_with(const Environment& environment, std::vector<std::string> arguments,
                   int exit_code = 0) {
    if (std::ranges::find(arguments, "--json") == arguments.end()) {
        arguments.emplace_back("--json");
    }
    const auto result = run_cli(arguments, {environment, {}, {}}, 5min);
    INFO(arguments.front() << ": " << result.output << result.error_output);
    REQUIRE(result.exit_code == exit_code);
    return result;
}

Environment with_node(Environment environment, const Broker& broker) {
    environment.merge(broker.client_environment());
    return environment;
}

std::string header_of(const std::string& repository, const std::string& key, const char* name) {
    return hot_backup::S3Client(s3_place_from_environment(repository))
        .call({.purpose = "look at", .method = "HEAD", .key = key})
        .header(name);
}

std::vector<std::string> keys_in(const std::string& repository, const std::string& prefix) {
    std::vector<std::string> keys;
    for (const auto& object :
         open_s3_store(s3_place_from_environment(repository))->list(prefix).objects) {
        if (!object.key.ends_with('/')) {
            keys.push_back(object.key);
        }
    }
    return keys;
}

}  // namespace

TEST_CASE("the manual's policy is enough, also after a program was killed") {
    const S3Server& server = use_minio();
    const Broker& broker = integration::loaded_broker();
    const std::string place = "s3://backups/team/mq";
    const Environment user = with_node(
        server.add_user("limited", policy_of_manual("backups", "team/mq").dump()), broker);
    const auto create = create_arguments(broker, place);
    run_with(user, create);

    auto slow = create;
    slow.insert(slow.end(), {"--full", "--rate-limit", "1KB"});
    Process killed(cli_path(), slow, {user, {}, {}});
    wait_for("its claim", 60s, [&] { return !keys_in(place, "lock.claims/").empty(); });
    killed.signal(SIGKILL);
    killed.wait();
    integration::wait_until_idle(broker);
    REQUIRE(!keys_in(place, "lock.claims/").empty());
    hot_backup::S3Client bucket(s3_place_from_environment("s3://backups/team"));
    for (const char* key : {"mq/packs/left.pack", "other/upload"}) {
        bucket.call({.purpose = "begin", .method = "POST", .key = key, .query = {{"uploads", ""}}});
    }

    run_with(user, create);
    const auto uploads = hot_backup::list_uploads(bucket, "");
    REQUIRE(uploads.size() == 1);
    CHECK(uploads[0].key == "other/upload");
    CHECK(run_with(user, {"prune", "--keep-last", "1", "-r", place})
              .line("summary")
              .at("removed")
              .size() == 1);
    run_with(user, {"verify", "--all", "-r", place});
    const TempDir files;
    run_with(user, {"restore", "latest", "-r", place, "--target-dir", files / "node"});

    CHECK_THAT(run_with(user, {"list", "-r", "s3://backups/team/other"}, 1).output,
               Contains("s3:ListBucket") && Contains("comes from AWS_ACCESS_KEY_ID"));
    CHECK_THAT(run_with(server.environment(), {"list", "-r", "s3://mistyped/mq"}, 10).output,
               Contains("NoSuchBucket"));
}

TEST_CASE("a lock leaves no delete marker if the policy allows that, and works in any case") {
    const S3Server& server = use_minio();
    const bool may_delete_versions = GENERATE(false, true);
    const std::string bucket = may_delete_versions ? "tidy" : "marked";
    server.administer({"mb", "--with-versioning", "store/" + bucket});
    json policy = policy_of_manual(bucket, "mq");
    // MinIO allows it unless it is denied.
    policy["Statement"].push_back(
        {{"Effect", may_delete_versions ? "Allow" : "Deny"},
         {"Action", json::array({"s3:DeleteObjectVersion"})},
         {"Resource", json::array({"arn:aws:s3:::" + bucket + "/mq/*.claims/*"})}});
    const Broker& broker = shared_broker();
    const Environment user = with_node(server.add_user(bucket, policy.dump()), broker);
    const std::string place = "s3://" + bucket + "/mq";
    run_with(user, create_arguments(broker, place));
    run_with(user, {"prune", "--keep-last", "1", "-r", place});
    CHECK(keys_in(place, "lock.claims/").empty());
    const auto versions = server.administer({"ls", "--versions", "-r", "store/" + bucket});
    CAPTURE(versions);
    CHECK(versions.contains("lock.claims/") != may_delete_versions);
}

TEST_CASE("a policy that demands server-side encryption is met") {
    const S3Server& server = use_minio();
    const std::string place = "s3://backups/sse";
    json policy = policy_of_manual("backups", "sse");
    policy["Statement"].push_back(json::parse(R"({
        "Effect": "Deny", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::backups/*",
        "Condition": {"Null": {"s3:x-amz-server-side-encryption": "true"}}})"));
    const Broker& broker = shared_broker();
    Environment user = with_node(server.add_user("encrypting", policy.dump()), broker);
    const auto create = create_arguments(broker, place);
    CHECK_THAT(run_with(user, create, 1).output, Contains("hot_backup.s3.sse"));
    user["HOT_BACKUP_S3_KMS_KEY_ID"] = "absent";
    CHECK_THAT(run_with(user, create, 1).output, Contains("hot_backup.s3.kms_key_id"));

    user["HOT_BACKUP_S3_KMS_KEY_ID"] = S3Server::kms_key;
    user["HOT_BACKUP_S3_STORAGE_CLASS"] = "REDUCED_REDUNDANCY";
    run_with(user, create);
    run_with(user, {"verify", "-r", place});
    const std::string pack = keys_in(place, "packs/").at(0);
    CHECK_THAT(header_of(place, pack, "x-amz-server-side-encryption-aws-kms-key-id"),
               Contains(S3Server::kms_key));
    // The cheaper classes bill 128 KiB for a smaller object.
    CHECK(header_of(place, pack, "x-amz-storage-class").empty());
    {
        AmqpClient client(broker.amqp_port());
        client.declare_queue("large");
        client.publish("", "large", std::string(200'000, 'x'));
        auto uncompressed = create;
        uncompressed.insert(uncompressed.end(), {"--compression", "none"});
        const std::string id = run_with(user, uncompressed).line("summary").at("backup");
        client.delete_queue("large");
        CHECK(header_of(place, "packs/" + id + ".0001.pack", "x-amz-storage-class") ==
              "REDUCED_REDUNDANCY");
    }
    CHECK(header_of(place, "repository.json", "x-amz-storage-class").empty());

    const Variables as_user{{"AWS_ENDPOINT_URL_S3", server.endpoint()},
                            {"AWS_CA_BUNDLE", server.ca_file()},
                            {"AWS_ACCESS_KEY_ID", "encrypting"},
                            {"AWS_SECRET_ACCESS_KEY", user_secret},
                            {"HOT_BACKUP_S3_SSE", "AES256"}};
    const auto store = open_s3_store(s3_place_from_environment(place));
    const auto upload = store->begin_upload("in-parts");
    upload->put_part(0, std::string(store->part_size(), 'x'));
    upload->put_part(1, "rest");
    upload->complete();
    CHECK(header_of(place, "in-parts", "x-amz-server-side-encryption") == "AES256");
}

TEST_CASE("a default retention keeps backups, and stays revocable in governance mode") {
    const S3Server& server = use_minio();
    server.administer({"mb", "--with-lock", "store/governed"});
    server.administer({"retention", "set", "--default", "governance", "1d", "store/governed"});
    const std::string place = "s3://governed/mq";
    json policy = policy_of_manual("governed", "mq");
    policy["Statement"][0]["Action"].push_back("s3:GetObjectRetention");
    policy["Statement"][0]["Action"].push_back("s3:PutObjectRetention");
    const Broker& broker = shared_broker();
    const TempDir files;
    Environment user = with_node(server.add_user("governed", policy.dump()), broker);
    run_with(user, {"key", "create", "-r", place, "--key-file", files / "key"});
    user["RABBITMQ_HOT_BACKUP_KEY_FILE"] = files / "key";
    run_with(user, create_arguments(broker, place));
    run_with(user, create_arguments(broker, place));
    run_with(user, {"key", "rotate", "-r", place});
    CHECK(header_of(place, "keys/ring", "x-amz-object-lock-mode") == "GOVERNANCE");
    CHECK(
        run_with(user, {"prune", "--keep-last", "1", "-r", place}).line("decision").at("reasons") ==
        json::array({"locked"}));
    run_with(user, {"verify", "--all", "-r", place});
}

TEST_CASE("a lock that the key cannot read back fails the backup") {
    const S3Server& server = use_minio();
    server.administer({"mb", "--with-lock", "store/unseen"});
    json policy = policy_of_manual("unseen", "mq");
    policy["Statement"][0]["Action"].push_back("s3:PutObjectRetention");
    const Broker& broker = shared_broker();
    Environment user = with_node(server.add_user("blind", policy.dump()), broker);
    user["HOT_BACKUP_S3_LOCK"] = "1d";
    CHECK_THAT(run_with(user, create_arguments(broker, "s3://unseen/mq"), 1).output,
               Contains("GetObjectRetention"));
}

TEST_CASE("copies go to another provider, with their own endpoint, role and lock") {
    const S3Server& far = use_minio();
    const S3Server near(S3Product::minio);
    const std::string copies = "s3://offsite/mq";
    far.administer({"mb", "--with-lock", "store/offsite"});
    json policy = policy_of_manual("offsite", "mq");
    policy["Statement"][0]["Action"].push_back("s3:GetObjectRetention");
    policy["Statement"][0]["Action"].push_back("s3:PutObjectRetention");
    far.add_user("offsite", policy.dump());
    const TempDir files;
    write_file(
        files / "key",
        json{{"Version", 1}, {"AccessKeyId", "offsite"}, {"SecretAccessKey", user_secret}}.dump());
    write_file(files / "config",
               "[profile offsite]\nrole_arn = arn:aws:iam::111122223333:role/backup\n"
               "source_profile = machine\nendpoint_url = " +
                   far.endpoint() + "\n[profile machine]\ncredential_process = cat " +
                   (files / "key").string() + '\n');
    Environment environment = near.environment();
    environment["AWS_CONFIG_FILE"] = files / "config";
    const Broker broker(
        {.configuration = "hot_backup.copy_to = " + copies +
                          "\nhot_backup.copy_to.s3.endpoint = " + far.endpoint() +
                          "\nhot_backup.copy_to.s3.ca_file = " + far.ca_file().string() +
                          "\nhot_backup.copy_to.s3.profile = offsite"
                          "\nhot_backup.copy_to.s3.lock = 2d"
                          "\nhot_backup.copy_to.s3.storage_class = none"
                          "\nhot_backup.copy_to.retention.keep_last = 1"
                          "\nhot_backup.s3.storage_class = REDUCED_REDUNDANCY\n",
         .environment = environment});
    const std::string place = "s3://backups/near";
    schedule_tests::set(broker, "repository", '"' + place + '"');
    REQUIRE(schedule_tests::run_now(broker) == "done");
    wait_for("the copy, its verification and the retention", 2min, [&] {
        return (!keys_in(copies, "manifests/").empty() ||
                schedule_tests::last_failure(broker) != "none") &&
               broker.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false");
    });
    REQUIRE(schedule_tests::last_failure(broker) == "none");
    const std::string pack = keys_in(copies, "packs/").at(0);
    CHECK(header_of(copies, pack, "x-amz-object-lock-mode") == "COMPLIANCE");
    CHECK(header_of(copies, pack, "x-amz-storage-class").empty());
    CHECK(keys_in(place, "").empty());

    // A command that asks the node is told both stores.
    environment = with_node(environment, broker);
    run_with(environment, create_arguments(broker, place));
    auto asking = environment;
    asking["RABBITMQ_NODENAME"] = broker.node();
    asking["RABBITMQ_ERLANG_COOKIE"] = read_file(broker.cookie_file());
    CHECK(run_with(asking, {"copy", "--all", "--to", copies}).line("summary").at("there") == 2);

    // Without the node: to another destination, and back.
    environment["HOT_BACKUP_COPY_AWS_ENDPOINT_URL_S3"] = far.endpoint();
    environment["HOT_BACKUP_COPY_AWS_CA_BUNDLE"] = far.ca_file();
    const std::string by_hand = "s3://backups/by-hand";
    run_with(environment, {"copy", "latest", "-r", place, "--to", by_hand});
    CHECK(keys_in(by_hand, "manifests/").size() == 1);
    environment["HOT_BACKUP_COPY_TO"] = by_hand;
    run_with(environment, {"copy", "latest", "-r", by_hand, "--to", "s3://backups/back"});
    run_with(near.environment(), {"verify", "-r", "s3://backups/back"});
}

TEST_CASE("the manual's rclone command leads to an SFTP server") {
    const auto rclone = find_program("rclone", "rclone", "HOT_BACKUP_TEST_RCLONE");
    if (!rclone) {
        skip("rclone is not installed: tests/packages.sh needs micromamba for it");
    }
    const TempDir files;
    std::filesystem::create_directories(files / "served/backups/rabbitmq");
    const Port sftp_port;
    const Port s3_port;
    const std::string address = "127.0.0.1:" + std::to_string(s3_port.number());
    const ProcessOptions options{.environment = {{"HOME", files.path()},
                                                 {"XDG_CACHE_HOME", files / "cache"},
                                                 {"RCLONE_CONFIG", files / "rclone.conf"}}};
    const Process sftp(
        *rclone,
        {"serve", "sftp", "--addr", "127.0.0.1:" + std::to_string(sftp_port.number()), "--user",
         "backup", "--pass", user_secret, files / "served"},
        options);
    wait_for("the SFTP server", 60s, [&] { return accepts_connections(sftp_port.number()); });
    // An account without a shell, which cannot compute hashes.
    REQUIRE(run(*rclone,
                {"config", "create", "nas", "sftp", "host=127.0.0.1",
                 "port=" + std::to_string(sftp_port.number()), "user=backup",
                 std::string("pass=") + user_secret, "shell_type=none", "--obscure"},
                options)
                .exit_code == 0);
    std::istringstream words(
        std::regex_replace(from_manual("serve s3 --addr"), std::regex("127.0.0.1:8333"), address));
    const Process gateway(*rclone, {std::istream_iterator<std::string>(words), {}}, options);
    wait_for("rclone", 60s, [&] { return accepts_connections(s3_port.number()); });

    const Variables set{{"AWS_ENDPOINT_URL_S3", "http://" + address},
                        {"AWS_ACCESS_KEY_ID", "KEY"},
                        {"AWS_SECRET_ACCESS_KEY", "SECRET"}};
    const Broker& broker = integration::loaded_broker();
    const Environment user = broker.client_environment();
    const std::string place = "s3://rabbitmq/own";
    run_with(user, create_arguments(broker, place));
    run_with(user, create_arguments(broker, place));
    run_with(user, {"prune", "--keep-last", "1", "-r", place});
    run_with(user, {"copy", "--all", "-r", place, "--to", "s3://rabbitmq/copies"});
    run_with(user, {"verify", "--all", "-r", "s3://rabbitmq/copies"});
    run_with(user, {"restore", "latest", "-r", place, "--target-dir", files / "node"});
    // What lies on the server is a repository, too.
    run_with(user, {"verify", "--all", "-r", files / "served/backups/rabbitmq/own"});
}

}  // namespace company_cases
