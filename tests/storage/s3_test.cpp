// Backups in a real store: the whole story, by the command line and by the plugin.
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/s3/s3_client.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"
#include "tests/schedule/runs.hpp"
#include "tests/schedule/verdicts.hpp"

#include <sys/stat.h>
#include <unistd.h>
#include <catch2/catch.hpp>

#include <csignal>

namespace s3_cases {

using namespace harness;
using namespace integration;
using namespace std::chrono_literals;
using nlohmann::json;

namespace {

const std::string place = "s3://backups/of/node";

const S3Server& shared_server() {
    static const S3Server server;
    return server;
}

// A program that knows the store, and the node.
struct Operator {
    Environment environment;

    Operator(const Broker& broker, const S3Server& server)
        : environment(broker.client_environment()) {
        environment.merge(server.environment());
    }
    CliResult run(std::vector<std::string> arguments, int exit_code = 0) const {
        arguments.emplace_back("--json");
        const auto result = run_cli(arguments, {environment, {}, {}}, 5min);
        INFO(arguments.front() << ": " << result.output << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        return result;
    }
    std::vector<std::string> list(const std::string& repository = place) const {
        std::vector<std::string> ids;
        for (const json& line : run({"list", "-r", repository}).lines) {
            if (line.value("message_type", "") == "summary") {
                ids.push_back(line.at("backup"));
            }
        }
        return ids;
    }
};

std::vector<std::string> create(const Broker& broker) {
    return {"create",       "--node", broker.node(), "--cookie-file", broker.cookie_file(),
            "--repository", place};
}

}  // namespace

TEST_CASE("a node is backed up into a store, and comes back from there") {
    S3Server::skip_unless_installed();
    const S3Server& server = shared_server();
    const Broker& broker = loaded_broker();
    const Operator user(broker, server);
    const TempDir files;

    const auto created = user.run(create(broker)).line("summary");
    CHECK(created.at("repository") == place);
    const std::string first = created.at("backup");
    CHECK(user.run(create(broker)).line("summary").at("backup") > first);
    REQUIRE(user.list().size() == 2);
    CHECK(user.run({"show", "-r", place}).line("summary").at("node") == broker.node());
    user.run({"verify", "--all", "-r", place});
    CHECK(user.run({"restore", first, "-r", place, "--target-dir", files / "node"}).exit_code == 0);
    CHECK(std::filesystem::exists(files / "node/msg_stores"));
    user.run({"protect", first, "-r", place});
    user.run({"delete", first, "-r", place}, 13);

    // To a disk, and into another store.
    user.run({"copy", "--all", "-r", place, "--to", files / "copies"});
    CHECK(run_cli({"verify", "--all", "-r", files / "copies"}).exit_code == 0);
    user.run({"copy", "latest", "-r", files / "copies", "--to", "s3://backups/again"});
    user.run({"verify", "-r", "s3://backups/again"});
    user.run({"archive", "-r", place, "--output", files / "backup.tar"});

    user.run({"unprotect", first, "-r", place});
    user.run({"prune", "--keep-last", "1", "-r", place});
    CHECK(user.list().size() == 1);
    user.run({"verify", "--all", "-r", place});

    // Who is killed leaves nothing that the next one has to wait for.
    auto arguments = create(broker);
    arguments.insert(arguments.end(), {"--full", "--json"});
    Process killed(cli_path(), arguments, {user.environment, {}, {}});
    wait_for("the copy", 60s,
             [&] { return killed.output().find("\"phase\"") != std::string::npos; });
    killed.signal(SIGKILL);
    killed.wait();
    wait_until_idle(broker);
    user.run(create(broker));
    CHECK(user.list().size() == 2);
    user.run({"verify", "--all", "-r", place});
}

TEST_CASE("an encrypted backup in a store boots, and gives back its messages") {
    S3Server::skip_unless_installed();
    const S3Server& server = shared_server();
    const Broker& broker = shared_broker();
    const Operator user(broker, server);
    AmqpClient client(broker.amqp_port());
    client.declare_queue("orders");
    client.publish("", "orders", "one of them");

    const TempDir files;
    const std::string key = files / "key";
    const std::string encrypted = "s3://backups/encrypted";
    // A store has no owner: the key file that root makes goes to the owner of its directory.
    const uid_t owner = ::geteuid() == 0 ? 4242 : ::geteuid();
    REQUIRE(::chown(files.path().c_str(), owner, ::getegid()) == 0);
    user.run({"key", "create", "-r", encrypted, "--key-file", key});
    struct stat key_status {};
    REQUIRE(::stat(key.c_str(), &key_status) == 0);
    CHECK(key_status.st_uid == owner);
    user.run({"create", "--node", broker.node(), "--cookie-file", broker.cookie_file(), "-r",
              encrypted, "--key-file", key});
    user.run({"list", "-r", encrypted}, 1);
    user.run({"verify", "latest", "--boot", "-r", encrypted, "--key-file", key});
    client.delete_queue("orders");
    user.run({"restore", "latest", "--into", broker.node(), "--cookie-file", broker.cookie_file(),
              "--queue", "//orders", "-r", encrypted, "--key-file", key});
    CHECK(client.get("orders") == "one of them");
}

TEST_CASE("a node backs itself up into a store, as it is set") {
    S3Server::skip_unless_installed();
    const S3Server& server = shared_server();
    BrokerOptions options;
    options.configuration =
        "hot_backup.s3.endpoint = " + server.endpoint() +
        "\nhot_backup.s3.region = us-east-1\nhot_backup.s3.ca_file = " + server.ca_file().string() +
        "\nhot_backup.retention.keep_last = 2"
        "\nhot_backup.verify_period = 7d"
        "\nhot_backup.copy_to = s3://backups/copies\n";
    options.environment = server.environment();
    for (const char* set : {"AWS_ENDPOINT_URL_S3", "AWS_REGION", "AWS_CA_BUNDLE"}) {
        options.environment[set] = std::nullopt;
    }
    const Environment credentials = options.environment;
    const Broker broker(std::move(options));
    const std::string its_own = "s3://backups/by/itself";
    schedule_tests::set(broker, "repository", '"' + its_own + '"');
    for (int i = 0; i < 3; ++i) {
        REQUIRE(schedule_tests::run_now(broker) == "done");
    }
    const Operator user(broker, server);
    CHECK(user.list(its_own).size() == 2);
    // The node's own list is renewed by the round.
    CHECK(broker
              .eval(R"(
        {ok, #{<<"text">> := Text}} = rabbit_hot_backup_catalogue:query(repository, #{kind => page}),
        [Outcome || #{<<"verified">> := #{<<"outcome">> := Outcome}} <- rabbit_json:decode(Text)]
            =:= [<<"intact">>, <<"intact">>].)")
              .is_atom("true"));
    user.run({"verify", "--all", "-r", its_own});
    wait_for("the copies", 60s, [&] { return user.list("s3://backups/copies").size() == 3; });
    schedule_tests::expect_last_failure(broker, "none");

    // Who asks the node is told where the store is.
    auto environment = broker.client_environment();
    environment.insert(credentials.begin(), credentials.end());
    const auto created = run_cli(
        {"create", "--node", broker.node(), "--cookie-file", broker.cookie_file(), "--json"},
        {environment, {}, {}}, 5min);
    INFO(created.output << created.error_output);
    REQUIRE(created.exit_code == 0);
    CHECK(created.line("summary").at("repository") == its_own);
}

TEST_CASE("a new location in a store needs a key or the choice to do without") {
    S3Server::skip_unless_installed();
    const S3Server& server = shared_server();
    BrokerOptions options;
    options.environment = server.environment();
    options.environment["RABBITMQ_HOT_BACKUP_UNENCRYPTED"] = std::nullopt;
    const Broker broker(std::move(options));
    Operator user(broker, server);
    user.environment["RABBITMQ_HOT_BACKUP_UNENCRYPTED"] = std::nullopt;
    const auto needs_choice = [&](std::vector<std::string> command, const std::string& location) {
        command.push_back(location);
        CHECK_THAT(user.run(command, 2).line("error").at("hint").get<std::string>(),
                   Catch::Contains("key-file") && Catch::Contains("--unencrypted"));
        user.run({"list", "-r", location}, 10);
        auto chosen = command;
        chosen.emplace_back("--unencrypted");
        user.run(chosen);
        user.run(command);
    };
    REQUIRE(schedule_tests::run_now(broker) == "done");
    needs_choice({"copy", "-r", broker.repository(), "--to"}, "s3://backups/choice/copied");
    needs_choice({"create", "--node", broker.node(), "-r"}, "s3://backups/choice/created");

    const std::string fresh = "s3://backups/choice/scheduled";
    for (const char* setting : {"copy_to", "repository"}) {
        CHECK_THROWS_WITH(set_hot_backup(broker, setting, fresh), Catch::Contains("usage"));
    }
    // The configuration file cannot be refused.
    schedule_tests::set(broker, "copy_to", '"' + fresh + '"');
    REQUIRE(schedule_tests::run_now(broker) == "done");
    schedule_tests::expect_last_failure(broker, "job => copy");
    user.run({"list", "-r", fresh}, 10);

    set_hot_backup(broker, "copy_to", "s3://backups/choice/copied");
    REQUIRE(schedule_tests::run_now(broker) == "done");
    const auto is_warned = [&] {
        const auto verdict = schedule_tests::page_of(broker);
        return schedule_tests::codes_in(verdict.at("problems")).contains("not_encrypted");
    };
    schedule_tests::wait_sparingly("the warning", is_warned);
    schedule_tests::expect_last_failure(broker, "none");

    set_hot_backup(broker, "unencrypted", "true");
    schedule_tests::wait_sparingly("the end of the warning", [&] { return !is_warned(); });
    set_hot_backup(broker, "copy_to", fresh);
    REQUIRE(schedule_tests::run_now(broker) == "done");
    wait_for("the copies",
             [&] { return !broker.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("true"); });
    schedule_tests::expect_last_failure(broker, "none");
    CHECK(user.list(fresh).size() == 4);
}

TEST_CASE("a cluster's backups under object lock outlive whoever has the key") {
    S3Server::skip_unless_installed();
    const S3Server& server = shared_server();
    server.select();
    const std::string locked = "s3://locked/cluster";
    const auto bucket = hot_backup::s3_place_from_environment(locked);
    hot_backup::S3Client(bucket).call({.purpose = "make",
                                       .method = "PUT",
                                       .is_bucket = true,
                                       .headers = {{"x-amz-bucket-object-lock-enabled", "true"}}});
    const auto store = hot_backup::open_s3_store(bucket);
    Cluster cluster(
        2, {.configuration = "hot_backup.s3.lock = 2d\n", .environment = server.environment()});
    Operator user(cluster.at(0), server);
    const auto back_up = [&](const std::string& repository, int exit_code) {
        auto arguments = create(cluster.at(0));
        arguments.back() = repository;
        return user.run(arguments, exit_code);
    };

    const std::string first = back_up(locked, 0).line("summary").at("backup");
    back_up(locked, 0);
    const auto pruned = user.run({"prune", "--keep-last", "1", "-r", locked});
    CHECK(pruned.line("decision").at("reasons") == json::array({"locked"}));
    CHECK_THAT(user.run({"delete", first, "-r", locked}, 13).output,
               Catch::Contains("object lock"));
    const auto backups = user.list(locked);
    REQUIRE(backups.size() == 2);

    const auto before = std::chrono::floor<std::chrono::seconds>(store->now()) + 1s;
    // A bucket that cannot lock gets no backup that would only seem safe.
    CHECK_THAT(back_up("s3://backups/unlocked", 1).output, Catch::Contains("object lock"));
    CHECK(user.list("s3://backups/unlocked").empty());

    wait_for("a later second", [&] { return store->now() > before; });
    for (const auto& object : store->list("").objects) {
        if (object.key.ends_with(".pack")) {
            store->put(object.key, "pay up");
        } else if (!object.key.ends_with('/')) {
            store->remove({object.key});
        }
    }
    const auto names_the_remedy = Catch::Contains("set HOT_BACKUP_S3_AS_OF");
    CHECK_THAT(user.run({"list", "-r", locked}, 3).output, names_the_remedy);
    for (const auto& object : store->list("").objects) {
        store->remove({object.key});
    }
    CHECK_THAT(user.run({"list", "-r", locked}, 10).output, names_the_remedy);
    CHECK_THAT(back_up(locked, 1).output, names_the_remedy);
    user.environment["HOT_BACKUP_S3_AS_OF"] = "2020-01-01T00:00:00Z";
    CHECK_THAT(user.run({"list", "-r", locked}, 10).output, Catch::Contains("try another time"));

    user.environment["HOT_BACKUP_S3_AS_OF"] = hot_backup::iso_time(before);
    const TempDir files;
    user.run({"verify", "--all", "-r", locked});
    user.run({"copy", "--all", "-r", locked, "--to", files / "rescued"});
    CHECK(user.list(files / "rescued") == backups);
    user.run({"verify", "--all", "-r", files / "rescued"});
    user.run({"delete", first, "-r", locked}, 1);
    user.environment["HOT_BACKUP_S3_AS_OF"] = "yesterday";
    user.run({"list", "-r", locked}, 2);
}

}  // namespace s3_cases
