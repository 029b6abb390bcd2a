// `setup`, and the evidence behind the verdict, on a node and on a cluster.
#include "sidecar/base/text.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/schedule/other_disk.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"
#include "tests/tools/document.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <future>

namespace setup_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
using nlohmann::json;
namespace fs = std::filesystem;

constexpr const char* base_configuration =
    "hot_backup.min_free_space = 0\ncollect_statistics = coarse\ncollect_statistics_interval = "
    "100\nhot_backup.drill.schedule = 0 0 29 2 *\n";

json summary_of(const Broker& broker, const std::vector<std::string>& words) {
    const auto result = run_on(broker, words);
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
    return result.line("summary");
}

// Returns both outputs, that for errors first.
std::string typed(const Broker& broker, const std::string& line, int exit_code = 0) {
    const auto result = broker.shell(line, std::chrono::minutes(8));
    INFO(line << '\n' << result.output << result.error_output);
    REQUIRE(result.exit_code == exit_code);
    return result.error_output + result.output;
}

// The recovery command is the last line of `setup`.
std::string command_in(const std::string& printed) {
    return std::string(hot_backup::trimmed(printed.substr(printed.rfind("\n  ")), " \n"));
}

std::string recipe(const std::string& heading, const tools::Names& names = {}) {
    return hot_backup::joined(tools::commands_below("restore.md", heading, names).at(0), " && ");
}

Codes problems_of(const Broker& broker) {
    return codes_in(page_of(broker)["problems"]);
}

