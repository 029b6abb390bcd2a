// `restore --into amqp[s]://` and `import` with a broker that does not have the plugin.
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <csignal>
#include <set>

namespace amqp_cases {
namespace {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using harness::AmqpArray;
using harness::AmqpClient;
using Words = std::vector<std::string>;

constexpr std::size_t backlog = 8000;
constexpr std::size_t size_limit = 400'000;
const std::string password = "s3cr3t-word";

const harness::QueueOptions orders_options{
    .arguments = {{"x-max-priority", {std::int8_t{1}}},
                  {"x-dead-letter-exchange", {std::string("dead")}}}};

// A backup, and a broker as a provider runs it: TLS, quorum queues by default, a size limit.
class Scene {
public:
    Scene() {
        back_up();
        make_certificate("server", "DNS:localhost");
        make_certificate("app", "DNS:app");
        harness::write_file(file("password"), password + "\n");
        target_.emplace(harness::BrokerOptions{
            .hot_backup = false,
            .plugins = {"rabbitmq_auth_mechanism_ssl"},
            .configuration =
                "listeners.ssl.default = 127.0.0.1:" + std::to_string(tls_port_.number()) +
                "\nssl_options.certfile = " + file("server.pem") + "\nssl_options.keyfile = " +
                file("server.key") + "\nssl_options.cacertfile = " + file("app-ca.pem") +
                "\nssl_options.verify = verify_peer\nssl_options.fail_if_no_peer_cert = false"
                "\nauth_mechanisms.1 = PLAIN\nauth_mechanisms.2 = EXTERNAL"
                "\nssl_cert_login_from = common_name\nmax_message_size = " +
                std::to_string(size_limit) + "\n"});
        target_->eval("[rabbit_auth_backend_internal:add_user(U, <<\"" + password +
                      "\">>, <<>>)"
                      " || U <- [<<\"app\">>, <<\"writer\">>]].");
    }

    const harness::Broker& target() const { return *target_; }
    std::string file(const std::string& name) const { return directory_ / name; }

    // The user `writer` may not configure anything.
    void add_vhost(const std::string& name) const {
        target_->eval(
            "V = <<\"" + name +
            "\">>, A = <<\".*\">>,"
            "ok = case erlang:function_exported(rabbit_vhost, add, 3) of"
            " true -> rabbit_vhost:add(V, #{default_queue_type => <<\"quorum\">>}, <<>>);"
            " false -> rabbit_vhost:add(V, <<>>) end,"
            "[ok = rabbit_auth_backend_internal:set_permissions(U, V, C, A, A, <<>>) || {U, C} <-"
            " [{<<\"guest\">>, A}, {<<\"app\">>, A}, {<<\"writer\">>, <<\"^$\">>}]].");
    }

    std::string url(const std::string& vhost, const std::string& user = "app") const {
        return "amqp://" + user + "@127.0.0.1:" + std::to_string(target_->amqp_port()) + "/" +
               vhost;
    }
    std::string tls_url(const std::string& authority, const std::string& vhost) const {
        return "amqps://" + authority + ":" + std::to_string(tls_port_.number()) + "/" + vhost;
    }

    Words arguments(const std::string& into, const Words& more) const {
        Words all{"restore",          "latest",          "--repository",
                  file("repository"), "--into",          into,
                  "--scratch",        directory_.path(), "--json"};
        all.insert(all.end(), more.begin(), more.end());
        return all;
    }

    static harness::ProcessOptions options(const std::string& input = {}) {
        return {.environment = {{"RABBITMQ_HOT_BACKUP_AMQP_PASSWORD", password}}, .input = input};
    }

    static harness::CliResult run(const Words& words, int exit_code,
                                  const std::string& input = {}) {
        auto result = harness::run_cli(words, options(input), 5min);
        INFO(result.output << result.error_output);
        CHECK_THAT(result.output + result.error_output, !Contains(password));
        REQUIRE(result.exit_code == exit_code);
        return result;
    }

