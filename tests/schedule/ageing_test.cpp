// One installation ages by random steps. After each, all views of the verdict agree, and a green
// one means that what the operator was told to keep restores the ledger on another machine.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/wait.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/schedule/kept_recovery.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <iostream>
#include <list>

namespace ageing_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using Catch::Contains;
using hot_backup::Timestamp;
using nlohmann::json;

constexpr const char* old_release = "3.13.7";
constexpr const char* new_release = "4.2.5";
constexpr const char* full_access = R"({"Version": "2012-10-17", "Statement":
    [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::*"}]})";

Timestamp time_of(const json& backup) {
    return hot_backup::parse_timestamp(backup.at("time").get<std::string>()).value();
}

json metrics_of(const Broker& node) {
    return json::parse(node.eval(R"(
        ok = rabbit_hot_backup_monitor:sync(),
        #{jobs := {ok, #{unresolved := Failures}}, is_readable := Readable,
          last_readable := #{<<"assessment">> := Known}} = rabbit_hot_backup_status:document([]),
        Verified = [rabbit_hot_backup_time:milliseconds(Instant) / 1000
                    || #{<<"last_checked">> := #{<<"instant">> := Instant}} <- [Known]],
        rabbit_json:encode(#{readable => Readable, copy_fails => is_map_key(copy, Failures),
                             verified => lists:sum(Verified)}).)")
                           .as<erlang::Binary>()
                           ->bytes);
}

class Installation {
public:
    Installation() {
        start_node();
        AmqpClient client(first().amqp_port());
        client.declare_queue("classic");
        client.declare_queue("quorum", {.arguments = {{"x-queue-type", {std::string("quorum")}}}});
        set_up({"--copy-to", destination_, "--endpoint", store_.endpoint(), "--ca-file",
                store_.ca_file(), "--credentials-file", issue_credentials(), "--key-file",
                files_ / "key", "--generate-key", "--notify-url", chat_.url(), "--no-continuous"});
    }

    void repeat_setup() {
        CHECK(set_up({}).at("replaces_earlier") == has_unanswered_warning_);
        has_unanswered_warning_ = false;
    }

    // The old key is revoked first, as when it expires.
    void rotate_credentials() {
        store_.administer({"admin", "user", "remove", "store", user_});
        const auto checked = suffer_denial();
        CHECK_THAT(checked, Contains("setup --replace --credentials-file"));
        await_notification_of("InvalidAccessKeyId");
        replace_with_setup({"--credentials-file", issue_credentials()});
    }

    void outage() {
        store_.kill();
        CHECK(run_on(first(), {"run-now"}).exit_code == 1);
        CHECK(page_of(first()).at("verdict") == "warning");
        await_notification_of("Connection refused");
        store_.start();
    }

    // As docs/encryption.md says.
    void change_key() {
        const auto key = (files_ / ("key-" + next_number())).string();
        const auto old = type("rabbitmq-hot-backup key list").substr(0, 8);
        type("rabbitmq-hot-backup key generate --key-file " + key);
        in_all_repositories("key add --new-key-file " + key);
        for (auto& node : nodes_) {
            std::ofstream(node.directory() / "rabbitmq.conf", std::ios::app)
                << "\nhot_backup.encryption.key_file = " << key << '\n';
            node.stop();
            node.start();
        }
        in_all_repositories("key remove " + old);
        has_unanswered_warning_ = true;
    }

    void move_with_rabbitmqctl() {
        destination_ = "s3://backups/copies-" + next_number();
        const auto printed = first().rabbitmqctl({"set_hot_backup", "copy_to", destination_});
        expect_note_in_old_destination();
        CHECK(kept_.follow_warning(printed));
        has_unanswered_warning_ = true;
    }

    void move_with_setup() {
        destination_ = "s3://backups/copies-" + next_number();
        const auto result = run_on(first(), {"setup", "--replace", "--copy-to", destination_});
        REQUIRE(result.exit_code == 0);
        CHECK_THAT(lose_machine(ledger_.back()), Contains("newer backups are in " + destination_));
        kept_.keep(result.line("summary").at("recovery"));
        has_unanswered_warning_ = false;
    }

    // It takes the place of the last one that was added.
    void add_node() {
        if (nodes_.size() > 1) {
            const auto lost = nodes_.back().node();
            nodes_.back().stop();
            nodes_.pop_back();
            first().rabbitmqctl({"forget_cluster_node", lost});
        }
        join(start_node(), first().node());
        repeat_setup();
    }

    void rehearse_upgrade() {
        const auto result =
            first().shell("PATH=" + find_release(new_release).path + ' ' + cli_path().string() +
                              " verify --boot latest --any-version --rabbitmq-home " +
                              find_release(new_release).home.string(),
                          std::chrono::minutes(8));
        INFO(result.output << result.error_output);
        CHECK(result.exit_code == 0);
    }

    // A drill of a backup from before cannot start.
    void upgrade() {
        if (release_ == new_release) {
            return;
        }
        release_ = new_release;
        const std::string backup = page_of(first()).at("last_backup").at("id");
        for (auto& node : nodes_) {
            node.upgrade(new_release);
        }
        CHECK(first().tool("rabbitmqctl", {"verify_hot_backup", backup, "--boot"}).exit_code != 0);
    }

    void expect_protection() {
        publish();
        const auto round = run_on(first(), {"run-now"});
        INFO(round.output);
        CHECK(round.exit_code == 0);
        const auto verdict = common_verdict();
        CAPTURE(verdict);
        const auto warnings = verdict.at("outcome").at("warnings").dump();
        if (warnings.contains("The earlier key may open no backup")) {
            REQUIRE(verdict.at("verdict") == "warning");
            REQUIRE(codes_in(verdict.at("problems")) == std::set<std::string>{"key_not_kept"});
        } else {
            REQUIRE(verdict.at("verdict") == "protected");
        }
        CHECK(time_of(verdict.at("last_copy")) > ledger_.back());
        CHECK(kept_.follow_warning(warnings) == has_unanswered_warning_);
        lose_machine(time_of(verdict.at("last_copy")));
    }

    std::mt19937 random{seed()};

private:
    Broker& first() { return nodes_.front(); }
    std::string next_number() { return std::to_string(++number_); }

    Broker& start_node() {
        return nodes_.emplace_back(
            BrokerOptions{.configuration = "hot_backup.min_free_space = 0\n",
                          .environment = {{"AWS_EC2_METADATA_DISABLED", "true"}},
                          .node = "n" + next_number() + "@localhost",
                          .epmd = epmd_,
                          .cookie = "AGEING",
                          .release = release_});
    }

    std::string type(const std::string& line) {
        const auto result = first().shell(line, std::chrono::minutes(4));
        INFO(line << '\n' << result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        return result.output;
    }

    void in_all_repositories(const std::string& command) {
        for (const auto& node : nodes_) {
            type("rabbitmq-hot-backup " + command + " -r " + node.repository().string());
        }
        type("rabbitmq-hot-backup " + command + " -r " + destination_);
    }

    std::string issue_credentials() {
        user_ = "user" + next_number();
        store_.add_user(user_, full_access);
        const std::string secret = S3Server::user_secret;
        const std::array<std::string, 3> formats{
            "[backup]\naws_access_key_id = " + user_ + "\naws_secret_access_key = " + secret,
            "Access key ID,Secret access key\r\n" + user_ + ',' + secret + "\r\n",
            json{{"accessKey", user_}, {"secretKey", secret}}.dump()};
        write_file(files_ / user_, formats.at(random() % formats.size()));
        return files_ / user_;
    }

    json set_up(std::vector<std::string> options) {
        options.insert(options.begin(), "setup");
        const auto result = run_on(first(), options);
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        auto recovery = result.line("summary").at("recovery");
        // An operator who is told nothing new leaves the safe closed.
        if (ledger_.empty() || recovery.at("replaces_earlier")) {
            kept_.keep(recovery);
        }
        return recovery;
    }

    void replace_with_setup(std::vector<std::string> options) {
        options.emplace_back("--replace");
        CHECK(set_up(options).at("replaces_earlier") == true);
        has_unanswered_warning_ = false;
    }

    void await_notification_of(const std::string& cause) {
        const auto has_cause = [&](const auto& sent) {
            return sent.body.find(cause) != std::string::npos;
        };
        wait_for("a notification of " + cause,
                 [&] { return std::ranges::any_of(chat_.requests(), has_cause); });
    }

    void publish() {
        AmqpClient client(first().amqp_port());
        for (const auto* queue : {"classic", "quorum"}) {
            client.publish("", queue, std::to_string(ledger_.size()));
        }
        ledger_.push_back(hot_backup::now());
    }

    json common_verdict() {
        json page;
        wait_for("the same verdict in all views", [&] {
            const auto checked = run_on(first(), {"check"}).line("summary").at("verdict");
            const auto status =
                run_on(first(), {"status"}).line("summary").at("node").at("protection");
            page = page_of(nodes_.back());
            const auto metrics = metrics_of(first());
            const auto health =
                erlang::to_string(first().eval("rabbit_hot_backup_health:last_verified(3600)."));
            UNSCOPED_INFO(checked << '\n'
                                  << status << '\n'
                                  << page << '\n'
                                  << metrics << '\n'
                                  << health);
            const std::chrono::duration<double> backup =
                time_of(page.at("last_backup")).time_since_epoch();
            return checked == page.at("verdict") && status.at("verdict") == checked &&
                   (health == "ok") == (checked != "unprotected") && metrics.at("readable") &&
                   std::abs(metrics.at("verified").get<double>() - backup.count()) < 0.01 &&
                   metrics.at("copy_fails") ==
                       codes_in(page.at("problems")).contains("copy_failing");
        });
        return page;
    }

    // Returns the output of the first `check`, which is ahead of the nodes.
    std::string suffer_denial() {
        const auto checked = run_on(first(), {"check"});
        CHECK(checked.exit_code == 1);
        CHECK_THAT(checked.output,
                   !Contains("deletes") && !Contains("corrupt") && !Contains("lacks"));
        CHECK(common_verdict().at("verdict") == "warning");
        CHECK(run_on(first(), {"run-now"}).exit_code == 1);
        CHECK(common_verdict().at("verdict") == "warning");
        return checked.output;
    }

    // Returns what the command has printed.
    std::string lose_machine(Timestamp stated, const std::string& options = {}) {
        const auto result = kept_.run_on(replacement_, "--rehearse" + options);
        INFO(result.output << result.error_output);
        REQUIRE(result.exit_code == 0);
        CHECK(hot_backup::Pattern("(?m)^backup .*, from 20.* ago$", {}).matches(result.output));
        AmqpClient client(replacement_.amqp_port());
        for (const auto* queue : {"classic", "quorum"}) {
            for (std::size_t number = 0; number < ledger_.size() && ledger_[number] < stated;
                 ++number) {
                REQUIRE(client.get(queue) == std::to_string(number));
            }
            client.delete_queue(queue);
        }
        return result.output;
    }

    // The new destination has no copy yet.
    void expect_note_in_old_destination() {
        const auto refusal = kept_.run_on(replacement_, "--rehearse").error_output;
        CHECK_THAT(refusal, Contains("the newer backups are in " + destination_));
        const auto older = hot_backup::Pattern(R"( --source \S+Z)", {}).find_all(refusal);
        REQUIRE(older.size() == 1);
        lose_machine(ledger_.back(), older.front()[0]);
    }

    TempDir files_;
    S3Server store_{S3Product::minio};
    StandIn chat_{[](const auto&) { return StandInAnswer{}; }};
    std::shared_ptr<const Epmd> epmd_ = std::make_shared<const Epmd>();
    std::list<Broker> nodes_;
    Broker replacement_{
        {.environment = {{"AWS_EC2_METADATA_DISABLED", "true"}}, .release = new_release}};
    std::string release_ = old_release;
    std::string destination_ = "s3://backups/copies";
    std::string user_;
    unsigned number_ = 0;
    std::vector<Timestamp> ledger_;  // when each message was confirmed
    KeptRecovery kept_;
    bool has_unanswered_warning_ = false;  // only `setup` ends it
};

using Step = std::pair<const char*, void (Installation::*)()>;

}  // namespace

TEST_CASE("an ageing installation stays recoverable with what the operator was told to keep") {
    S3Server::skip_unless_installed(S3Product::minio);
    if (rabbitmq_of_mirrored_queues() != old_release ||
        tested_version() != hot_backup::RabbitmqVersion{4, 2, 5}) {
        skip("the upgrade is from RabbitMQ 3.13.7 to 4.2.5");
    }
    CAPTURE(seed());
    std::vector<Step> steps{{"setup is repeated", &Installation::repeat_setup},
                            {"the credentials are rotated", &Installation::rotate_credentials},
                            {"the storage has an outage", &Installation::outage},
                            {"the key is changed", &Installation::change_key},
                            {"rabbitmqctl moves the copies", &Installation::move_with_rabbitmqctl},
                            {"setup moves the copies", &Installation::move_with_setup},
                            {"a node is added or replaced", &Installation::add_node},
                            {"a node is added or replaced", &Installation::add_node},
                            {"an upgrade is rehearsed", &Installation::rehearse_upgrade},
                            {"RabbitMQ is upgraded", &Installation::upgrade}};
    Installation installation;
    installation.expect_protection();
    for (int pass = 0; pass < (is_soak() ? 3 : 1); ++pass) {
        std::ranges::shuffle(steps, installation.random);
        for (const auto& [name, step] : steps) {
            std::cout << name << '\n' << std::flush;
            INFO(name);
            (installation.*step)();
            installation.expect_protection();
        }
    }
}

}  // namespace ageing_cases
