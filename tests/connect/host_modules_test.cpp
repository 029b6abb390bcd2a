// The static program loads no module of its host. Every command runs under strace in a root with
// Debian 13's libraries, whose nsswitch.conf lists modules for every kind of name.
#include "sidecar/cli/commands.hpp"
#include "tests/connect/private_machine.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"

#include <catch2/catch.hpp>

#include <set>
#include <sstream>

namespace host_modules_cases {

using namespace connect_tests;
using Words = std::vector<std::string>;

namespace {

struct Traced {
    harness::Result result;
    Words modules;  // the attempts to open one, as strace shows them
};

class ForeignHost {
public:
    ForeignHost() {
        for (const std::filesystem::path shared :
             {std::string("/dev"), std::string("/proc"), harness::built_path(""),
              std::filesystem::temp_directory_path().string()}) {
            std::filesystem::create_directories(root_ / shared.relative_path());
            bind_mount(shared, root_ / shared.relative_path());
        }
        std::filesystem::create_directories(root_ / "etc");
        bind_mount(etc_.path(), root_ / "etc");
        harness::write_file(etc_ / "hosts", "127.0.0.1 localhost\n");
        harness::write_file(etc_ / "resolv.conf", harness::read_file("/etc/resolv.conf"));
        harness::write_file(etc_ / "nsswitch.conf",
                            "hosts: files myhostname resolve dns\n"
                            "passwd: systemd files\n"
                            "group: systemd files\n"
                            "services: hesiod files\n");
    }

