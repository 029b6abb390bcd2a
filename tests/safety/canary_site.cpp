#include "tests/safety/canary_site.hpp"

#include "sidecar/base/text.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/quick_boot.hpp"
#include "tests/harness/time_zone.hpp"
#include "tests/management/support.hpp"

#include <catch2/catch.hpp>

namespace canaries {
namespace {

using harness::write_file;
using nlohmann::json;

void write_private_file(const std::filesystem::path& path, const std::string& content) {
    write_file(path, content);
    std::filesystem::permissions(path, std::filesystem::perms::owner_read);
}

}  // namespace

Site::Site()
    : proxy_([this](const StandInRequest&) {
          return StandInAnswer{.headers = {{"Content-Length", "0"}}, .tunnel_to = store_.port()};
      }),
      proxy_url_("http://proxy:" + search_.plant("proxy password") +
                 "@127.0.0.1:" + std::to_string(proxy_.port())) {
    store_.administer({"admin", "user", "add", "store", "backup", storage_key_});
    store_.administer({"admin", "policy", "attach", "store", "readwrite", "--user", "backup"});
    write_secret_files();
    broker_.emplace(broker_options());
    add_users_and_links();
    publish_orders();
}

void Site::write_secret_files() {
    write_private_file(in_ / "rabbitmq-env.conf",
                       "export RABBITMQ_ERLANG_COOKIE=" + cookie_ +
                           "\nexport AWS_ACCESS_KEY_ID=backup\nexport AWS_SECRET_ACCESS_KEY='" +
                           storage_key_ + "'\nexport HTTPS_PROXY=" + proxy_url_ + '\n');
    write_private_file(in_ / "url", webhook_.origin() + '/' + search_.plant("notification URL"));
    write_private_file(in_ / "password", search_.plant("repository password"));
    write_private_file(in_ / "wrong", search_.plant("wrong password"));

    REQUIRE(harness::run_cli({"key", "generate", "--key-file", in_ / "key"}).exit_code == 0);
    const auto key_file = harness::read_file(in_ / "key");
    const auto lines = hot_backup::trimmed(key_file, "\n");
    search_.watch("encryption key", std::string(lines.substr(lines.rfind('\n') + 1)));
}

harness::BrokerOptions Site::broker_options() {
    const auto password = [this] { return search_.plant("configured password"); };
    harness::BrokerOptions options{
        .plugins = {"rabbitmq_management", "rabbitmq_shovel", "rabbitmq_federation"},
        // Compression would hide a canary from the search.
        .configuration = "hot_backup.compression = none\nssl_options.password = " + password() +
                         "\n# default_pass = " + password() + '\n',
        .application_settings = {{"rabbitmq_auth_backend_ldap",
                                  {R"({other_bind, {"cn=admin", ")" + password() + "\"}}"}}},
        .environment = store_.environment(),
        .cookie = cookie_,
        // With a launcher, the default is the system's package.
        .release = harness::rabbitmq_home()};
    const harness::Environment own{
        {"AWS_ACCESS_KEY_ID", "backup"},
        {"AWS_SECRET_ACCESS_KEY", storage_key_},
        // A loopback address, but not one that bypasses the proxy.
        {"AWS_ENDPOINT_URL_S3", "https://[::ffff:127.0.0.1]:" + std::to_string(store_.port())},
        {"HTTPS_PROXY", proxy_url_},
        {"RABBITMQ_CONF_ENV_FILE", in_ / "rabbitmq-env.conf"},
        {"TZ", harness::zone_at_noon()},
        {"TMPDIR", temporary_.path()},
        {"RABBITMQ_HOT_BACKUP_CACHE_DIR", temporary_ / "cache"},
        {"IN", in_.path()},
        {"OUT", out_.path()},
        {"BUCKET", "s3://backups/" + search_.plant("setting")}};
    for (const auto& [name, value] : own) {
        options.environment[name] = value;
    }
    harness::boot_quickly(harness::rabbitmq_home(), tools_.path(), options);
    // Records the arguments of every process below the broker and below each command. rabbitmqctl
    // only calls the broker, and is very slow when it is traced.
    options.launcher = {"sh", "-c",
                        R"(case "$*" in *" rabbitmqctl "*) exec "$@";; esac
                           exec strace -D -f --seccomp-bpf -qq -s 200000 -e trace=execve \
                               -e signal=none -A -o "$0" "$@")",
                        tools_ / "processes"};
    return options;
}

void Site::administer(const std::string& method, const std::string& path, const json& body) const {
    const auto response = harness::HttpClient(broker_->management_port())
                              .request(method, "/api" + path, body.is_null() ? "" : body.dump());
    INFO(method << ' ' << path << ": " << response.body);
    REQUIRE(response.status < 300);
}

void Site::add_users_and_links() {
    const auto add_user = [this](const std::string& name, const std::string& tags) {
        const auto password = search_.plant("user's password");
        administer("PUT", "/users/" + name, {{"password", password}, {"tags", tags}});
        administer("PUT", "/permissions/%2F/" + name,
                   {{"configure", ".*"}, {"write", ".*"}, {"read", ".*"}});
        write_private_file(in_ / name, password);
        return harness::HttpClient(broker_->management_port(), {{name, password}});
    };
    administrator_ = add_user("operator", "administrator");
    other_user_ = add_user("colleague", "management,policymaker,monitoring");

    const auto hash = hot_backup::to_base64(search_.plant("password hash") + "of 36 bytes.");
    administer("PUT", "/users/imported", {{"password_hash", hash}, {"tags", ""}});
    set_shovel("first");
    administer("PUT", "/parameters/federation-upstream/%2F/east",
               {{"value", {{"uri", link_uri("upstream", "upstream's password")}}}});
}