// The hourly schedule must not interfere with the rest of a test.
void postpone_schedule(const Broker& broker) {
    const auto hour = erlang::to_string(broker.eval("(element(1, time()) + 12) rem 24."));
    set_hot_backup(broker, "schedule", "0 " + hour + " * * *");
    wait_for("the round",
             [&] { return broker.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false"); });
}

struct NewBroker {
    OtherDisk disk;
    std::string copy = disk.path / "copy";
    Broker broker{{.configuration = base_configuration}};

    void run_as_cron() const {
        summary_of(broker, {"create"});
        summary_of(broker, {"create"});
        const auto manual = copy + "-manual";
        REQUIRE(run_cli({"copy", "-r", broker.repository(), "--to", manual}).exit_code == 0);
        CHECK(problems_of(broker) == Codes{"no_schedule", "not_verified", "no_drill"});
        CHECK_THAT(run_on(broker, {"check", "--max-age", "1h"}).output,
                   !Catch::Contains("no_schedule") && !Catch::Contains("no_copy"));
        fs::remove_all(manual);
        CHECK(problems_of(broker).contains("no_copy"));
    }

    void change_nothing() const {
        for (const auto& bad : {copy + "/a/b", broker.repository().string(),
                                std::string("s3://KEY:s3/cret@bucket"), std::string("relative")}) {
            const auto refused = run_on(broker, {"setup", "--copy-to", bad});
            CHECK(refused.exit_code == 2);
            CHECK_THAT(refused.output, !Catch::Contains("cret"));
        }
        CHECK_THROWS(set_hot_backup(broker, "copy_to", "s3://KEY:s3/cret@bucket"));
        const auto plan = summary_of(broker, {"setup", "--copy-to", copy, "--dry-run"});
        CHECK(plan["set"]["schedule"] == "@every 10s");
        CHECK(plan["set"]["copy_to.retention.keep_minutely"] == "120");
        CHECK(plan["transient"] == has_undo_log());
        const auto declined =
            summary_of(broker, {"setup", "--no-continuous", "--no-transient", "--dry-run"})["set"];
        CHECK(declined["schedule"] == "@hourly");
        CHECK(declined["transient_messages"] == "false");
        CHECK(plan["kept"] == json{{"drill.schedule", "0 0 29 2 *"}});
        CHECK(plan["retention"].at(0)["kept"] == 2);
        CHECK(plan["data_bytes"] > 0);
        CHECK(plan["set"].contains("undo_log") == has_undo_log());
        CHECK_THAT(plan["notes"].dump(),
                   Catch::Contains(has_undo_log() ? "Purged messages stay" : "older than 3.13"));
        CHECK(summary_of(broker, {"setup", "--no-undo-log", "--dry-run"})["set"]["undo_log"] ==
              "false");
        CHECK_THAT(run_on(broker, {"check"}).output, Catch::Contains("hot_backup.undo_log is off"));

        // This rule has never been applied.
        set_hot_backup(broker, "retention.keep_last", "1");
        CHECK(run_on(broker, {"setup"}).exit_code == 2);
        set_hot_backup(broker, "retention.keep_last", "none");
        CHECK(problems_of(broker).contains("no_schedule"));
        CHECK(backups(broker.repository()).size() == 2);
        CHECK_FALSE(fs::exists(copy));
    }

    void warn_of_mistakes() const {
        const auto link = broker.directory() / "link";
        fs::create_directory_symlink(broker.data_directory(), link);
        const auto plan = summary_of(broker, {"setup", "--dry-run", "--copy-to", link / "copy"});
        CHECK_THAT(plan["warnings"].dump(), Catch::Contains("inside the data directory"));
        CHECK(plan["encrypted"] == false);
        CHECK_THAT(plan["notes"].dump(), Catch::Contains("NOT encrypted"));
        if (can_check_from({3, 13, 0}, "the message log")) {
            AmqpClient(broker.amqp_port()).declare_queue("kept");
            const auto warnings = [&](const std::string& pattern) {
                return summary_of(broker,
                                  {"setup", "--dry-run", "--message-log", pattern})["warnings"];
            };
            CHECK_THAT(warnings("kept,lost").dump(), Catch::Contains("matches no queue"));
            CHECK(warnings("kept|lost").empty());
        }
    }

    void set_up() const {
        postpone_schedule(broker);
        CHECK(
            codes_in(summary_of(broker, {"setup", "--copy-to", copy})["protection"]["problems"]) ==
            Codes{"no_retention"});
        const auto again = summary_of(broker, {"setup", "--copy-to", copy, "--yes"});
        CHECK(again["set"] == json{{"retention.keep_within", "1d"}, {"retention.keep_daily", "7"}});
        CHECK(again["protection"]["verdict"] == "protected");
        CHECK(run_on(broker, {"setup", "--copy-to", copy + "2"}).exit_code == 2);

        // The drill still counts when its backup is gone, and the plugin has restarted.
        summary_of(broker, {"run-now"});
        REQUIRE(run_cli({"prune", "--keep-last", "1", "-r", broker.repository()}).exit_code == 0);
        broker.eval(
            "application:stop(rabbitmq_hot_backup), application:start(rabbitmq_hot_backup).");
        CHECK(problems_of(broker) == Codes{});
    }

    void count_non_durable_messages() const {
        AmqpClient client(broker.amqp_port());
        client.declare_queue("kept");
        client.declare_queue("lost", {.durable = false, .exclusive = true});
        const auto round_with = [&](std::uint64_t messages) {
            wait_for("the statistics", [&] {
                return broker.eval(
                           "lists:sum([element(4, R) || R <- "
                           "ets:tab2list(queue_coarse_metrics)]).") == erlang::integer(messages);
            });
            return summary_of(broker, {"run-now"})["protection"];
        };
        client.publish("", "kept", "m");
        client.publish("", "lost", "a reply on its way");
        CHECK(round_with(2)["verdict"] == "protected");
        for (int message = 0; message < 10; ++message) {
            client.publish("", "lost", "a backlog");
        }
        CHECK(round_with(12)["verdict"] == "warning");
        CHECK(backups(broker.repository()).back()["messages"]["ready"] == 1);
        for (const auto& report : {page_of(broker), summary_of(broker, {"check"}),
                                   summary_of(broker, {"status"})["node"]["protection"]}) {
            CHECK(report["outcome"]["messages_covered"] == 1);
            CHECK(report["outcome"]["messages_total"] == 12);
            CHECK(report["outcome"]["machine_loss_seconds"].is_number());
            CHECK_THAT(report["outcome"]["lines"].dump(),
                       Catch::Contains("if " + copy + " survives"));
        }
        CHECK(run_on(broker, {"check", "--strict"}).exit_code == 1);
        set_hot_backup(broker, "accepted_warnings", "non_durable_messages,backup_bad");
        CHECK(codes_in(page_of(broker)["accepted"]) == Codes{"non_durable_messages"});
        summary_of(broker, {"check", "--strict"});
    }

    void keep_undo_log_off() const {
        set_hot_backup(broker, "undo_log", "false");
        const auto plan = summary_of(broker, {"setup", "--dry-run"});
        CHECK(plan["kept"]["undo_log"] == "false");
        CHECK(plan["set"].empty());
    }

    void stop_during_round() const {
        const auto hook = broker.directory() / "hook";
        const auto started = broker.directory() / "hook-started";
        write_hook(hook, "touch " + started.string() + "; exec sleep 600");
        set(broker, "hook_before", '"' + hook.string() + '"');
        auto command = std::async(std::launch::async, [&] { return run_on(broker, {"run-now"}); });
        wait_for("the hook", [&] { return fs::exists(started); });
        broker.eval("application:stop(rabbitmq_hot_backup).");
        const auto result = command.get();
        CHECK(result.exit_code == 1);
        CHECK_THAT(result.output, Catch::Contains("the plugin was stopped"));
    }

    void lose_packs() const {
        const auto packs = broker.repository() / "packs";
        const auto has_bad_backup = [&] {
            return broker
                .eval(
                    R"(
                    Query = #{kind => page},
                    {ok, #{<<"text">> := Text}} = rabbit_hot_backup_catalogue:query(repository, Query),
                    [B || #{<<"verdict">> := <<"bad">>} = B <- rabbit_json:decode(Text)] =/= [].)")
                .is_atom("true");
        };
        fs::rename(packs, broker.directory() / "packs");
        fs::create_directory(packs);
        CHECK(page_of(broker)["verdict"] == "unprotected");
        CHECK(has_bad_backup());
        fs::rename(broker.directory() / "packs", packs);
        CHECK_FALSE(has_bad_backup());

        // The repair that the hint names.
        fs::remove(copy + "/packs/" + page_of(broker)["last_copy"]["id"].get<std::string>() +
                   ".0001.pack");
        CHECK_THAT(run_on(broker, {"check"}).output, Catch::Contains("copy --to " + copy));
        REQUIRE(run_cli({"copy", "-r", broker.repository(), "--to", copy}).exit_code == 0);
        summary_of(broker, {"check", "--strict"});
    }
};

// A broker with an unencrypted repository and copy, and without the undo log.
struct MoveToBucket {
    S3Server server{S3Product::minio};
    Port closed;  // a request that lacks the endpoint must not leave this machine
    Environment offline{{"AWS_EC2_METADATA_DISABLED", "true"},
                        {"HTTPS_PROXY", "http://127.0.0.1:" + std::to_string(closed.number())},
                        {"NO_PROXY", "localhost"}};
    Broker broker{{.configuration = base_configuration, .environment = offline}};
    fs::path old_copy = broker.directory() / "old-copy";
    fs::path key = broker.directory() / "backup.key";
    std::string setup = "rabbitmq-hot-backup setup";
    std::string bucket = " --copy-to s3://backups/copies --endpoint " + server.endpoint() +
                         " --ca-file " + server.ca_file().string();
    std::string encrypted = " --key-file backup.key --generate-key";
    std::string moved = " --backup-to " + (broker.directory() / "encrypted").string();
    std::string complete = setup + bucket + " --credentials-file credentials" + encrypted + moved;

    MoveToBucket() {
        std::ofstream(broker.directory() / "credentials")
            << "[default]\naws_access_key_id = " << S3Server::access_key
            << "\naws_secret_access_key = " << S3Server::secret_key << '\n';
        AmqpClient client(broker.amqp_port());
        client.declare_queue("salaries");
        client.publish("", "salaries", "confidential");
        set_hot_backup(broker, "undo_log", "false");
        postpone_schedule(broker);
        set_hot_backup(broker, "copy_to", old_copy);
        summary_of(broker, {"run-now"});
    }

    void undo_from_copy() const {
        AmqpClient(broker.amqp_port()).delete_queue("salaries");
        summary_of(broker, {"run-now"});
        const auto advice = [&](const fs::path& repository) {
            const auto text = typed(
                broker, "rabbitmq-hot-backup history --queue salaries -r " + repository.string());
            const auto start = text.find("rabbitmq-hot-backup undo");
            REQUIRE(start != std::string::npos);
            return text.substr(start, text.find('\n', start) - start);
        };
        CHECK_THAT(advice(broker.repository()), !Catch::Contains("--no-backup"));
        // Without a log, it is a guess, and not proven complete.
        typed(broker, advice(old_copy) + " --yes", 1);
    }

    void follow_diff_and_erasure_recipes() const {
        AmqpClient client(broker.amqp_port());
        client.declare_exchange("billing", "direct");
        summary_of(broker, {"create"});
        const std::string before = backups(broker.repository()).back()["backup"];
        client.delete_exchange("billing");
        client.declare_queue("people");
        for (const std::string name : {"erased", "kept", "erased", "kept"}) {
            client.send("", "people", name, {.headers = {{"customer", {name}}}});
            REQUIRE(client.next_event(default_deadline));
        }
        client.publish("", "people", "unknown");
        CHECK_THAT(
            typed(broker, recipe("Find out what changed", {{"--at \"2 hours ago\"", before}})),
            Catch::Contains("- exchange billing in /\n") && Catch::Contains("+ queue people"));

        client.delete_queue("people");
        client.delete_queue("salaries");
        typed(broker,
              "echo erased > erased.txt && " + recipe("Keep an erased person out of a restore"));
        CHECK(client.queue_length("people") == 3);
        for (const auto* body : {"kept", "kept", "unknown"}) {
            CHECK(client.get("people") == body);
        }
    }

    void refuse_pending_key() const {
        typed(broker, "echo 'hot_backup.encryption.key_file = $(HOME)/key' >> rabbitmq.conf");
        CHECK_THAT(typed(broker, setup + " --yes", 2), Catch::Contains("would not be encrypted"));
        typed(broker,
              "umask 077 && rabbitmq-hot-backup key generate > other.key && "
              "echo hot_backup.encryption.key_file = $PWD/other.key >> rabbitmq.conf");
        CHECK_THAT(typed(broker, complete + " --replace", 2), Catch::Contains("replace this key"));
        typed(broker, "sed -i /encryption.key_file/d rabbitmq.conf");
    }

    void refuse_incomplete_commands() const {
        CHECK_THAT(typed(broker, setup + " --key-file backup.key", 2),
                   Catch::Contains("--generate-key"));
        CHECK_THAT(typed(broker, setup + encrypted, 2), Catch::Contains("with --copy-to"));
        CHECK_THAT(typed(broker,
                         setup + encrypted + " --backup-to " + old_copy.string() +
                             " --copy-to $PWD/c --replace",
                         2),
                   Catch::Contains("with --backup-to"));
        CHECK_THAT(typed(broker, setup + encrypted + moved, 2), Catch::Contains("with --copy-to"));
        CHECK_THAT(typed(broker, complete, 2), Catch::Contains("add --replace"));
        CHECK_THAT(typed(broker, setup + bucket + " --replace", 2),
                   Catch::Contains("--credentials-from-env"));
        typed(broker, complete + " --replace --dry-run");
        CHECK_FALSE(fs::exists(key));
    }

    // Returns the command that the refusal suggests.
    std::string refuse_plaintext(const std::string& prefix) const {
        const auto words = setup + bucket + " --credentials-file credentials --replace --json";
        auto line = words;
        line.insert(line.find("/copies") + 1, prefix);
        const auto before = typed(broker, setup + " --print-config --yes");
        const auto error = json::parse(typed(broker, line, 2));
        CHECK(error["message"] == "backups in s3://backups/" + prefix +
                                      "copies need a key: whoever can read the bucket could read "
                                      "all messages and passwords");
        CHECK(typed(broker, setup + " --print-config --yes") == before);
        const std::string hint = error["hint"];
        const auto begin = hint.find('`') + 1;
        return hint.substr(begin, hint.find('`', begin) - begin);
    }

    void bring_kept_files(const std::string& printed, const Broker& replacement) const {
        for (const auto& file : {key, broker.directory() / "credentials", server.ca_file()}) {
            CHECK_THAT(printed, Catch::Contains(": " + file.string() + '\n'));
            fs::copy(file, replacement.directory());
        }
    }

    void recover_as_printed(const std::string& printed, const Broker& replacement) const {
        bring_kept_files(printed, replacement);
        const auto command = command_in(printed);
        const auto without_key = command.substr(0, command.find(" --key-file"));
        CHECK_THAT(replacement.shell(without_key, default_deadline).error_output,
                   Catch::Contains("is encrypted"));
        typed(replacement, command + " --yes");
        CHECK(AmqpClient(replacement.amqp_port()).get("salaries") == "confidential");
    }

    void rehearse_by_recipe(const std::string& printed, const Broker& replacement) const {
        bring_kept_files(printed, replacement);
        const tools::Names names{{"https://s3.example.com:9000", server.endpoint()},
                                 {"BUCKET/PREFIX", "backups/copies"}};
        const auto commands = recipe("Restore from a bucket", names);
        typed(replacement, "export AWS_CA_BUNDLE=ca.pem && " + commands + " --rehearse");
        CHECK(AmqpClient(replacement.amqp_port()).get("salaries") == "confidential");
    }
};

void fail_copy_of_member(const Broker& coordinator, const Broker& member) {
    intercept_programs(member, member.directory() / "cannot-copy", "[ \"$1\" != copy ] || exit 1");
    const auto complete = page_of(coordinator)["last_copy"];
    const auto failed = run_on(coordinator, {"run-now"});
    CHECK(failed.exit_code == 1);
    CHECK_THAT(failed.output, Catch::Contains("the copy step failed on " + member.node()));
    const auto status = summary_of(coordinator, {"status"})["node"]["protection"];
    for (const auto& report : {status, page_of(member)}) {
        REQUIRE(codes_in(report["problems"]) == Codes{"copy_failing"});
        CHECK(report["problems"][0]["nodes"] == json::array({member.node()}));
        CHECK(report["last_copy"] == complete);
    }
    for (const auto* node : {&coordinator, &member}) {
        const auto checked = summary_of(*node, {"check"});
        CHECK(checked["verdict"] == "warning");
        CHECK(checked["outcome"]["machine_loss_seconds"].is_null() ==
              status["outcome"]["machine_loss_seconds"].is_null());
    }

    set(member, "executable", '"' + cli_path().string() + '"');
    const auto round = summary_of(coordinator, {"run-now"})["round"];
    CHECK(page_of(member)["last_copy"]["id"] == round["backup"]);
}

}  // namespace

TEST_CASE_METHOD(NewBroker, "setup protects a node, and keeps its settings and backups") {
    run_as_cron();
    change_nothing();
    warn_of_mistakes();
    set_up();
    count_non_durable_messages();
    keep_undo_log_off();
    lose_packs();
    set_hot_backup(broker, "copy_to", broker.directory() / "copy");
    const auto report = summary_of(broker, {"run-now"})["protection"];
    CHECK(codes_in(report["problems"]) == Codes{"copy_on_same_disk"});
    CHECK(report["outcome"]["machine_loss_seconds"].is_null());
    set_hot_backup(broker, "retention.keep_daily", "none");
    set_hot_backup(broker, "retention.keep_within", "5min");
    CHECK(problems_of(broker).contains("short_history"));
    CHECK_THAT(broker.log(), !Catch::Contains("s3/cret"));
    stop_during_round();
}

TEST_CASE("setup moves a broker to an encrypted bucket, and prints the command that restores it") {
    S3Server::skip_unless_installed(S3Product::minio);
    MoveToBucket site;
    site.undo_from_copy();
    site.follow_diff_and_erasure_recipes();
    site.refuse_pending_key();
    site.refuse_incomplete_commands();
    const auto old_copies = backups(site.old_copy).size();
    const auto printed = typed(site.broker, site.complete + " --replace");
    CHECK_THAT(printed, Catch::Contains("local backups are encrypted") &&
                            !Catch::Contains(S3Server::secret_key));
    CHECK(backups(site.old_copy).size() == old_copies);
    CHECK_THAT(typed(site.broker, site.setup + " --dry-run"), Catch::Contains("Also keep this"));

    const auto again = json::parse(typed(site.broker, site.complete + " --dry-run --json"));
    CHECK(again["set"].empty());
    CHECK(again["stored"].empty());
    CHECK_THAT(printed, Catch::Contains(again["recovery"]["command"].get<std::string>()));

    const auto configuration = typed(site.broker, site.setup + " --print-config");
    CHECK_THAT(configuration, Catch::Contains("hot_backup.copy_to = s3://backups/copies\n") &&
                                  Catch::Contains("hot_backup.required_settings = "));
    site.broker.kill9();
    fs::remove_all(site.broker.directory() / "encrypted");
    site.rehearse_by_recipe(printed, Broker({.environment = site.offline}));
    const Broker replacement({.configuration = configuration, .environment = site.offline});
    site.recover_as_printed(printed, replacement);
}

TEST_CASE("a bucket needs a key or a choice, and a later key needs only a new destination") {
    S3Server::skip_unless_installed(S3Product::minio);
    MoveToBucket site;
    const auto& broker = site.broker;
    site.refuse_plaintext("");
    CHECK_FALSE(fs::exists(broker.data_directory().string() + "-backup_secrets"));
    const auto plain = site.setup + site.bucket + " --credentials-file credentials --replace --yes";
    CHECK_THAT(typed(broker, plain + " --unencrypted"), Catch::Contains("unencrypted = true"));
    CHECK(summary_of(broker, {"setup", "--dry-run"})["kept"]["unencrypted"] == "true");

    // As after an upgrade: the destination works, and the choice can be recorded.
    set_hot_backup(broker, "unencrypted", "false");
    CHECK(summary_of(broker, {"setup", "--dry-run"})["set"].empty());
    summary_of(broker, {"run-now"});
    CHECK(summary_of(broker, {"setup", "--unencrypted"})["set"] == json{{"unencrypted", "true"}});

    const auto suggested = site.refuse_plaintext("new-");
    const auto printed = typed(broker, suggested);
    CHECK_THAT(printed, Catch::Contains("store copy_to.encryption.key_file") &&
                            Catch::Contains("unencrypted = false") &&
                            Catch::Contains("Copies are encrypted. Local backups are not."));
    CHECK_FALSE(backups(broker.repository()).empty());  // without a key
    const auto again = json::parse(typed(broker, suggested + " --dry-run --json"));
    CHECK(again["set"].empty());
    CHECK(again["stored"].empty());
    CHECK_THAT(typed(broker, site.setup + " --dry-run"),
               Catch::Contains("--key-file hot-backup.key"));
    CHECK_THAT(typed(broker, site.setup + site.encrypted + " --copy-to $PWD/c --replace", 2),
               Catch::Contains("already has a key"));
    site.broker.kill9();
    const Broker replacement({.environment = site.offline});
    fs::copy(broker.directory() / "broker.recovery", replacement.directory());
    typed(replacement, command_in(printed) + " --yes");
    CHECK(AmqpClient(replacement.amqp_port()).get("salaries") == "confidential");
}

TEST_CASE("setup on one node protects a cluster, which is restored from the copy alone") {
    const OtherDiskIfPossible disk;
    Cluster cluster(3, {.configuration = base_configuration});
    if (!disk.is_mounted) {
        set_hot_backup(cluster.at(0), "accepted_warnings", "copy_on_same_disk");
    }
    {
        AmqpClient client(cluster.at(2).amqp_port());
        for (const auto& type : queue_types()) {
            client.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
            client.publish("", type, "first");
        }
    }
    postpone_schedule(cluster.at(0));
    std::vector<std::string> words{"setup", "--copy-to", disk.path};
    if (tested_version() >= hot_backup::RabbitmqVersion{3, 13, 0}) {
        words.insert(words.end(), {"--message-log", "."});
    }
    const auto summary = summary_of(cluster.at(1), words);
    CHECK_FALSE(summary["set"].contains("schedule.allow_missing"));
    CHECK(summary["protection"]["problems"] == json::array());
    for (std::size_t node = 0; node < cluster.size(); ++node) {
        CHECK(page_of(cluster.at(node))["problems"] == json::array());
    }
    summary_of(cluster.at(0), {"check", "--strict"});
    fail_copy_of_member(cluster.at(0), cluster.at(2));

    cluster.at(2).stop();
    CHECK(codes_in(page_of(cluster.at(0))["problems"]).contains("member_down"));
    CHECK(run_on(cluster.at(0), {"setup"}).exit_code == 12);
    const auto recovered = summary_of(
        cluster.at(0), {"recover-cluster", "--no-backup", "--lost", cluster.at(2).node()});
    typed(cluster.at(0), recovered["lost_queues"].at(0)["restore"]);
    CHECK(AmqpClient(cluster.at(0).amqp_port()).get("classic") == "first");
    cluster.kill9();
    const Broker replacement;
    const std::string recover = summary["recovery"]["command"];
    CHECK_THAT(typed(replacement, recover + " --yes"), Catch::Contains("schedule has resumed"));
    set_hot_backup(replacement, "schedule", "none");
    for (const auto* queue : {"classic", "quorum"}) {
        CHECK(AmqpClient(replacement.amqp_port()).get(queue) == "first");
    }

    fs::remove_all(disk.path / "packs");
    fs::create_directory(disk.path / "packs");
    CHECK_THAT(run_cli({"show", "-r", disk.path}).output, Catch::Contains("verdict     bad"));
}

}  // namespace setup_cases
