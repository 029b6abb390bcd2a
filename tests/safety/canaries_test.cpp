// No secret leaks: docs/reference/production.md, "Secrets". Runs every command and route on a
// broker whose secrets are canaries, and searches everything that they leave behind.
#include "sidecar/base/pattern.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/safety/canary_site.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace canaries {
namespace {

using Catch::Contains;
using nlohmann::json;
using Names = std::set<std::string>;

const std::string api = "/api/hot-backup";
const std::string not_administrator = "answer to a user who is not an administrator";

Names operator+(Names names, const Names& more) {
    names.insert(more.begin(), more.end());
    return names;
}

// The only places where a kind of secret may appear. Every other kind may appear nowhere.
std::map<std::string, Names> allowed_places() {
    const Names backup{"unencrypted backup", "GET /backups/{id}/download",
                       "files of a running job"};
    const auto messages = backup + Names{"data directory", "messages", "search", "POST /search",
                                         "POST /backups/{id}/messages"};
    const auto definitions =
        backup + Names{"data directory", "definitions", "GET /backups/{id}/definitions"};
    const std::string setup = "setup's private directory";
    return {{"message", messages},
            {"search text", messages},
            {"shovel's password", definitions},
            {"upstream's password", definitions},
            {"password hash", definitions},
            {"configured password", backup},
            {"proxy password", backup},
            {"notification URL", {setup}},
            {"storage key", {setup}},
            {"encryption key", {setup, "key export"}}};
}

struct Command {
    std::string name;
    std::string arguments = {};
    bool succeeds = true;
    std::string variables = {};
};

// In the order in which they run. $FIRST is a backup from before the accident.
const std::vector<Command> program_commands{
    {"setup", "--dry-run"},
    {"setup", "--print-config"},
    {"check"},
    {"status"},
    {"create"},
    {"list"},
    {"show", "$FIRST --all"},
    {"show", "$FIRST --list configuration"},
    {"show", "$FIRST --list files"},
    {"show", "$FIRST --list log"},
    {"diff", "$FIRST"},
    {"history", "--queue orders"},
    {"search", "order"},
    {"messages", "$FIRST --queue orders"},
    {"definitions", "$FIRST --output $OUT/definitions$$.json"},
    {"undo", "--all --since $BEGIN --restore-access --dry-run"},
    {"undo", "--all --since $BEGIN --yes --restore-access"},
    {"restore", "$FIRST --everything --missing --dry-run"},
    {"restore", "$FIRST --everything --missing"},
    {"restore",
     "$FIRST --target-dir $OUT/restored$$/$RABBITMQ_NODENAME --beside-cluster --hold-links"},
    {"import", "--queue imported $OUT/messages"},
    {"import", "--queue imported $OUT/messages --into $URL --amqp-password-file $IN/operator"},
    {"import", "--queue imported $OUT/messages --into $URL --amqp-password-file $IN/wrong", false},
    {"journals"},
    {"verify", "--all"},
    {"list", "-r $BUCKET --key-file $IN/key"},
    {"list", "-r $IN/broker.recovery"},
    {"list", "-r $BUCKET --key-file $IN/key", false, "HTTPS_PROXY=socks$HTTPS_PROXY"},
    {"list", "-r $BUCKET --key-file $IN/wrong", false},
    {"list", "-r $BUCKET --password-file $IN/wrong", false},
    {"status", "--cookie-file $IN/wrong --node $RABBITMQ_NODENAME"},
    {"copy", "$FIRST --to $BUCKET-2 --to-key-file $IN/key"},
    {"list", "-r $BUCKET-2 --key-file $IN/key", false, "AWS_SECRET_ACCESS_KEY=$(cat $IN/wrong)"},
    {"key", "list -r $BUCKET-2 --key-file $IN/key"},
    {"key", "rotate -r $BUCKET-2 --key-file $IN/key"},
    {"key", "add -r $BUCKET-2 --key-file $IN/key --new-password-file $IN/password"},
    {"key export", "-r $BUCKET-2 --key-file $IN/key"},
    {"archive", "$FIRST --output $OUT/backup$$.tar"},
    {"protect", "$FIRST"},
    {"unprotect", "$FIRST"},
    {"note", "$FIRST --text seen"},
    {"tag", "$FIRST --add seen"},
    {"delete", "$FIRST --dry-run"},
    {"prune", "--keep-last 1 --dry-run"},
    {"unlock"},
    {"upgrade-repository"},
    {"standby", "status", false},
    {"recover", "$IN/broker.recovery --rehearse", false},
    {"recover-cluster", "--lost other@localhost --dry-run"},
    {"run-now"},
    {"completion", "bash"},
    {"version"},
    {"help"}};

const std::vector<Command> rabbitmqctl_commands{
    {"hot_backup"},
    {"hot_backup_status"},
    {"list_hot_backups"},
    {"verify_hot_backup"},
    {"restore_queue", "orders --backup $FIRST --as copied"},
    {"hot_backup_undo", "--all --since $BEGIN --restore-access --dry-run"},
    {"protect_hot_backup", "$FIRST"},
    {"unprotect_hot_backup", "$FIRST"},
    {"set_hot_backup", "max_pause 300ms"},
    {"clear_hot_backup", "max_pause"},
    {"delete_hot_backup", "20000101T000000.000Z", false},
    {"hot_backup_standby", "rehearse", false}};

// These need a standby, a replaced broker, a failure or a running job. Their refusals are searched.
const Names refused_routes{"DELETE /jobs/{job}", "POST /standby/promote", "POST /standby/resume",
                           "POST /succession/review", "POST /succession/confirm"};

Names names_of(const std::vector<Command>& commands) {
    Names names;
    for (const auto& command : commands) {
        names.insert(command.name.substr(0, command.name.find(' ')));
    }
    return names;
}

Names commands_in_help(const std::string& help) {
    const auto listing = help.substr(0, help.find("Common options:"));
    Names names;
    for (const auto& line : hot_backup::Pattern(R"((?m)^  ([a-z-]+))", {}).find_all(listing)) {
        names.insert(line[1]);
    }
    return names;
}

Names commands_of_plugin() {
    const hot_backup::Pattern usage(
        R"re((?s)\nusage\(\) ->.*?"([a-z_]*hot_backups?\w*|\w+_queue))re", {});
    Names names;
    for (const auto& file :
         std::filesystem::directory_iterator(harness::source_path("plugin/cli"))) {
        if (file.path().native().ends_with("Command.erl")) {
            names.insert(usage.find_all(harness::read_file(file)).at(0).at(1));
        }
    }
    return names;
}

struct Route {
    std::string method;
    std::string path;  // below `api`, with placeholders
    std::string name() const { return method + ' ' + path; }
};

std::vector<Route> documented_routes() {
    const auto description = nlohmann::ordered_json::parse(
        harness::read_file(harness::source_path("docs/openapi.json")));
    std::vector<Route> routes;
    for (const auto& [path, operations] : description.at("paths").items()) {
        for (std::string method : {"GET", "POST", "PUT", "DELETE"}) {
            if (operations.contains(hot_backup::to_ascii_lower(method))) {
                routes.push_back({method, path.substr(std::string_view("/hot-backup").size())});
            }
        }
    }
    // A deleted backup leaves a gap that would fail the undo.
    std::ranges::stable_partition(routes,
                                  [](const Route& route) { return route.method != "DELETE"; });
    return routes;
}

class Tour {
public:
    void set_up() {
        // The repository is unencrypted, so the key is only for the copies.
        succeed("create", "rabbitmq-hot-backup create");
        succeed("setup",
                "rabbitmq-hot-backup setup -v --yes --no-continuous --copy-to $BUCKET "
                "--endpoint $AWS_ENDPOINT_URL_S3 --ca-file $AWS_CA_BUNDLE --credentials-from-env "
                "--key-file $IN/key --notify-url-file $IN/url "
                "--recovery-file $IN/broker.recovery");
        site_.await_jobs();
        first_ = new_backup();
        succeed("messages", "rabbitmq-hot-backup messages --queue orders > $OUT/messages");

        succeed("definitions", "rabbitmq-hot-backup definitions");

        site_.change_shovel();
        new_backup();
        CHECK_THAT(succeed("diff", "rabbitmq-hot-backup diff " + first_),
                   Contains("amqp://first:***@") && Contains("amqp://second:***(changed)@"));
        begin_ = hot_backup::to_text(hot_backup::now());
        site_.have_an_accident();
        site_.fail_notifications();
    }

