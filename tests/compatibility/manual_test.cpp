// Runs the commands of manual.txt as a script, and compares their exit statuses and effects with
// the recorded ones. The turns alternate between runs with and without a terminal.
//
// With HOT_BACKUP_RECORD=BUILD_DIRECTORY, it rewrites the results with those of that build.
#include "sidecar/base/environment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "tests/compatibility/machine.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/time_zone.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <iostream>
#include <map>
#include <regex>
#include <sstream>
#include <utility>

namespace manual_cases {

using namespace compatibility;
using namespace harness;
using namespace std::chrono_literals;

namespace {

std::optional<std::string> recorded_build() {
    return hot_backup::environment_value("HOT_BACKUP_RECORD");
}

BrokerOptions machine_options(const std::filesystem::path& files, const std::string& host) {
    std::filesystem::create_directory(files / host);
    BrokerOptions options{
        .plugins = {"rabbitmq_management"},
        .configuration = "hot_backup.min_free_space = 0\n",
        .environment = {{"TZ", harness::zone_at_noon()}, {"TMPDIR", files.string()}},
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

using Changes = std::vector<std::string>;

struct Marks {
    bool is_protected = false;
    bool is_tagged = false;
};
using Backups = std::map<std::string, Marks>;  // by ID, and so by age

void add_changes(const Backups& before, const Backups& after, Changes& changes) {
    std::size_t number = 0;
    for (const auto& [id, was] : before) {
        const auto name = ++number == before.size() ? std::string("newest backup")
                                                    : "backup " + std::to_string(number);
        const auto found = after.find(id);
        if (found == after.end()) {
            changes.push_back(name + " deleted");
            continue;
        }
        if (found->second.is_protected != was.is_protected) {
            changes.push_back(name + (was.is_protected ? " unprotected" : " protected"));
        }
        if (found->second.is_tagged != was.is_tagged) {
            changes.push_back(name + (was.is_tagged ? " untagged" : " tagged"));
        }
    }
    for (const auto& [id, marks] : after) {
        if (!before.contains(id)) {
            changes.push_back(std::string("new ") + (marks.is_protected ? "protected " : "") +
                              (marks.is_tagged ? "tagged " : "") + "backup");
        }
    }
}

using Depths = std::map<std::string, std::int64_t>;

void add_changes(const Depths& before, const Depths& after, Changes& changes) {
    for (const auto& [queue, depth] : before) {
        if (!after.contains(queue)) {
            changes.push_back(queue + " deleted");
        }
    }
    for (const auto& [queue, depth] : after) {
        if (!before.contains(queue)) {
            changes.push_back(queue + " declared with " + std::to_string(depth));
        } else if (const auto added = depth - before.at(queue); added != 0) {
            changes.push_back(queue + (depth == 0
                                           ? " emptied"
                                           : (added > 0 ? " +" : " ") + std::to_string(added)));
        }
    }
}

// Queues outside the default virtual host are named VHOST/NAME.
Depths read_depths(Broker& node) {
    const auto listed = node.eval(R"(iolist_to_binary(
        [[[[VHost, "/"] || VHost =/= <<"/">>], Name, " ", integer_to_list(Count), " "]
         || Q <- rabbit_amqqueue:list(), {resource, VHost, _, Name} <- [amqqueue:get_name(Q)],
            {ok, Count, _} <- [rabbit_amqqueue:stat(Q)]]).)");
    std::istringstream words(listed.as<erlang::Binary>()->bytes);
    Depths depths;
    for (std::string queue; words >> queue;) {
        words >> depths[queue];
    }
    return depths;
}

// The machines that the manual assumes.
class Machines {
public:
    Machines() {
        AmqpClient client(broker_.amqp_port());
        client.declare_queue("orders");
        for (const char* body : {"order 1001", "order 1002", "order 1042"}) {
            client.publish("", "orders", body);
        }
        depths_[&broker_] = read_depths(broker_);
    }

    std::string run(const std::string& line, Terminal terminal) {
        std::smatch words;
        REQUIRE(std::regex_match(line, words, compiled(R"((?:ssh (\w+) )?(.*))")));
        const std::string host_name = words[1].matched ? words.str(1) : "a";
        auto& node = host(host_name);
        const std::string command = words[2];
        if (command.starts_with("systemctl")) {
            node.running() ? node.stop() : node.start();
            return result_of(0, node);
        }
        if (command == "rabbitmqctl join_cluster rabbit@a") {
            join(node, broker_.node());
            depths_[&node] = depths_.at(&broker_);
            return result_of(0, node);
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
        return result_of(result.exit_code, node);
    }

    const std::string& output() const { return output_; }

private:
    Broker& host(const std::string& name) {
        return hosts_.try_emplace(name, machine_options(files_.path(), name)).first->second;
    }

    void list_backups() {
        ids_.clear();
        backups_.clear();
        for (const auto& line : run_cli({"list", "--json", "-r", broker_.repository()}).lines) {
            if (!line.contains("backup")) {
                continue;
            }
            ids_.push_back(line.at("backup"));
            // How many `undo` creates for its own use is not promised.
            if (line.at("tags") != nlohmann::json::array({"auto:undo"})) {
                backups_[ids_.back()] = {line.at("protected") == true, !line.at("tags").empty()};
            }
        }
    }

    std::string localize(std::string command) const {
        std::vector<std::pair<std::string, std::string>> names{
            {"sudo |ssh elsewhere ", ""},
            {"amqps://app@broker.example.com/shop",
             "amqp://guest@127.0.0.1:" + std::to_string(broker_.amqp_port()) + "/%2F"},
            {"/opt/rabbitmq_server-NEW", rabbitmq_home()},
            {R"(\bID\b)", ids_.empty() ? "" : ids_.back()},
            {"-u admin", "--fail --silent --noproxy '*' -u guest:guest"},
            {"localhost:15672", "127.0.0.1:" + std::to_string(broker_.management_port())},
            {R"(rabbit@(HOST|NEW|\$\(hostname -s\)))", broker_.node()},
            {"COOKIE-OF-NEW", broker_.cookie_file()},
            {"/var/backups/rabbitmq|/mnt/backups", broker_.repository()},
            {"/var/lib/rabbitmq/mnesia", broker_.data_base()},
            {"/var/backups|/srv/backups|/mnt|/etc/rabbitmq", files_.path()},
            {"20261122T[0-9.]*Z?", ids_.empty() ? "" : ids_.front()},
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

    std::string result_of(int exit_code, Broker& node) {
        for (auto& entry : hosts_) {
            await_jobs(entry.second);
        }
        Changes changes{"exit " + std::to_string(exit_code)};
        const auto earlier = backups_;
        list_backups();
        add_changes(earlier, backups_, changes);
        if (node.running()) {
            const auto depths = read_depths(node);
            add_changes(std::exchange(depths_[&node], depths), depths, changes);
        }
        return hot_backup::joined(changes, ", ");
    }

    TempDir files_;
    std::map<std::string, Broker> hosts_;
    Broker& broker_ = host("a");
    std::vector<std::string> ids_;
    Backups backups_;
    std::map<const Broker*, Depths> depths_;  // when each node was last seen
    std::string output_;
};

const std::string no_effect = "exit 0";
const std::string result_prefix = "    ";
const std::string terminal_prefix = "    at a terminal: ";

// An unindented line of manual.txt, with the results below it.
struct Step {
    std::string line;
    std::string plain = no_effect;
    std::optional<std::string> at_terminal = {};

    bool is_title() const { return line.starts_with("== "); }
    bool is_command() const { return !is_title() && !line.empty() && !line.starts_with('#'); }
    std::string result(Terminal terminal) const {
        return terminal == Terminal::present ? at_terminal.value_or(plain) : plain;
    }
};

std::vector<Step> read_steps(const std::filesystem::path& path) {
    std::vector<Step> steps;
    std::istringstream lines(read_file(path));
    for (std::string line; std::getline(lines, line);) {
        if (!line.starts_with(result_prefix)) {
            steps.push_back({line});
            continue;
        }
        INFO(line);
        REQUIRE((!steps.empty() && steps.back().is_command()));
        if (line.starts_with(terminal_prefix)) {
            steps.back().at_terminal = line.substr(terminal_prefix.size());
        } else {
            steps.back().plain = line.substr(result_prefix.size());
        }
    }
    return steps;
}

void write_steps(const std::filesystem::path& path, const std::vector<Step>& steps) {
    std::string text;
    for (const auto& step : steps) {
        text += step.line + '\n';
        if (step.plain != no_effect) {
            text += result_prefix + step.plain + '\n';
        }
        if (step.result(Terminal::present) != step.plain) {
            text += terminal_prefix + step.result(Terminal::present) + '\n';
        }
    }
    write_file(path, text);
}

// Calls `on_result` with each command's step, result and output.
void run_steps(std::vector<Step>& steps, Terminal terminal, const auto& on_result) {
    std::cout << (terminal == Terminal::present ? "with" : "without") << " a terminal\n";
    std::optional<Machines> machines;
    for (auto& step : steps) {
        if (step.is_title()) {
            machines.emplace();
        } else if (step.is_command()) {
            INFO(step.line);
            const auto result = machines.value().run(step.line, terminal);
            on_result(step, result, machines->output());
        }
    }
}

}  // namespace

TEST_CASE("the commands of the manual have their recorded results") {
    if (tested_version() != hot_backup::RabbitmqVersion{4, 2, 5}) {
        skip("the results were recorded on RabbitMQ 4.2.5");
    }
    const auto path = source_path("tests/compatibility/manual.txt");
    auto steps = read_steps(path);
    if (recorded_build()) {
        run_steps(steps, Terminal::absent,
                  [](Step& step, const auto& result, const auto&) { step.plain = result; });
        run_steps(steps, Terminal::present,
                  [](Step& step, const auto& result, const auto&) { step.at_terminal = result; });
        write_steps(path, steps);
    } else {
        for (const auto terminal : sample_of(std::array{Terminal::present, Terminal::absent}, 2)) {
            run_steps(steps, terminal,
                      [&](const Step& step, const auto& result, const auto& output) {
                          INFO(output);
                          CHECK(result == step.result(terminal));
                      });
        }
    }
}

}  // namespace manual_cases