    harness::CliResult restore(const std::string& into, const Words& more,
                               int exit_code = 0) const {
        return run(arguments(into, more), exit_code);
    }

private:
    void back_up() const {
        auto& source = source_broker();
        fill(source, "/", "backlog", "classic", backlog);
        fill(source, "/", "shop.quorum", "quorum", 300);
        fill(source, "/", "shop.stream", harness::has_streams() ? "stream" : "classic", 300);
        AmqpClient client(source.amqp_port());
        client.declare_exchange("dead", "fanout");
        client.declare_exchange("shop", "topic");
        client.declare_queue("shop.orders", orders_options);
        client.bind_queue("shop.orders", "shop", "order.#");
        client.send(
            "shop", "order.1", "plain",
            {.headers = {{"n", {std::int16_t{7}}}}, .expiration = "86400000", .message_id = "1"});
        client.send("shop", "order.2", "copied",
                    {.headers = {{"CC", {AmqpArray{{std::string("bystander")}}}}}});
        client.send("shop", "order.3", "signed", {.user_id = "guest"});
        client.declare_queue("large");
        for (const std::size_t size : {std::size_t{1}, size_limit + 1, size_limit}) {
            client.send("", "large", std::string(size, 'x'));
        }
        wait_for_confirms(client, 6);
        source.eval(R"(ok = rabbit_policy:set(<<"/">>, <<"cap">>, <<"^shop.orders">>,
                       [{<<"max-length">>, 99}], 0, <<"queues">>, <<>>).)");
        REQUIRE(harness::create_backup(source, file("repository")).exit_code == 0);
    }

    // Each has a CA of its own.
    void make_certificate(const std::string& name, const std::string& alternative) const {
        const auto openssl = [](const Words& words) {
            const auto made = harness::run("openssl", words);
            INFO(made.error_output);
            REQUIRE(made.exit_code == 0);
        };
        const auto request = [&](const std::string& of, const char* kind, const char* extension) {
            openssl({"req", kind, "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                     "-subj", "/CN=" + of, "-keyout", file(of + ".key"), "-out",
                     file(of + extension)});
        };
        request(name + "-ca", "-x509", ".pem");
        request(name, "-new", ".csr");
        harness::write_file(file(name + ".ext"),
                            "basicConstraints=CA:FALSE\nsubjectAltName=" + alternative + "\n");
        openssl({"x509", "-req", "-in", file(name + ".csr"), "-CA", file(name + "-ca.pem"),
                 "-CAkey", file(name + "-ca.key"), "-CAcreateserial", "-extfile",
                 file(name + ".ext"), "-out", file(name + ".pem")});
    }

    harness::TempDir directory_;
    harness::Port tls_port_;
    std::optional<harness::Broker> target_;
};

const Scene& scene_with_vhost(const std::string& vhost) {
    static const Scene scene;
    scene.add_vhost(vhost);
    return scene;
}

std::string error_of(const harness::CliResult& result) {
    return result.line("error").at("message");
}

std::set<std::string> values_of(const harness::CliResult& result, const char* type,
                                const char* key) {
    std::set<std::string> values;
    for (const auto& line : result.lines) {
        if (line["message_type"] == type) {
            values.insert(line.at(key).get<std::string>());
        }
    }
    return values;
}

nlohmann::json finding_of(const harness::CliResult& result, const std::string& name) {
    const auto found = std::ranges::find_if(result.lines, [&](const nlohmann::json& line) {
        return line["message_type"] == "definition" && line["name"] == name;
    });
    REQUIRE(found != result.lines.end());
    return *found;
}

// The bodies of fill() from `first` on are at `place` and behind it.
void check_bodies(const std::vector<harness::Delivery>& messages, std::size_t place,
                  std::size_t first, std::size_t total) {
    REQUIRE(messages.size() - place == total - first);
    std::size_t wrong = 0;
    for (auto n = first; n < total; ++n) {
        wrong += messages[place + n - first].body == body(n) ? 0U : 1U;
    }
    CHECK(wrong == 0);
}

}  // namespace