    void run_program() {
        CHECK(names_of(program_commands) ==
              commands_in_help(succeed("help", "rabbitmq-hot-backup --help")));
        std::size_t number = 0;
        for (const auto& command : program_commands) {
            ++number;
            if (Names{"completion", "help", "version"}.contains(command.name)) {
                run("rabbitmq-hot-backup", command, "");
                continue;
            }
            if (harness::has_turn(number, 2)) {
                run("rabbitmq-hot-backup", command, "--verbose");
            }
            if (harness::has_turn(number + 1, 2)) {
                run("rabbitmq-hot-backup", command, "--json");
            }
        }
    }

    void run_rabbitmqctl() {
        CHECK(names_of(rabbitmqctl_commands) == commands_of_plugin());
        for (const auto& command : harness::sample_of(rabbitmqctl_commands, 6)) {
            run("rabbitmqctl", command, "");
        }
    }

    void request_routes() {
        site_.have_an_accident();
        for (const auto& route : documented_routes()) {
            INFO(route.name());
            site_.request(not_administrator, site_.other_user(), route.method, path_of(route),
                          body_of(route));
            const bool boots = route.path.ends_with("/drill");
            if (!boots || harness::has_turn(0, 2)) {
                request_as_administrator(route);
            }
        }
        // The jobs have kept their results.
        request_as_administrator({"GET", "/jobs"});
        for (const auto* path : {"/global-parameters", "/global-parameters/hot_backup"}) {
            site_.request(not_administrator, site_.other_user(), "GET", std::string("/api") + path);
        }
    }