    Traced run(const std::string& program, const Words& arguments,
               const harness::ProcessOptions& options = {}) const {
        const auto log = etc_ / "strace";
        Words all{"-f",     "-qq", "-e",   "trace=execve,open,openat", "-o", log,
                  "chroot", root_, program};
        all.insert(all.end(), arguments.begin(), arguments.end());
        Traced traced{harness::run("strace", all, options, std::chrono::minutes(2)), {}};
        // What comes before is chroot's own.
        const auto calls = harness::read_file(log);
        const auto start = calls.find("execve(\"" + program);
        REQUIRE(start != std::string::npos);
        std::istringstream lines(calls.substr(start));
        for (std::string line; std::getline(lines, line);) {
            const auto has = [&](const char* text) { return line.find(text) != line.npos; };
            if (has(" open") && (has(".so\"") || has(".so.") || has("openssl.cnf"))) {
                traced.modules.push_back(line);
            }
        }
        return traced;
    }

private:
    std::filesystem::path root_ = modules_directory("foreign");
    harness::TempDir etc_;
    PrivateMachine machine_;
};

// Also the hidden ones.
std::set<std::string> all_commands() {
    CLI::App app;
    const hot_backup::Commands commands(app, "");
    std::set<std::string> names;
    for (const auto* command : app.get_subcommands([](const CLI::App*) { return true; })) {
        names.insert(command->get_name());
    }
    return names;
}

struct Row {
    std::string line;  // @ stands for a directory, and NODE for the broker
    int exit_code = 0;
    std::string input = "";
};

// In this order. An unknown host, user or group makes the C library try all its sources.
const std::vector<Row> rows{
    {"version"},
    {"help"},
    {"completion bash"},
    {"create"},
    {"create"},
    {"create --node a@unknown", 12},
    {"list"},
    {"list --repository s3://bucket/prefix", 1},
    {"status"},
    {"check"},
    {"setup --dry-run"},
    {"run-now"},
    {"show latest"},
    {"verify latest"},
    {"diff latest latest"},
    {"history --queue orders"},
    {"search first"},
    {"messages latest --queue orders"},
    {"definitions latest"},
    {"undo"},
    {"restore latest --queue orders"},
    {"restore latest --target-dir @/node --owner unknown", 2},
    {"restore latest --target-dir @/node --owner 1234:unknown", 2},
    {"import --queue orders", 0, R"({"body": "second"})"},
    {"import --queue orders --into amqps://guest@unknown", 12, R"({"body": "third"})"},
    {"journals"},
    {"recover s3://bucket/prefix --rehearse", 1},
    {"recover-cluster --lost b@unknown"},
    {"standby status", 2},
    {"copy --to @/copy"},
    {"archive latest --output @/backup.tar"},
    {"protect latest"},
    {"unprotect latest"},
    {"note latest --text checked"},
    {"tag latest --add checked"},
    {"prune --keep-last 2"},
    {"delete latest"},
    {"key generate --key-file @/key"},
    {"unlock"},
    {"upgrade-repository", 0},

    {"complete-names backups"},
    {"relay --repository @/copy"},
    {"port", 12},
    {"controller"},
    {"fingerprint", 1, "{}"},
    {"worker", 0, R"({"request": "survey", "fields": {"node": "NODE", "locations": []}})"},
    {"worker", 0,
     R"({"request": "probe", "fields": {"setting": "copy_to", "location": "@/probed", )"
     R"("writes": true}})"},
    {"worker", 1,
     R"({"request": "notify", "fields": {"url": "https://unknown/hook", )"
     R"("event": {"outcome": "done"}}})"},
};

std::string replaced(std::string text, const std::string& from, const std::string& to) {
    const auto at = text.find(from);
    return at == std::string::npos ? text : text.replace(at, from.size(), to);
}

Words words_of(const std::string& line) {
    std::istringstream stream(line);
    return {std::istream_iterator<std::string>(stream), {}};
}

}  // namespace

TEST_CASE("every command has a row") {
    std::set<std::string> in_rows;
    for (const auto& row : rows) {
        in_rows.insert(words_of(row.line).front());
    }
    CHECK(in_rows == all_commands());
}

TEST_CASE("no module is loaded on any host") {
    const ForeignHost host;

    // Whatever function a later version of the program or of a library calls.
    for (const std::string kind :
         {"hostid", "hosts", "idn", "passwd", "group", "services", "iconv", "provider", "dlopen"}) {
        CAPTURE(kind);
        const auto control =
            host.run(harness::built_path("tests/connect/module_user_control"), {kind});
        CHECK_FALSE(control.modules.empty());
        auto [result, modules] = host.run(harness::built_path("tests/connect/module_user"), {kind});
        CHECK(result.exit_code == 0);
        CHECK(modules == Words());
    }

    const harness::Broker broker;
    {
        harness::AmqpClient client(broker.amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", "first");
    }
    const harness::TempDir files;
    auto options = broker.client_options();
    options.environment.merge(harness::Environment{
        {"RABBITMQ_NODENAME", broker.node()},
        {"RABBITMQ_HOT_BACKUP_AMQP_PASSWORD", "guest"},
        {"TMPDIR", files.path().string()},
        {"SSL_CERT_FILE", (files / "authorities.pem").string()},
        {"AWS_ENDPOINT_URL", "https://unknown"},
        {"AWS_REGION", "test"},
        {"AWS_ACCESS_KEY_ID", "test"},
        {"AWS_SECRET_ACCESS_KEY", "test"},
        {"AWS_MAX_ATTEMPTS", "1"},
    });
    std::filesystem::copy_file("/etc/ssl/certs/ca-certificates.crt", files / "authorities.pem");
    const auto expanded = [&](const std::string& text) {
        return replaced(replaced(text, "@/", files.path().string() + '/'), "NODE", broker.node());
    };
    for (const auto& row : rows) {
        options.input = expanded(row.input);
        const auto [result, modules] =
            host.run(harness::cli_path(), words_of(expanded(row.line)), options);
        INFO(row.line << '\n' << result.output.substr(0, 2000) << result.error_output);
        CHECK(result.exit_code == row.exit_code);
        CHECK(modules == Words());
    }
}

}  // namespace host_modules_cases