TEST_CASE("queues of every type come back over AMQP, and the plan says what does not") {
    const auto& scene = scene_with_vhost("all");
    AmqpClient client(scene.target().amqp_port(), "all");
    client.declare_queue("bystander", of_type("classic"));
    const auto planned = scene.restore(scene.url("all"), {"--queue", "shop.*", "--dry-run"});
    auto topics = values_of(planned, "not_kept", "topic");
    CHECK((topics.erase("streams") == 1) == harness::has_streams());
    CHECK(topics == std::set<std::string>{"exchange_state", "policies", "properties",
                                          "protocol_fields", "routing", "times"});
    CHECK(finding_of(planned, "cap")["state"] == "withheld");

    const auto restored =
        scene.restore(scene.url("all"), {"--queue", "shop.*", "--no-keep-deadlines"});
    CHECK(restored.line("summary")["declared"] == 6);
    CHECK(restored.line("summary")["messages"] == 603);
    CHECK(restored.line("queue")["renamed"] == 2);
    CHECK(count(scene.target(), "all", "bystander") == 0);
    check_bodies(consume_all(scene.target(), "all", "shop.quorum"), 0, 0, 300);
    const auto in_stream = harness::has_streams() ? std::optional<std::size_t>(300) : std::nullopt;
    check_bodies(consume_all(scene.target(), "all", "shop.stream", in_stream), 0, 0, 300);

    const auto orders = consume_all(scene.target(), "all", "shop.orders");
    REQUIRE(orders.size() == 3);
    CHECK(orders[0].properties ==
          consume_all(source_broker(), "/", "shop.orders").at(0).properties);
    CHECK(orders[0].routing_key == "order.1");
    CHECK_THAT(orders[1].properties, Contains("x-original-CC"));
    CHECK_THAT(orders[2].properties, Contains("x-original-user-id"));

    // The broker refuses a declaration that differs.
    auto classic = orders_options;
    classic.arguments.push_back({"x-queue-type", {std::string("classic")}});
    CHECK_NOTHROW(client.declare_queue("shop.orders", classic));
    AmqpClient(scene.target().amqp_port(), "all").publish("shop", "order.4", "routed");
    CHECK(count(scene.target(), "all", "shop.orders") == 1);
    const auto again = scene.restore(scene.url("all"), {"--queue", "shop.*", "--definitions-only"});
    for (const char* name : {"shop", "dead", "shop.orders", "shop.quorum", "shop.stream"}) {
        CHECK(finding_of(again, name)["state"] == "same");
    }
    scene.restore(scene.url("all"), {"--queue", "shop.orders", "--if-empty"}, 1);

    scene.restore(scene.url("all", "guest:guest"),
                  {"--queue", "shop.orders", "--as", "one", "--keep-dead-lettering", "--grep",
                   "signed", "--queue-type", "quorum"});
    CHECK_NOTHROW(client.declare_queue(
        "one", {.arguments = {{"x-queue-type", {std::string("quorum")}},
                              {"x-dead-letter-exchange", {std::string("dead")}}}}));
    const auto one = consume_all(scene.target(), "all", "one");
    REQUIRE(one.size() == 1);
    CHECK(hot_backup::BasicProperties::decode(one[0].properties).user_id == "guest");
}

TEST_CASE("what exists is left alone over AMQP, and needs no configure permission") {
    const auto& scene = scene_with_vhost("there");
    AmqpClient client(scene.target().amqp_port(), "there");
    client.declare_queue("shop.orders", of_type("classic"));
    client.declare_exchange("shop", "direct");
    client.declare_exchange("dead", "fanout");
    const auto planned = scene.restore(scene.url("there"), {"--queue", "shop.orders", "--dry-run"});
    CHECK(finding_of(planned, "shop.orders")["state"] == "differs");
    CHECK(finding_of(planned, "shop")["state"] == "differs");

    CHECK_THAT(error_of(scene.restore(scene.url("there", "writer"), {"--queue", "shop.orders"}, 1)),
               Contains("the exchange that keeps the routing keys was refused"));
    const auto restored = scene.restore(scene.url("there", "writer"),
                                        {"--queue", "shop.orders", "--default-exchange"});
    CHECK_THAT(finding_of(restored, "shop.orders")["detail"], Contains("not compared"));
    CHECK(count(scene.target(), "there", "shop.orders") == 3);
    CHECK_THAT(error_of(scene.restore(scene.url("there", "writer"), {"--queue", "large"}, 1)),
               Contains("ACCESS_REFUSED"));

    client.declare_queue("large", of_type("quorum"));
    CHECK_THAT(error_of(scene.restore(scene.url("there"), {"--queue", "large"}, 2)),
               Contains("is a quorum queue"));
}

TEST_CASE("a message over the broker's limit is named, and the others arrive once") {
    const auto& scene = scene_with_vhost("limit");
    for (int run = 0; run < 2; ++run) {
        const auto result = scene.restore(scene.url("limit"), {"--queue", "large"}, 1);
        CHECK_THAT(error_of(result), Contains("all but message 2 "));
        CHECK(result.line("summary")["messages"] == 2);
    }
    const auto messages = consume_all(scene.target(), "limit", "large");
    REQUIRE(messages.size() == 2);
    CHECK(messages[1].body == std::string(size_limit, 'x'));
}

