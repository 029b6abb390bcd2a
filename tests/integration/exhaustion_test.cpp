// A machine that is out of something for a while, and the end of the plugin's processes: the broker
// serves on, and there are backups again without anybody's help.
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <sys/resource.h>

#include <catch2/catch.hpp>

#include <csignal>

namespace exhaustion_cases {

using namespace harness;
using namespace integration;
using namespace std::chrono_literals;

namespace {

// While it lives an Erlang VM can open nothing, even if it closes files or sockets meanwhile.
class NoMoreDescriptors {
public:
    explicit NoMoreDescriptors(pid_t process) : process_(process) {
        // The VM never closes these. With a limit of 0, its calls of poll() would fail.
        constexpr rlim_t permanent_descriptors = 8;
        REQUIRE(::prlimit(process_, RLIMIT_NOFILE, nullptr, &before_) == 0);
        const rlimit limit{permanent_descriptors, before_.rlim_max};
        REQUIRE(::prlimit(process_, RLIMIT_NOFILE, &limit, nullptr) == 0);
    }
    ~NoMoreDescriptors() { ::prlimit(process_, RLIMIT_NOFILE, &before_, nullptr); }
    NoMoreDescriptors(const NoMoreDescriptors&) = delete;
    NoMoreDescriptors& operator=(const NoMoreDescriptors&) = delete;

private:
    pid_t process_;
    rlimit before_{};
};

bool logs(const Broker& broker, const std::string& text) {
    return broker.log().find(text) != std::string::npos;
}

// Nobody can connect to the node meanwhile, so a process in it looks at the backups again and
// again, and says in the log when it has often failed.
void look_in_vain(const Broker& broker) {
    broker.eval(
        "spawn(fun() -> Look = fun(_, 20) -> rabbit_hot_backup_compat:log(info, \"in vain\", []);"
        " (Again, Failures) -> receive after 50 -> ok end,"
        " Failed = try rabbit_hot_backup_catalogue:summary() of #{error := undefined} -> 0; _ -> 1"
        " catch exit:_ -> 1 end, Again(Again, Failures + Failed) end, Look(Look, 0) end).");
}

}  // namespace

TEST_CASE("a node that has no file descriptors for a moment has backups afterwards") {
    const Broker& broker = shared_broker();
    const TempDir files;
    const auto repository = files / "repository";
    REQUIRE(wait_until_finished(broker, start_backup(broker, repository)).state == "done");
    AmqpClient client(broker.amqp_port());
    const auto node = broker.pid();
    const auto program = broker.port_programs().at(0);

    // RabbitMQ's memory monitor crashes if it cannot open /proc, and queues then fail. Crash
    // reports need erl_error: failed attempts to load it flood the log.
    broker.eval(
        "vm_memory_monitor:set_check_interval(timer:hours(1)), code:ensure_loaded(erl_error).");
    look_in_vain(broker);
    {
        const NoMoreDescriptors exhausted(node);
        kill(program, SIGKILL);
        wait_for("looks in vain", 60s, [&] { return logs(broker, "in vain"); });
    }
    broker.eval("vm_memory_monitor:set_check_interval(1000).");
    client.declare_queue("orders", {});
    client.publish("", "orders", "a message");
    CHECK(client.get("orders") == "a message");
    CHECK(broker.pid() == node);
    wait_for("the plugin", 90s, [&] {
        return erlang::to_string(broker.eval("rabbit_hot_backup_uptime:read()."))
                   .find("up => true") != std::string::npos;
    });
    check_next_backup(broker, repository);
    REQUIRE(wait_until_finished(broker, start_backup(broker, repository)).state == "done");
}

TEST_CASE("a node serves on when the plugin's application ends") {
    const Broker& broker = shared_broker();
    AmqpClient client(broker.amqp_port());
    client.declare_queue("orders", {});
    broker.eval("exit(whereis(rabbit_hot_backup_root_sup), kill).");
    wait_for("the application's end", 30s, [&] {
        return broker
            .eval("lists:keymember(rabbitmq_hot_backup, 1, application:which_applications()).")
            .is_atom("false");
    });
    client.publish("", "orders", "a message");
    CHECK(client.get("orders") == "a message");
    CHECK(broker.call("rabbit", "is_running", {}).is_atom("true"));

    broker.eval("ok = application:start(rabbitmq_hot_backup).");
    const TempDir files;
    check_next_backup(broker, files / "repository");
}

}  // namespace exhaustion_cases
