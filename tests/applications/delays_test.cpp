// Applications are the witnesses: after a recovery each of their delayed tasks runs once, on time.
//
// Each program takes `declare|send|work PORT VHOST`. `send` then takes delays in seconds, and
// `work` a file, to which it appends "APPLICATION DELAY DUE RAN" for each task, with Unix times.
#include "tests/harness/administration.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/second_act.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <list>
#include <set>

namespace delays_cases {
namespace {

using namespace harness;
using Words = std::vector<std::string>;
using Processes = std::list<Process>;

double unix_time() {
    return std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch())
        .count();
}

std::string celery_python() {
    return cached_path("celery/bin/python");
}

void start_applications(Processes& processes, const std::string& mode, const Broker& broker,
                        const std::string& vhost, const Words& more = {}) {
    for (const std::string script :
         {"celery_tasks.py", "nservicebus_topology.py", "symfony_messenger.php"}) {
        Words arguments{source_path("tests/applications/" + script), mode,
                        std::to_string(broker.amqp_port()), vhost};
        arguments.insert(arguments.end(), more.begin(), more.end());
        processes.emplace_back(script.ends_with(".py") ? celery_python() : "php", arguments);
    }
}

void require_success(const Result& result) {
    INFO(result.output << result.error_output);
    REQUIRE(result.exit_code == 0);
}

void await_all(Processes& processes) {
    for (; !processes.empty(); processes.pop_front()) {
        require_success(processes.front().wait());
    }
}

void run_on(const Broker& broker, const std::string& command) {
    CAPTURE(command);
    require_success(broker.shell(command, default_deadline));
}

// The workers on a broker whose recovery has just ended.
class Recovered {
public:
    Recovered(std::string name, const Broker& broker, const std::string& vhost)
        : name_(std::move(name)) {
        start_applications(workers_, "work", broker, vhost, {files_ / "tasks"});
        start_applications(senders_, "send", broker, vhost, {"2"});
    }

    void check(std::size_t delays) {
        CAPTURE(name_);
        await_all(senders_);
        const auto expected = workers_.size() * (delays + 1);
        const auto limit = unix_time() + 45;
        wait_for("the tasks", [&] { return tasks().size() >= expected || unix_time() > limit; });
        std::set<std::string> distinct;
        for (const auto& task : tasks()) {
            CAPTURE(task.application, task.delay);
            CHECK(task.ran - task.due > -0.01);
            CHECK(task.ran - std::max(task.due, ended_) < 5);
            CHECK(distinct.insert(task.application + ' ' + std::to_string(task.delay)).second);
        }
        for (auto& worker : workers_) {
            INFO(worker.output() << worker.error_output());
            CHECK(worker.running());
        }
        CAPTURE(distinct);
        CHECK(distinct.size() == expected);
    }

private:
    struct Task {
        std::string application;
        unsigned delay = 0;
        double due = 0;
        double ran = 0;
    };

    std::vector<Task> tasks() const {
        std::vector<Task> all;
        std::ifstream file(files_ / "tasks");
        for (Task task; file >> task.application >> task.delay >> task.due >> task.ran;) {
            all.push_back(task);
        }
        return all;
    }

    std::string name_;
    double ended_ = unix_time();
    TempDir files_;
    Processes workers_;
    Processes senders_;
};

}  // namespace

TEST_CASE("the delayed tasks of Celery, Symfony and NServiceBus survive each kind of recovery") {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0} ||
        !std::filesystem::exists(celery_python())) {
        skip("this needs RabbitMQ 3.13 or later, and a Celery from conda-forge");
    }
    Broker source({.configuration = "hot_backup.message_log.queues = .*\n", .await = false});
    Broker fresh({.await = false});
    Broker standby;
    source.await();
    fresh.await();
    const Words vhosts{"shop", "undone"};
    // By the recoveries, 8 s are overdue, and 15 s are overdue in the first of four delay levels.
    const Words delays{"0", "8", "15", "31"};
    Processes clients;
    for (const auto& vhost : vhosts) {
        add_vhost(source, vhost);
        start_applications(clients, "declare", source, vhost);
    }
    await_all(clients);
    for (const auto& vhost : vhosts) {
        start_applications(clients, "send", source, vhost, delays);
    }
    await_all(clients);
    const auto sent = unix_time();
    const std::string id = create_backup(source, source.repository()).line("summary").at("backup");
    source.eval(
        R"(ok = rabbit_vhost:delete(<<"undone">>, <<>>), ok = rabbit_vhost:delete(<<"shop">>, <<>>).)");

    const auto from = " --repository " + source.repository().string();
    const auto restore = "rabbitmq-hot-backup restore " + id + from;
    run_on(standby,
           "rabbitmq-hot-backup standby --once --vhost shop --into " + standby.node() + from);
    const TempDir image;
    const auto steps = run_cli({"restore", id, "--repository", source.repository(), "--json",
                                "--target-dir", image / source.node()});
    require_success(steps);
    wait_for("tasks to be overdue", [&] { return unix_time() > sent + 13; });
    const Broker restored({.data = image.path(), .node = source.node()});
    std::list<Recovered> all;
    all.emplace_back("node restore", restored, "shop");
    CHECK_THAT(restored.log(), !Catch::Contains("the node restore is not finished"));

    run_on(standby, "rabbitmq-hot-backup standby promote --keep-deadlines");
    all.emplace_back("promotion", standby, "shop");
    run_on(source, "rabbitmq-hot-backup undo --vhost undone");
    all.emplace_back("undo", source, "undone");
    run_on(source, restore + " --vhost shop --permissions --keep-deadlines");
    all.emplace_back("--vhost", source, "shop");
    run_on(fresh, restore + " --everything --exclude-vhost undone --keep-deadlines --into " +
                      fresh.node());
    all.emplace_back("--everything", fresh, "shop");
    for (auto& recovered : all) {
        recovered.check(delays.size());
    }
    harness::second_act(standby);
}

}  // namespace delays_cases