// The login works, because RabbitMQ itself may log the URI of a link that fails.
std::string Site::link_uri(const std::string& user, const std::string& kind) {
    const auto password = search_.plant(kind);
    administer("PUT", "/users/" + user, {{"password", password}, {"tags", ""}});
    administer("PUT", "/permissions/%2F/" + user,
               {{"configure", ".*"}, {"write", ".*"}, {"read", ".*"}});
    return "amqp://" + user + ':' + password + "@127.0.0.1:" + std::to_string(broker_->amqp_port());
}

void Site::set_shovel(const std::string& user) {
    const auto uri = link_uri(user, "shovel's password");
    administer(
        "PUT", "/parameters/shovel/%2F/move",
        {{"value",
          {{"src-uri", uri}, {"src-queue", "from"}, {"dest-uri", uri}, {"dest-queue", "to"}}}});
}

void Site::change_shovel() {
    set_shovel("second");
}

void Site::publish_orders() {
    harness::AmqpClient client(broker_->amqp_port());
    client.declare_queue("orders");
    client.declare_queue("imported");
    for (const bool persistent : {true, false}) {
        administer("POST", "/exchanges/%2F/amq.default/publish",
                   {{"routing_key", "orders"},
                    {"payload", "order " + search_.plant("message") + ' ' + filter_text_},
                    {"payload_encoding", "string"},
                    {"properties",
                     {{"delivery_mode", persistent ? 2 : 1},
                      {"message_id", filter_text_},
                      {"headers", {{"customer", filter_text_}}}}}});
    }
}

json Site::message_filter() const {
    return {{"grep", filter_text_},
            {"header", {"customer=" + filter_text_}},
            {"property", {"message_id=" + filter_text_}},
            {"only_ids", {filter_text_}}};
}

void Site::have_an_accident() {
    administer("DELETE", "/parameters/shovel/%2F/move");
    administer("DELETE", "/parameters/federation-upstream/%2F/east");
    administer("DELETE", "/users/imported");
    administer("DELETE", "/queues/%2F/orders/contents");
}

harness::Result Site::run(const std::string& place, const std::string& line) {
    auto result = broker_->shell(line, harness::default_deadline);
    search_.scan(place, result.output, line);
    search_.scan("standard error", result.error_output, line);
    search_.scan_files("temporary files", temporary_.path());
    return result;
}

harness::HttpResponse Site::request(const std::string& place, const harness::HttpClient& client,
                                    const std::string& method, const std::string& path,
                                    const json& body) {
    auto response = client.request(method, path, body.is_null() ? "" : body.dump());
    search_.scan(place, response.body, method + ' ' + path);
    search_.scan("HTTP headers", json(response.headers).dump(), method + ' ' + path);
    return response;
}

void Site::await_jobs() {
    constexpr int requests_between_searches = 20;
    int requests = 0;
    harness::wait_for("the end of all jobs", [&] {
        if (++requests % requests_between_searches == 0) {
            search_.scan_files("files of a running job", temporary_.path());
        }
        // A round has work before and between its jobs.
        return broker_
            ->eval(
                "not rabbit_hot_backup_schedule:is_busy() andalso "
                "rabbit_hot_backup_jobs:running() =:= [].")
            .is_atom("true");
    });
    search_.scan_files("temporary files", temporary_.path());
}

void Site::leak_on_purpose() {
    const auto canary = search_.plant("control");
    write_file(in_ / "control", "x" + canary);
    broker_->eval("Canary = <<\"" + canary + R"(">>,
        logger:error("~w", [Canary]),
        Port = open_port({spawn_executable, "/bin/true"}, [{args, [Canary]}, exit_status]),
        receive {Port, {exit_status, _}} -> ok end.)");
    store_.administer({"cp", in_ / "control", "store/backups/control"});
    const auto origin = webhook_.origin();
    const auto port = std::stoi(origin.substr(origin.rfind(':') + 1));
    const harness::HttpClient sender(static_cast<std::uint16_t>(port), {{"user", canary}});
    const harness::HttpDownload notification(sender, "/");
    run("control",
        R"(base64 "$IN/control" | tee "$TMPDIR/leak" "$OUT/leak" leak; cat "$IN/control" >&2)");
}

void Site::search_surroundings() {
    search_.scan("log", management_tests::settled_log(*broker_));
    search_.scan_files("process arguments", tools_ / "processes");
    search_.scan_files("bucket", objects_.path(), {objects_ / ".minio.sys"});
    search_.scan_files("temporary files", temporary_.path());
    search_.scan_files("unencrypted backup", broker_->repository());
    search_.scan_files("unencrypted backup", out_.path());
    for (const auto& notification : webhook_.received()) {
        search_.scan("notification", notification.body + json(notification.headers).dump());
    }

    const auto& machine = broker_->directory();
    const auto stored_secrets = broker_->data_directory().string() + "-backup_secrets";
    search_.scan_files("setup's private directory", stored_secrets);
    search_.scan_files(
        "other files", machine,
        {broker_->repository(), broker_->data_directory(), stored_secrets, broker_->cookie_file(),
         machine / "rabbitmq.conf", machine / "advanced.config", machine / "log"});
    search_.scan_files("data directory", broker_->data_directory());
}

}  // namespace canaries
