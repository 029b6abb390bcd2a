// Runs the commands of each released manual as a script, and compares their exit statuses and
// effects with those of that release. The turns alternate between runs with and without a terminal.
//
// A line of VERSION.txt has, separated by tabs: the result without a terminal, the result with one
// at which nobody types, and the command. These files are frozen. To add a release, list its new
// commands with empty results, and run its case with HOT_BACKUP_RECORD=ITS_BUILD_DIRECTORY.
// Commands run on host a, unless they begin with `ssh HOST`, which boots that host's node.
#include "sidecar/base/environment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "tests/compatibility/machine.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/skip.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <iostream>
#include <map>
#include <regex>
#include <sstream>

namespace manuals_cases {

using namespace compatibility;
using namespace harness;
using namespace std::chrono_literals;

namespace {

std::optional<std::string> recorded_build() {
    return hot_backup::environment_value("HOT_BACKUP_RECORD");
}

BrokerOptions machine_options(const std::filesystem::path& files, const std::string& host) {
    std::filesystem::create_directory(files / host);
    BrokerOptions options{.plugins = {"rabbitmq_management"},
                          .configuration = "hot_backup.min_free_space = 0\n",
                          .environment = {{"TZ", zone_at_noon()}, {"TMPDIR", files.string()}},
                          .cookie = "manuals",
                          .repository = files / host / "rabbitmq"};
    if (const auto build = recorded_build()) {
        use_build(options, *build);
        options.release = "4.2.5";
    }
    return options;
}

const std::regex& compiled(const std::string& pattern) {
    static std::map<std::string, std::regex> patterns;
    return patterns.try_emplace(pattern, pattern).first->second;
}

enum class Terminal : bool { absent, present };

// The machines that a manual assumes.
class Machines {
public:
    Machines() {
        AmqpClient client(broker_.amqp_port());
        client.declare_queue("orders");
        for (const char* body : {"order 1001", "order 1002", "order 1042"}) {
            client.publish("", "orders", body);
        }
    }

    std::string run(const std::string& line, Terminal terminal) {
        std::smatch words;
        REQUIRE(std::regex_match(line, words, compiled(R"((?:ssh (\w+) )?(.*))")));
        const std::string host_name = words[1].matched ? words.str(1) : "a";
        auto& node = host(host_name);
        const std::string command = words[2];
        if (command.starts_with("systemctl")) {
            node.running() ? node.stop() : node.start();
            return effects(node);
        }
        if (command == "rabbitmqctl join_cluster rabbit@a") {
            join(node, broker_.node());
            return effects(node);
        }
        const auto build = recorded_build();
        const auto settings =
            node.running()
                ? ""
                : "export RABBITMQ_HOT_BACKUP_REPOSITORY=" + node.repository().string() + '\n';
        write_file(files_ / "script", settings +
                                          (build ? "PATH=" + *build + "/sidecar:$PATH\n" : "") +
                                          localize(command) + "\nexit $?\n");
        const auto script = "sh " + hot_backup::shell_word(files_ / "script");
        const auto result =
            node.shell(terminal == Terminal::present
                           ? "script -qec " + hot_backup::shell_word(script) + " /dev/null"
                           : script,
                       5min);
        output_ = result.output + result.error_output;
        return "exit " + std::to_string(result.exit_code) + ", " + effects(node);
    }

    const std::string& output() const { return output_; }

private:
    Broker& host(const std::string& name) {
        return hosts_.try_emplace(name, machine_options(files_.path(), name)).first->second;
    }

    std::vector<nlohmann::json> backups() const {
        auto lines = run_cli({"list", "--json", "-r", broker_.repository()}).lines;
        std::erase_if(lines, [](const auto& line) { return !line.contains("backup"); });
        return lines;
    }

    std::string localize(std::string command) const {
        const auto all = backups();
        std::vector<std::pair<std::string, std::string>> names{
            {"sudo |ssh elsewhere ", ""},
            {"amqps://app@broker.example.com/shop",
             "amqp://guest@127.0.0.1:" + std::to_string(broker_.amqp_port()) + "/%2F"},
            {"/opt/rabbitmq_server-NEW", rabbitmq_home()},
            {R"(\bID\b)", all.empty() ? "" : all.back().at("backup")},
            {"-u admin", "--fail --silent --noproxy '*' -u guest:guest"},
            {"localhost:15672", "127.0.0.1:" + std::to_string(broker_.management_port())},
            {R"(rabbit@(HOST|NEW|\$\(hostname -s\)))", broker_.node()},
            {"COOKIE-OF-NEW", broker_.cookie_file()},
            {"/var/backups/rabbitmq|/mnt/backups", broker_.repository()},
            {"/var/lib/rabbitmq/mnesia", broker_.data_base()},
            {"/var/backups|/srv/backups|/mnt|/etc/rabbitmq", files_.path()},
            {"20261122T[0-9.]*Z?", all.empty() ? "" : all.front().at("backup")},
            {" /restored", " restored"},
            {"14:05", "'1 hour ago'"},
            {"2 hours ago|04:08:39", "0 seconds ago"}};
        for (const auto& [name, node] : hosts_) {
            names.emplace_back("rabbit@" + name + R"(\b)", node.node());
        }
        for (const auto& [pattern, name] : names) {
            command = std::regex_replace(command, compiled(pattern), name);
        }
        return command;
    }