    void check_sightings() {
        site_.leak_on_purpose();
        site_.search_surroundings();
        CHECK(site_.has_used_proxy());
        CHECK(site_.has_notified());
        CHECK(places_of("control") == Names{"control", "standard error", "log", "process arguments",
                                            "bucket", "temporary files", "unencrypted backup",
                                            "notification", "other files"});
        check_no_leak(allowed_places());

        // The secrets were really there, and the filters have worked.
        for (const auto& [kind, places] : allowed_places()) {
            INFO(kind);
            CHECK_FALSE(places_of(kind).empty());
        }
        for (const auto* place : {"POST /search", "POST /backups/{id}/messages",
                                  "GET /backups/{id}/download", "unencrypted backup"}) {
            INFO(place);
            CHECK(places_of("message").contains(place));
        }
    }

    // Earlier releases stored the cookie and the storage key in the same way.
    void inspect_backup_with_secrets() {
        const auto restore =
            "rabbitmq-hot-backup restore --beside-cluster --hold-links --target-dir ";
        CHECK_THAT(succeed("restore", restore + std::string("$OUT/a/$RABBITMQ_NODENAME")),
                   Contains("RABBITMQ_ERLANG_COOKIE, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY"));
        succeed("create", "rabbitmq-hot-backup create --secrets");
        site_.await_jobs();
        CHECK_THAT(succeed("show", "rabbitmq-hot-backup show --list configuration"),
                   Contains("RABBITMQ_ERLANG_COOKIE=(hidden)"));
        const auto backup = api + "/backups/latest";
        CHECK(
            site_.request("configuration", site_.administrator(), "GET", backup + "/configuration")
                .status == 200);
        for (const auto* method : {"POST", "GET"}) {
            const auto refusal =
                site_.request("refusal", site_.administrator(), method, backup + "/download");
            CHECK(refusal.status == 400);
            CHECK_THAT(refusal.body, Contains("RABBITMQ_ERLANG_COOKIE"));
        }
        check_no_leak(allowed_places());

        CHECK_THAT(succeed("restore", restore + std::string("$OUT/b/$RABBITMQ_NODENAME")),
                   !Contains("omitted"));
        succeed("restore", "cmp $IN/rabbitmq-env.conf $OUT/b/*-configuration/rabbitmq-env.conf");
    }

private:
    std::string succeed(const std::string& place, const std::string& line) {
        const auto result = site_.run(place, line);
        INFO(line << '\n' << result.error_output << result.output.substr(0, 1000));
        CHECK(result.exit_code == 0);
        return result.output;
    }

