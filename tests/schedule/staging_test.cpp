// Runs "Clone production into staging" of docs/restore.md from its text. Production and its
// off-site copy must notice nothing.
#include "tests/compatibility/machine.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/schedule/other_disk.hpp"
#include "tests/schedule/reader.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace staging_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using nlohmann::json;
namespace fs = std::filesystem;

std::string policy_for(const std::string& prefix, const std::vector<std::string>& actions) {
    const json objects{{"Effect", "Allow"},
                       {"Action", actions},
                       {"Resource", "arn:aws:s3:::backups/" + prefix + "/*"}};
    const json listing{{"Effect", "Allow"},
                       {"Action", "s3:ListBucket"},
                       {"Resource", "arn:aws:s3:::backups"},
                       {"Condition", {{"StringLike", {{"s3:prefix", prefix + "/*"}}}}}};
    return json{{"Version", "2012-10-17"}, {"Statement", {objects, listing}}}.dump();
}

std::uint64_t links_of(const Broker& node) {
    return node.eval("length(rabbit_runtime_parameters:list()).").as_unsigned().value();
}

void fill_queues(const Broker& node) {
    AmqpClient client(node.amqp_port());
    client.declare_queue("orders", {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
    client.declare_queue("invoices");
    client.declare_queue("inbox");
    publish_orders(node, "orders", 1, 100);
    publish_orders(node, "invoices", 1, 50);
}

// The recipe's restore, and then the setup of staging's own backups.
std::pair<std::string, std::string> recipe() {
    const auto text =
        passage("restore.md", "Clone production into staging", "One node of a cluster is lost");
    const auto own_backups = text.find("Delete `production.recovery`");
    REQUIRE(own_backups != std::string::npos);
    return {text.substr(0, own_backups), text.substr(own_backups)};
}

struct Sites {
    Sites() {
        // Versions reveal even an object that is written and deleted again.
        store.administer({"version", "enable", "store/backups"});
        const std::vector<std::string> read_and_write{"s3:GetObject", "s3:PutObject",
                                                      "s3:DeleteObject", "s3:AbortMultipartUpload"};
        issue_credentials("production-credentials", policy_for("rabbitmq", read_and_write));
        issue_credentials("staging-credentials", policy_for("staging", read_and_write));
        reader.examples = {{"https://s3.example.com:9000", store.endpoint()}};
        fill_production();
        protect_production();
    }

    BrokerOptions machine() const {
        auto options = readers_machine(store);
        options.plugins = {"rabbitmq_shovel", "rabbitmq_federation"};
        return options;
    }

    void issue_credentials(const std::string& user, const std::string& policy) const {
        store.add_user(user, policy);
        write_file(home / user, "[default]\naws_access_key_id = " + user +
                                    "\naws_secret_access_key = " + S3Server::user_secret + '\n');
    }

    // The shovel and the upstream have production's address, as links between brokers do.
    void fill_production() const {
        fill_queues(production);
        add_user(production, "shop", "secret");
        const auto uri = "amqp://127.0.0.1:" + std::to_string(production.amqp_port());
        const json shovel{{"src-uri", uri},
                          {"src-queue", "inbox"},
                          {"dest-uri", "amqp://"},
                          {"dest-queue", "invoices"}};
        production.rabbitmqctl({"set_parameter", "shovel", "inbox", shovel.dump()});
        production.rabbitmqctl(
            {"set_parameter", "federation-upstream", "production", json{{"uri", uri}}.dump()});
    }

    void protect_production() {
        const auto result =
            run_on(production,
                   {"setup", "--copy-to", "s3://backups/rabbitmq", "--endpoint", store.endpoint(),
                    "--ca-file", store.ca_file(), "--credentials-file",
                    home / "production-credentials", "--recovery-file",
                    home / "production.recovery", "--notify-url", chat.url(), "--no-continuous"});
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        compatibility::await_jobs(production);
    }

    std::string versions_of_copies() const {
        return store.administer({"ls", "--recursive", "--versions", "store/backups/rabbitmq/"});
    }

    std::map<fs::path, std::string> bytes_of_copies() const {
        const TempDir mirror;
        store.administer({"mirror", "--quiet", "store/backups/rabbitmq/", mirror.path()});
        std::map<fs::path, std::string> files;
        for (const auto& entry : fs::recursive_directory_iterator(mirror.path())) {
            if (entry.is_regular_file()) {
                files[entry.path().lexically_relative(mirror.path())] = read_file(entry.path());
            }
        }
        return files;
    }

    bool was_notified_by(const Broker& node) const {
        return std::ranges::any_of(chat.requests(), [&](const auto& sent) {
            return sent.body.find(node.node()) != std::string::npos;
        });
    }

    TempDir home;
    S3Server store{S3Product::minio};
    StandIn chat{[](const auto&) { return StandInAnswer{}; }};
    Broker production{machine()};
    Broker staging{machine()};
    Reader reader;
};

}  // namespace

TEST_CASE("a clone for staging leaves production and its copies unchanged") {
    S3Server::skip_unless_installed(S3Product::minio);
    const auto [restore, own_backups] = recipe();
    Sites sites;
    const auto& staging = sites.staging;
    const auto versions = sites.versions_of_copies();
    const auto bytes = sites.bytes_of_copies();
    REQUIRE_FALSE(bytes.empty());

    sites.reader.follow(restore, staging, sites.home.path());
    CHECK(codes_in(page_of(staging).at("problems")).contains("no_schedule"));
    CHECK(links_of(staging) == 0);
    CHECK_NOTHROW(staging.rabbitmqctl({"authenticate_user", "shop", "secret"}));

    sites.reader.follow(own_backups, staging, sites.home.path());
    expect_orders(staging, "orders", 100);
    expect_orders(staging, "invoices", 50);
    CHECK(run_on(staging, {"run-now"}).exit_code == 0);

    CHECK(sites.versions_of_copies() == versions);
    const bool has_same_bytes = sites.bytes_of_copies() == bytes;
    CHECK(has_same_bytes);
    CHECK(sites.was_notified_by(sites.production));
    CHECK_FALSE(sites.was_notified_by(staging));
    CHECK(page_of(sites.production).at("verdict") == "protected");
    expect_orders(sites.production, "orders", 100);
    expect_orders(sites.production, "invoices", 50);

    // The control: with the same file, a restore that starts the links reaches both.
    const auto careless = staging.shell(
        "rabbitmq-hot-backup restore latest --everything --definitions-only --no-hold-links -r " +
            (sites.home / "production.recovery").string(),
        std::chrono::minutes(4));
    INFO(careless.output << careless.error_output);
    REQUIRE(careless.exit_code == 0);
    CHECK(sites.versions_of_copies() != versions);
    AmqpClient client(staging.amqp_port());
    wait_for("a message of production in staging", [&] {
        AmqpClient(sites.production.amqp_port()).publish("", "inbox", "for production");
        return client.queue_length("invoices") > 50;
    });
}

TEST_CASE("a clone for staging is restored from a read-only mount") {
    const OtherDisk disk;
    const TempDir home;
    const auto copies = (disk.path / "copies").string();
    const auto key = (home / "production.key").string();
    {
        const Broker production;
        fill_queues(production);
        REQUIRE(run_cli({"key", "generate", "--key-file", key}).exit_code == 0);
        REQUIRE(run_on(production, {"create", "-r", copies, "--key-file", key}).exit_code == 0);
    }
    REQUIRE(::mount("", disk.path.c_str(), "", MS_REMOUNT | MS_BIND | MS_RDONLY, "") == 0);
    const Broker staging(readers_machine());
    Reader reader;
    reader.examples = {{"production.recovery", copies + " --key-file " + key}};
    reader.follow(recipe().first, staging, home.path());
    expect_orders(staging, "orders", 100);
    expect_orders(staging, "invoices", 50);
}

}  // namespace staging_cases
