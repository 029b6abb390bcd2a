// The secrets that `setup` stores, in a cluster that copies to MinIO.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/wait.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <sstream>

namespace local_settings_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using Catch::Contains;
namespace fs = std::filesystem;

constexpr const char* destination = "s3://backups/copies";
constexpr const char* url_token = "token-of-the-url";
constexpr const char* payload = "confidential-payload";
constexpr const char* full_access = R"({"Version": "2012-10-17", "Statement":
    [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::*"}]})";

fs::path secrets_of(const Broker& node) {
    return node.data_directory() += "-backup_secrets";
}

Codes files_with(const std::string& text, const fs::path& directory) {
    std::istringstream lines(run("grep", {"-rlsF", "--", text, directory}).output);
    Codes files;
    for (std::string line; std::getline(lines, line);) {
        files.insert(line);
    }
    return files;
}

struct Site {
    TempDir files;
    TempDir objects;
    S3Server store{S3Product::minio, objects.path()};
    StandIn receiver{[](const auto&) { return StandInAnswer{}; }};
    // Where a node would go without the stored endpoint.
    StandIn wrong_store{[](const auto&) { return StandInAnswer{.status = 403}; }};
    std::shared_ptr<const Epmd> epmd = std::make_shared<const Epmd>();
    // `late` has the lowest name, so it would be elected to run the schedule.
    Broker late{options("a")};
    Broker first{options("b")};
    Broker second{options("c")};
    std::string key_file = files / "key";
    std::string printed;

    BrokerOptions options(const std::string& name) const {
        return {.configuration =
                    "hot_backup.min_free_space = 0\nhot_backup.compression = none\n"
                    "hot_backup.secrets = true\nhot_backup.schedule = 0 0 29 2 *\n"
                    "hot_backup.drill.schedule = 0 0 29 2 *\n",
                .environment = {{"AWS_ENDPOINT_URL_S3", wrong_store.url()},
                                {"AWS_EC2_METADATA_DISABLED", "true"}},
                .node = name + "@localhost",
                .epmd = epmd,
                .cookie = "LOCALSETTINGS",
                .await = false};
    }

    std::string credentials(const std::string& id, const std::string& secret) const {
        std::ofstream(files / "credentials")
            << "[default]\naws_access_key_id = " << id << "\naws_secret_access_key = " << secret;
        return files / "credentials";
    }

    CliResult command(const Broker& node, const std::vector<std::string>& words, int exit_code) {
        auto result = run_on(node, words);
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        printed += result.output + result.error_output;
        return result;
    }

    void set_up_with(const std::string& secret, const char* option, int exit_code) {
        std::ofstream(files / "url") << receiver.url() << '/' << url_token << '\n';
        command(first,
                {"setup", "--copy-to", destination, "--endpoint", store.endpoint(), "--ca-file",
                 store.ca_file(), "--credentials-file", credentials("old", secret), "--key-file",
                 key_file, "--generate-key", "--notify-url-file", files / "url", "--no-continuous",
                 option},
                exit_code);
    }

    void start() {
        for (auto* node : {&late, &first, &second}) {
            node->await();
        }
        join(second, first.node());
        store.add_user("old", full_access);
        AmqpClient client(first.amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", payload);
    }

    void set_up() {
        set_up_with("wrong-secret", "--yes", 2);
        set_up_with(S3Server::user_secret, "--dry-run", 0);
        CHECK(files_with(url_token, first.directory()) == Codes{});
        CHECK(files_with(url_token, second.directory()) == Codes{});
        set_up_with(S3Server::user_secret, "--yes", 0);
        wait_for("a notification", [&] { return !receiver.requests().empty(); });
        CHECK_THAT(receiver.requests().front().target, Contains(url_token));
        const auto other_key = command(
            second, {"setup", "--key-file", files / "other", "--generate-key", "--replace"}, 2);
        CHECK_THAT(other_key.output, Contains("already has a key"));
    }

    void join_without_secrets() {
        join(late, first.node());
        CHECK_THAT(page_of(late)["problems"].dump(), Contains("run `rabbitmq-hot-backup setup`"));
        CHECK_THAT(command(late, {"create", "--this-node"}, 1).output, Contains("lacks"));
        CHECK_THAT(command(late, {"run-now"}, 1).output, Contains("lacks"));
        CHECK_THAT(command(late, {"check"}, 1).output, Contains("Setup copies them"));
        CHECK_FALSE(late.eval("rabbit_hot_backup_election:look().").is_atom("ours"));
        // The others' round succeeds, but the cluster is not protected.
        const auto summary = command(first, {"run-now"}, 1).line("summary");
        CHECK(summary.at("round").contains("backup"));
        CHECK(codes_in(summary.at("protection").at("problems")).contains("backup_degraded"));
        CHECK_FALSE(fs::exists(late.repository()));
        CHECK(command(late, {"setup", "--dry-run"}, 0).line("summary")["stored"].size() == 5);
    }

    // This also gives the late member everything else.
    void rotate_credentials() {
        const auto file = credentials(S3Server::access_key, S3Server::secret_key);
        store.administer({"admin", "user", "remove", "store", "old"});
        command(first, {"setup", "--credentials-file", file}, 2);
        command(first, {"setup", "--credentials-file", file, "--replace", "--unset", "notify.url"},
                0);
    }

    void restart() {
        late.stop();
        const auto offline =
            late.shell(std::string("rabbitmq-hot-backup verify latest --repository ") + destination,
                       std::chrono::minutes(2));
        INFO(offline.output << offline.error_output);
        CHECK(offline.exit_code == 0);
        late.start();
        late.await();
        command(late, {"run-now"}, 0);
        command(late, {"check"}, 0);
    }

    // Each secret is in its own file, and nowhere else.
    void search(const Broker& node) {
        const auto key = read_file(key_file);
        const auto key_line = key.substr(key.find('\n') + 1, 19);
        const auto restored = files / node.node();
        command(node, {"status"}, 0);
        REQUIRE(run_cli({"copy", "-r", node.repository(), "--key-file", key_file, "--unencrypted",
                         "--to", restored, "--all"})
                    .exit_code == 0);
        auto seen =
            printed + node.eval(
                              "term_to_binary({rabbit_definitions:all_definitions(), "
                              "rabbit_hot_backup:status(), rabbit_hot_backup_jobs:history(), "
                              "rabbit_hot_backup_configuration:look(), os:getenv(), "
                              "rabbit_hot_backup_store:all_variables(), "
                              "application:get_all_env(rabbitmq_hot_backup)}).")
                          .as<erlang::Binary>()
                          ->bytes;
        for (const auto& request : receiver.requests()) {
            seen += request.body;
        }
        const std::map<std::string, Codes> places{
            {key_line, {secrets_of(node) / "encryption.key_file"}},
            {S3Server::secret_key, {secrets_of(node) / "copy_to.s3.credentials_file"}},
            {S3Server::user_secret, {}},
            {"wrong-secret", {}},
            {url_token, {}}};
        for (const auto& [secret, expected] : places) {
            CHECK(files_with(secret, node.directory()) == expected);
            CHECK(files_with(secret, restored) == Codes{});
            CHECK(seen.find(secret) == std::string::npos);
        }
        CHECK(files_with(payload, node.repository()) == Codes{});
    }
};

}  // namespace

TEST_CASE("secrets reach every node without a restart, and appear nowhere else") {
    S3Server::skip_unless_installed(S3Product::minio);
    Site site;
    site.start();
    site.set_up();
    site.join_without_secrets();
    site.rotate_credentials();
    site.restart();
    for (const auto* node : {&site.late, &site.first, &site.second}) {
        site.search(*node);
    }
    // The searches can see into decrypted backups, and into the bucket.
    CHECK_FALSE(files_with(payload, site.files.path()).empty());
    CHECK_FALSE(files_with("AES-256-GCM", site.objects.path()).empty());
    CHECK(files_with(payload, site.objects.path()) == Codes{});
    CHECK(site.wrong_store.connections() == 0);
}

}  // namespace local_settings_cases