TEST_CASE("a restore over AMQP goes on exactly behind what a full queue accepted") {
    const auto& scene = scene_with_vhost("full");
    AmqpClient(scene.target().amqp_port(), "full")
        .declare_queue("backlog", {.arguments = {{"x-queue-type", {std::string("classic")}},
                                                 {"x-max-length", {std::int32_t{1500}}},
                                                 {"x-overflow", {std::string("reject-publish")}}}});
    Words part{"--queue", "backlog", "--message", "1-2500"};
    CHECK_THAT(error_of(scene.restore(scene.url("full"), part, 1)), Contains("gets nothing"));
    part.emplace_back("--allow-eviction");
    CHECK_THAT(error_of(scene.restore(scene.url("full"), part, 1)), Contains("rejects messages"));
    check_bodies(consume_all(scene.target(), "full", "backlog"), 0, 0, 1500);
    const auto summary = scene.restore(scene.url("full"), part, 1).line("summary");
    CHECK(summary["earlier"] == 1500);
    CHECK(summary["doubtful"] == 0);
    CHECK_THAT(summary["warnings"].dump(), Contains("had only 0 of the 1500 messages"));
    check_bodies(consume_all(scene.target(), "full", "backlog"), 0, 1500, 2500);
}

TEST_CASE("a restore over AMQP that was cut off goes on, and names what may be there twice") {
    const int signal = GENERATE(SIGKILL, SIGINT);
    const auto vhost = "cut" + std::to_string(signal);
    const auto& scene = scene_with_vhost(vhost);
    AmqpClient(scene.target().amqp_port(), vhost).declare_queue("backlog", of_type("classic"));
    const Words queue{"--queue", "backlog", "--journal", scene.file(vhost)};
    auto slowly = scene.arguments(scene.url(vhost), queue);
    slowly.insert(slowly.end(), {"--rate-limit", "500kB"});
    harness::Process first(harness::cli_path(), slowly, Scene::options());
    harness::wait_for("the first batches", 2min,
                      [&] { return count(scene.target(), vhost, "backlog") > 1500; });
    first.signal(signal);
    REQUIRE(first.wait().exit_code != 0);
    CHECK_THAT(harness::read_file(scene.file(vhost)), !Contains(password));

    auto resuming = queue;
    if (signal == SIGKILL) {
        CHECK_THAT(scene.restore(scene.url(vhost), queue, 1).line("error").at("hint"),
                   Contains("--append"));
        resuming.emplace_back("--append");
    }
    const auto outcome = scene.restore(scene.url(vhost), resuming).line("queue");
    auto messages = consume_all(scene.target(), vhost, "backlog");
    const std::size_t earlier = outcome["earlier"];
    const std::size_t doubtful =
        outcome["doubtful_end"].get<std::size_t>() - outcome["doubtful_begin"].get<std::size_t>();
    CHECK(earlier > 0);
    CHECK((doubtful == 0) == (signal == SIGINT));
    REQUIRE(messages.size() >= backlog);
    const auto twice = messages.size() - backlog;
    CHECK(twice <= doubtful);
    check_bodies(messages, earlier + twice, earlier, backlog);
    messages.resize(earlier + twice);
    check_bodies(messages, 0, 0, earlier + twice);
}

TEST_CASE("a restore over AMQP waits during an alarm, and notices that its queue is deleted") {
    const auto& scene = scene_with_vhost("alarm");
    const auto arguments = scene.arguments(scene.url("alarm"), {"--queue", "backlog", "--append"});
    const bool deleted = GENERATE(false, true);
    scene.target().eval("rabbit_alarm:set_alarm({{resource_limit, disk, node()}, []}).");
    harness::Process restore(harness::cli_path(), arguments, Scene::options());
    harness::wait_for("it to say so", 2min, [&] {
        return restore.output().find(R"("alarms":["disk"])") != std::string::npos;
    });
    if (deleted) {
        AmqpClient(scene.target().amqp_port(), "alarm").delete_queue("backlog");
    }
    scene.target().eval("rabbit_alarm:clear_alarm({resource_limit, disk, node()}).");
    const auto& result = restore.wait(2min);
    INFO(result.output);
    REQUIRE(result.exit_code == (deleted ? 1 : 0));
    if (deleted) {
        CHECK_THAT(result.output, Contains("the broker returned its messages"));
        scene.restore(scene.url("alarm"), {"--queue", "backlog", "--append"});
    }
    check_bodies(consume_all(scene.target(), "alarm", "backlog"), 0, 0, backlog);
}