    void run(const std::string& program, const Command& command, const std::string& format) {
        const auto line =
            "BEGIN=" + begin_ + "; FIRST=" + first_ +
            "; URL=amqp://operator@127.0.0.1:" + std::to_string(site_.broker().amqp_port()) + "; " +
            command.variables + ' ' + program + ' ' + command.name + ' ' + command.arguments + ' ' +
            format;
        const auto result = site_.run(command.name, line);
        INFO(line << '\n' << result.error_output << result.output.substr(0, 1000));
        CHECK((result.exit_code == 0) == command.succeeds);
        site_.await_jobs();
    }

    std::string new_backup() {
        const auto lines = succeed("create", "rabbitmq-hot-backup create --json | tail -n 1");
        site_.await_jobs();
        INFO(lines);
        REQUIRE(json::parse(lines).contains("backup"));
        return json::parse(lines).at("backup");
    }

    std::string path_of(const Route& route) const {
        const std::map<std::string, std::string> values{
            {"{id}", first_}, {"{job}", job_}, {"{within}", "1"}, {"{unit}", "days"}};
        auto path = api + route.path;
        for (const auto& [placeholder, value] : values) {
            if (const auto at = path.find(placeholder); at != std::string::npos) {
                path.replace(at, placeholder.size(), value);
            }
        }
        return route.path == "/history" ? path + "?queue=orders" : path;
    }

    json body_of(const Route& route) const {
        const auto filtered = [this](json fields) {
            fields.update(site_.message_filter());
            return fields;
        };
        // By the end of the path.
        const std::map<std::string, json> bodies{
            {"/search", filtered(json::object())},
            {"/messages", filtered({{"queue", "orders"}})},
            {"/restore", filtered({{"queues", {"orders"}}, {"as", "filtered"}})},
            {"/restore/plan", filtered({{"all", true}, {"append", true}})},
            {"/undo", {{"all", true}, {"since", begin_}, {"restore_access", true}}},
            {"/undo/plan", {{"all", true}, {"since", begin_}, {"restore_access", true}}},
            {"/prune", {{"dry_run", true}, {"keep_last", 1}}},
            {"/setup", {{"dry_run", true}}},
            {"/confirm", {{"token", "0"}}}};
        if (route.method == "GET" || route.method == "DELETE") {
            return nullptr;
        }
        for (const auto& [ending, body] : bodies) {
            if (route.path.ends_with(ending)) {
                return body;
            }
        }
        return json::object();
    }

    void request_as_administrator(const Route& route) {
        const auto path = route.name() == "DELETE /backups/{id}" ? api + "/backups/" + new_backup()
                                                                 : path_of(route);
        const auto response =
            site_.request(route.name(), site_.administrator(), route.method, path, body_of(route));
        INFO(route.name() << ": " << response.status << ' ' << response.body.substr(0, 1000));
        CHECK((response.status >= 400) == refused_routes.contains(route.name()));
        site_.await_jobs();
        if (const auto location = response.header("location");
            location.find("/jobs/") != std::string::npos) {
            job_ = location.substr(location.rfind('/') + 1);
            const auto job =
                site_.request("job", site_.administrator(), "GET", api + "/jobs/" + job_);
            INFO(job.json().at("error"));
            CHECK(job.json().at("state") == "done");
        }
    }

    Names places_of(const std::string& kind) const {
        Names places;
        for (const auto& [place, text] : site_.search().sightings().at(kind)) {
            places.insert(place);
        }
        return places;
    }

    void check_no_leak(std::map<std::string, Names> allowed) const {
        for (const auto& [kind, sightings] : site_.search().sightings()) {
            for (const auto& [place, text] : sightings) {
                // A setting is no secret from those who administer the broker or the machine.
                const bool is_allowed =
                    kind == "setting" ? place != not_administrator : allowed[kind].contains(place);
                if (!is_allowed && kind != "control") {
                    FAIL_CHECK("the " << kind << " appears in: " << place << '\n' << text);
                }
            }
        }
    }

    Site site_;
    std::string first_;
    std::string begin_;  // a time before the accident
    std::string job_ = "1";
};

}  // namespace

TEST_CASE("a secret appears only in the places that are listed for it") {
    harness::S3Server::skip_unless_installed(harness::S3Product::minio);
    Tour tour;
    tour.set_up();
    tour.run_program();
    tour.run_rabbitmqctl();
    tour.request_routes();
    tour.check_sightings();
    tour.inspect_backup_with_secrets();
}

}  // namespace canaries
