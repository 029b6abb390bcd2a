// An engine that fails within the stop. The node must go on by itself, at `max_pause` at the
// latest, and nothing may be left of the backup.
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/service_watch.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <csignal>
#include <iostream>
#include <optional>
#include <utility>

namespace stop_failure_cases {

using namespace harness;
using namespace integration;
using namespace std::chrono_literals;

namespace {

// Tells the faulty engine what to do.
class Fault {
public:
    std::filesystem::path path() const { return files_ / "fault"; }
    void set(const std::string& fault) { write_file(path(), fault); }

private:
    TempDir files_;
};

constexpr auto long_pause = 5s;

// Raises the node's `max_pause` while it lives.
class LongPauses {
public:
    explicit LongPauses(const Broker& broker) : broker_(broker) { set(long_pause); }
    LongPauses(const LongPauses&) = delete;
    LongPauses& operator=(const LongPauses&) = delete;
    ~LongPauses() { set(max_pause); }

private:
    void set(std::chrono::milliseconds limit) const {
        broker_.eval("application:set_env(rabbitmq_hot_backup, max_pause, " +
                     std::to_string(limit.count()) + ").");
    }

    const Broker& broker_;
};

// Runs an engine that is silent within the stop for three seconds.
void run_silent_engine(const Broker& broker) {
    Fault fault;
    fault.set("silence");
    auto environment = broker.client_environment();
    environment["HOT_BACKUP_TEST_FAULT"] = fault.path().string();
    Process engine(built_path("tests/integration/faulty_engine"),
                   {"attach", broker.node(), broker.cookie()}, {environment});
    engine.wait(30s);
    UNSCOPED_INFO(engine.error_output());
}

void check_still_exact(const Broker& broker) {
    const TempDir files;
    check_next_backup(broker, files / "repository");
}

}  // namespace

TEST_CASE("a C node that fails within the stop does not keep the node") {
    Broker& broker = shared_broker();
    Fault fault;
    auto environment = broker.client_environment();
    environment["HOT_BACKUP_TEST_FAULT"] = fault.path().string();
    ServiceWatch service(broker);
    for (const std::string name : {"kill", "stop", "exit", "silence", "refuse"}) {
        INFO(name);
        fault.set(name);
        PauseWatch pauses(broker);
        std::optional<StallTimeout> soon(std::in_place, broker);
        Process engine(built_path("tests/integration/faulty_engine"),
                       {"attach", broker.node(), broker.cookie()}, {environment});
        wait_for("the engine's end or stillness", 30s, [&] {
            return !engine.running() ||
                   (name == "stop" && !has_checkpoint(broker) && !history(broker).empty());
        });
        service.wait_until_it_serves();
        pauses.check(service.stalls());
        if (name == "stop") {
            engine.signal(SIGKILL);
        }
        wait_until_idle(broker);
        soon.reset();
        CHECK(history(broker).front().state == "failed");
        check_still_exact(broker);
    }
    service.finish();
}

TEST_CASE("a port program that fails within the stop does not keep the node") {
    Fault fault;
    fault.set("refuse");
    Broker broker({.environment = {{"HOT_BACKUP_TEST_FAULT", fault.path().string()}}});
    broker.eval("application:set_env(rabbitmq_hot_backup, executable, \"" +
                built_path("tests/integration/faulty_engine") + "\").");
    kill(broker.port_programs().at(0), SIGKILL);
    wait_for("the faulty engine", 30s, [&] {
        const auto programs = descendants(broker.pid());
        return std::ranges::any_of(
            programs, [](pid_t program) { return program_name(program) == "faulty_engine"; });
    });
    ServiceWatch service(broker);
    for (const std::string name : {"kill", "stop", "exit", "garbage", "silence", "refuse"}) {
        INFO(name);
        fault.set(name);
        PauseWatch pauses(broker);
        std::optional<StallTimeout> soon(std::in_place, broker);
        const TempDir files;
        const Job job = wait_until_finished(broker, start_backup(broker, files / "repository"));
        soon.reset();
        CHECK(job.state == "failed");
        INFO(job.error_message);
        service.wait_until_it_serves();
        pauses.check(service.stalls());
        wait_until_idle(broker);
        check_still_exact(broker);
    }
    service.finish();
}

TEST_CASE("the holder killed within the stop does not keep the node") {
    Broker& broker = shared_broker();
    ServiceWatch service(broker);
    {
        // Only the holder's death can end this stop in time.
        const LongPauses long_pauses(broker);
        // Nothing else runs within the stop, but a process of the same priority that was told to
        // before.
        probe(broker, "kill_holder_when_held");
        const PauseWatch pauses(broker);
        run_silent_engine(broker);
        CHECK(probe(broker, "holder_was_killed").is_atom("true"));
        pauses.check(service.stalls());
    }
    wait_until_idle(broker);
    check_still_exact(broker);
    // The node runs again at once, but its metadata stays locked until the stop's deadline.
    service.finish(long_pause);
}

TEST_CASE("control: a pause beyond the default of max_pause exceeds the clients' bound") {
    Broker& broker = shared_broker();
    const LongPauses long_pauses(broker);
    ServiceWatch service(broker);
    service.wait_until_it_serves();
    run_silent_engine(broker);
    const JudgedWait wait = service.finish_unchecked();
    std::cout << "[control] " << wait << '\n';
    CHECK(wait.length > 2s);
    CHECK(wait.margin().count() < 0);
    wait_until_idle(broker);
}

}  // namespace stop_failure_cases