TEST_CASE("amqps verifies the certificate and the host name, and can log in with a certificate") {
    const auto& scene = scene_with_vhost("tls");
    const Words trusting{"--queue", "backlog", "--amqp-ca-file", scene.file("server-ca.pem")};
    CHECK_THAT(error_of(scene.restore(
                   scene.tls_url("app@localhost", "tls"),
                   {"--queue", "backlog", "--amqp-ca-file", scene.file("app-ca.pem")}, 12)),
               Contains("is not trusted"));
    CHECK_THAT(
        error_of(scene.restore(scene.tls_url("app@localhost", "tls"), {"--queue", "backlog"}, 12)),
        Contains("is not trusted"));
    CHECK_THAT(error_of(scene.restore(scene.tls_url("app@127.0.0.1", "tls"), trusting, 12)),
               Contains("mismatch"));
    scene.restore(scene.tls_url("app@localhost", "tls"), trusting);
    check_bodies(consume_all(scene.target(), "tls", "backlog"), 0, 0, backlog);

    Scene::run(
        {"import", "--json", "--queue", "backlog", "--into", scene.tls_url("localhost", "tls"),
         "--amqp-ca-file", scene.file("server-ca.pem"), "--amqp-cert-file", scene.file("app.pem"),
         "--amqp-key-file", scene.file("app.key")},
        0, R"({"body":"hello"})");
    CHECK(count(scene.target(), "tls", "backlog") == 1);
}

TEST_CASE("import over AMQP says up to which line the queue has the messages") {
    const auto& scene = scene_with_vhost("lines");
    const Words words{"import",
                      "--json",
                      "--queue",
                      "lines/q",
                      "--into",
                      scene.url(""),
                      "--amqp-password-file",
                      scene.file("password")};
    CHECK_THAT(error_of(Scene::run(words, 2)), Contains("has no queue q in vhost lines"));
    AmqpClient(scene.target().amqp_port(), "lines").declare_queue("q");
    const std::string small = "{\"body\":\"small\"}\n";
    CHECK(Scene::run(words, 0, small + small).line("summary")["messages"] == 2);
    std::string wide = R"({"body":"x","properties":{"headers":{"a":[)";
    while (wide.size() < 600'000) {
        wide += "1,";
    }
    CHECK_THAT(error_of(Scene::run(words, 1, wide + "never parsed]}}}")), Contains("frame_max"));
    const auto large = "{\"body\":\"" + std::string(size_limit + 1, 'x') + "\"}\n";
    CHECK_THAT(error_of(Scene::run(words, 1, small + large + small)),
               Contains("line 2: the broker refused it") &&
                   Catch::EndsWith("has the messages up to line 1"));
    CHECK(count(scene.target(), "lines", "q") == 3);
    auto encoded = words;
    encoded[3] = "%2F/none";
    encoded[5] = scene.url("lines");
    CHECK_THAT(error_of(Scene::run(encoded, 2)), Contains("//none is in the default vhost"));
}

TEST_CASE("mistakes with an AMQP URL get one error, without the password") {
    const auto& scene = scene_with_vhost("mistakes");
    const auto url = scene.url("mistakes", "app:" + password);
    const Words queue{"--queue", "large", "--dry-run"};
    CHECK_THAT(scene.restore(url, queue).line("summary")["warnings"].dump(),
               Contains("password in the URL"));
    CHECK_THAT(error_of(scene.restore(url, {"--everything"}, 2)), Contains("needs the plugin"));
    CHECK_THAT(error_of(scene.restore(url, {"--all", "--to-vhost", "other"}, 2)),
               Contains("the URL names vhost mistakes"));
    CHECK_THAT(error_of(scene.restore(url + "?x", queue, 2)), Contains("not a valid AMQP URL"));
    CHECK_THAT(error_of(scene.restore(url + "-none", queue, 12)), Contains("NOT_ALLOWED"));
    CHECK_THAT(error_of(scene.restore(scene.url("mistakes", "app:x" + password), queue, 12)),
               Contains("ACCESS_REFUSED"));
    scene.restore(url, {"--all", url}, 2);
}

}  // namespace amqp_cases