    std::string effects(Broker& node) {
        for (auto& entry : hosts_) {
            await_jobs(entry.second);
        }
        constexpr auto depths = R"(iolist_to_binary(lists:sort(
            [[", ", element(4, amqqueue:get_name(Q)), " ", integer_to_list(Count)]
             || Q <- rabbit_amqqueue:list(), {ok, Count, _} <- [rabbit_amqqueue:stat(Q)]])).)";
        const auto queues = node.running() ? node.eval(depths).as<erlang::Binary>()->bytes : "";
        // A letter for each backup: protected, tagged, or neither. How many `undo` creates for its
        // own use is not promised.
        std::string marks;
        for (const auto& backup : backups()) {
            if (backup.at("tags") == nlohmann::json::array({"auto:undo"})) {
                continue;
            }
            marks += backup.at("protected") == true ? 'p' : backup.at("tags").empty() ? 'b' : 't';
        }
        return '[' + marks + ']' + queues;
    }

    TempDir files_;
    std::map<std::string, Broker> hosts_;
    Broker& broker_ = host("a");
    std::string output_;
};

// A line of VERSION.txt.
struct Step {
    std::map<Terminal, std::string> results;
    std::string command;
};

std::vector<Step> read_steps(const std::filesystem::path& path) {
    std::vector<Step> steps;
    std::istringstream lines(read_file(path));
    for (std::string line; std::getline(lines, line);) {
        std::istringstream columns(line);
        auto& step = steps.emplace_back();
        std::getline(columns, step.results[Terminal::absent], '\t');
        std::getline(columns, step.results[Terminal::present], '\t');
        std::getline(columns, step.command);
        INFO(line);
        REQUIRE_FALSE(step.command.empty());
    }
    REQUIRE_FALSE(steps.empty());
    return steps;
}

void compare_results(const std::vector<Step>& steps, Terminal terminal) {
    std::cout << (terminal == Terminal::present ? "with" : "without") << " a terminal\n";
    Machines machines;
    for (const auto& step : steps) {
        const auto found = machines.run(step.command, terminal);
        INFO(step.command << '\n' << machines.output());
        REQUIRE(found == step.results.at(terminal));
    }
}

void record_results(const std::filesystem::path& path) {
    Machines plain;
    Machines terminal;
    std::string recording;
    for (const auto& step : read_steps(path)) {
        recording += plain.run(step.command, Terminal::absent) + '\t';
        recording += terminal.run(step.command, Terminal::present) + '\t' + step.command + '\n';
    }
    write_file(path, recording);
}

void check_manual(const std::string& version) {
    if (tested_version() != hot_backup::RabbitmqVersion{4, 2, 5}) {
        skip("the results were recorded on RabbitMQ 4.2.5");
    }
    const auto path = source_path("tests/compatibility/" + version + ".txt");
    if (recorded_build()) {
        record_results(path);
        return;
    }
    for (const auto terminal : sample_of(std::array{Terminal::present, Terminal::absent}, 2)) {
        compare_results(read_steps(path), terminal);
    }
}

}  // namespace

TEST_CASE("the commands of 1.0.0 have their results") {
    check_manual("1.0.0");
}

TEST_CASE("the commands that 1.1.0 added have their results", "[additions][manual_1_1_0]") {
    check_manual("1.1.0");
}

TEST_CASE("the commands that 1.2.0 added have their results", "[additions][manual_1_2_0]") {
    check_manual("1.2.0");
}

TEST_CASE("the commands that 1.3.0 added have their results", "[additions][manual_1_3_0]") {
    check_manual("1.3.0");
}

TEST_CASE("the commands that 1.4.0 added have their results", "[additions][manual_1_4_0]") {
    check_manual("1.4.0");
}

}  // namespace manuals_cases
