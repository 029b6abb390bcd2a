#include "tests/transfer/two_brokers.hpp"

#include "erlang_port/node_channel.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"
#include "sidecar/transfer/target/plugin_target.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace transfer_tests {

using namespace std::chrono_literals;

harness::Broker& source_broker() {
    static harness::Broker broker({.plugins = {"rabbitmq_shovel"}});
    return broker;
}

harness::Broker& target_broker() {
    static harness::Broker broker({.plugins = {"rabbitmq_shovel"}});
    return broker;
}

std::filesystem::path source_repository() {
    static const harness::TempDir directory;
    return directory.path() / "repository";
}

namespace {

std::unique_ptr<erlang::Channel> channel_to(const harness::Broker& broker) {
    // Asking the node anything leads this process to its epmd.
    broker.eval("ok.");
    return std::make_unique<erlang::NodeChannel>(
        erlang::NodeOptions{.node = broker.node(), .cookie = broker.cookie()});
}

struct Recorder final : hot_backup::RestoreListener {
    explicit Recorder(const Wishes& given) : wishes(given) {}

    void planned(const hot_backup::TransferPlan& plan) override { result.plan = plan; }
    void resuming(const std::string&) override { result.resumed = true; }
    void declared(const hot_backup::TransferPlan&, std::uint64_t) override { wishes.declared(); }
    void progress(const hot_backup::PlannedQueue&, std::uint64_t messages, std::uint64_t) override {
        wishes.callbacks.progress(messages);
    }
    void blocked(const std::vector<std::string>& alarms) override {
        wishes.callbacks.blocked(alarms);
    }
    void warning(const std::string& text) override { result.warnings.push_back(text); }
    void predicted(
        const hot_backup::TransferPlan& plan,
        const std::map<hot_backup::QueueName, hot_backup::ExpectedCount>& counts) override {
        for (const auto& queue : plan.queues) {
            const auto found = counts.find(queue.move.from);
            result.predicted += found == counts.end() ? 0 : found->second.messages;
        }
    }
    void delivered(const hot_backup::QueueOutcome& outcome) override {
        result.outcomes.push_back(outcome);
    }

    const Wishes& wishes;
    Transferred result;
};

}  // namespace

hot_backup::Broker attach(const harness::Broker& broker, std::function<void()> interrupt) {
    return hot_backup::Broker(channel_to(broker), std::move(interrupt));
}

std::unique_ptr<hot_backup::TransferTarget> connect_to(const harness::Broker& broker) {
    return std::make_unique<hot_backup::PluginTarget>(channel_to(broker), nullptr);
}

void await_settled(const harness::Broker& broker, const std::string& queue) {
    const auto target = connect_to(broker);
    harness::wait_for("the consumers to leave", 1min, [&] {
        const auto found = target->look_at_queues({{"/", queue}}).at(0);
        return found && found->consumers == 0;
    });
}

void await_deliveries(const harness::Broker& broker, const std::string& queue) {
    harness::wait_for("the deliveries to settle", 1min, [&] {
        return broker
            .call("rabbit_hot_backup_delivery", "settle",
                  {erlang::tuple({erlang::binary("/"), erlang::binary(queue)})})
            .is_atom("ok");
    });
}

void forget_deliveries() {
    target_broker().eval(
        "[supervisor:terminate_child(rabbit_hot_backup_delivery_sup, Id) || {Id, _, _, _} <- "
        "supervisor:which_children(rabbit_hot_backup_delivery_sup)], ok.");
}

std::string back_up_source(bool with_transient) {
    const auto created = harness::create_backup(
        source_broker(), source_repository(),
        with_transient ? std::vector<std::string>{} : std::vector<std::string>{"--no-transient"});
    if (created.exit_code != 0) {
        throw std::runtime_error(created.output + created.error_output);
    }
    return hot_backup::open_repository(source_repository()).resolve("latest");
}

hot_backup::TransferPlan make_plan(const std::vector<std::string>& queues) {
    return transfer(queues, {.dry_run = true}).plan;
}

Transferred transfer(const std::vector<std::string>& queues, const Wishes& wishes) {
    using namespace hot_backup;
    const harness::TempDir scratch;
    if (wishes.scratch.empty() && !exists(wishes.journal)) {
        back_up_source(!wishes.boot);
    }
    Recorder recorder(wishes);
    RestoreEnvironment environment;
    environment.repositories.push_back(open_repository(source_repository()));
    environment.connect = [] { return connect_to(target_broker()); };
    environment.choose_backup = [&] {
        const auto& repository = environment.repositories.front();
        return read_origin(repository, repository.resolve("latest"));
    };
    environment.boot = [&](const BackupSet& backup, const Poll& poll) {
        recorder.result.booted = true;
        const SandboxOptions options{
            find_rabbitmq(harness::rabbitmq_home(), backup.rabbitmq_version),
            harness::built_path("plugins"),
            harness::built_path("sidecar/librabbitmq_hot_backup_sandbox.so"), scratch.path()};
        return std::make_unique<BootedBackup>(backup, options,
                                              BootCallbacks{[](auto&&...) {}, poll});
    };
    const RestoreRequest request{
        .scope = {.selection = {queues, {}},
                  .as = wishes.as,
                  .to_vhost = wishes.to_vhost,
                  .definitions = wishes.definitions,
                  .delayed = wishes.delayed,
                  .delayed_only = wishes.delayed_only},
        .messages = wishes.messages,
        .non_empty = wishes.non_empty,
        .dry_run = wishes.dry_run,
        .boot = wishes.boot,
        .scratch = wishes.scratch.empty() ? scratch.path() : wishes.scratch,
        .journal = wishes.journal.empty() ? std::nullopt : std::optional(wishes.journal.string()),
        .allow_eviction = wishes.allow_eviction,
        .selector = "latest",
        .keep_deadlines = wishes.keep_deadlines ? std::nullopt : std::optional(false)};
    RestoreResult result;
    // The plugin notices the end of a session asynchronously.
    const auto await_session_end = [&] {
        for (const auto& queue : recorder.result.plan.queues) {
            await_deliveries(target_broker(), queue.move.to.name);
        }
    };
    try {
        result = restore_queues(request, environment, recorder);
    } catch (...) {
        await_session_end();
        throw;
    }
    await_session_end();
    if (wishes.throws_if_incomplete) {
        throw_if_incomplete(result.failures);
    }
    recorder.result.backup = result.origin.id;
    recorder.result.failures = std::move(result.failures);
    recorder.result.plan = std::move(result.plan);
    return recorder.result;
}

std::vector<harness::Delivery> consume_all(const harness::Broker& broker, const std::string& vhost,
                                           const std::string& queue,
                                           std::optional<std::size_t> stream_messages) {
    harness::AmqpClient client(broker.amqp_port(), vhost);
    const auto expected = stream_messages ? *stream_messages : count(broker, vhost, queue);
    harness::ConsumeOptions options;
    if (stream_messages) {
        harness::await_stream_replica(broker, vhost, queue);
        options.arguments = {{"x-stream-offset", {std::string("first")}}};
    }
    client.consume(queue, 500, options);
    std::vector<harness::Delivery> deliveries;
    while (deliveries.size() < expected) {
        auto delivery = client.next_delivery(30s);
        if (!delivery) {
            throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                    queue + " gave " + std::to_string(deliveries.size()) +
                                        " messages of " + std::to_string(expected));
        }
        client.acknowledge(delivery->tag);
        deliveries.push_back(std::move(*delivery));
    }
    if (client.next_delivery(200ms)) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed, queue + " gave one message more");
    }
    return deliveries;
}

std::size_t count(const harness::Broker& broker, const std::string& vhost,
                  const std::string& queue) {
    // RabbitMQ reports 0 if a quorum queue does not answer in time, by default 250 ms.
    const auto stat = broker.eval(R"(fun(Q) ->
        case erlang:function_exported(rabbit_quorum_queue, stat, 2) andalso amqqueue:get_type(Q) of
            rabbit_quorum_queue -> rabbit_quorum_queue:stat(Q, 10000);
            _ -> rabbit_amqqueue:stat(Q)
        end
    end.)");
    const auto ready = broker.call("rabbit_amqqueue", "with",
                                   {erlang::tuple({erlang::atom("resource"), erlang::binary(vhost),
                                                   erlang::atom("queue"), erlang::binary(queue)}),
                                    stat});
    return ready.element(1)->as_unsigned().value();
}

hot_backup::Json exported_definitions(const harness::Broker& broker) {
    auto definitions = hot_backup::Json::parse(broker.rabbitmqctl({"export_definitions", "-"}));
    for (auto& section : definitions) {
        if (section.is_array()) {
            std::sort(section.begin(), section.end());
        }
    }
    return definitions;
}

std::string moment() {
    const auto time = hot_backup::now() + 2ms;
    harness::wait_for("the clock", [&] { return hot_backup::now() > time + 2ms; });
    return hot_backup::to_text(time);
}

std::string body(std::size_t n) {
    return "message " + std::to_string(n) + std::string(n % 1000, '.');
}

void fill(const harness::Broker& broker, const std::string& vhost, const std::string& queue,
          const std::string& type, std::size_t messages) {
    harness::AmqpClient client(broker.amqp_port(), vhost);
    client.delete_queue(queue);
    client.declare_queue(queue, of_type(type));
    for (std::size_t n = 0; n < messages; ++n) {
        client.send("", queue, body(n));
    }
    wait_for_confirms(client, messages);
}

void wait_for_confirms(harness::AmqpClient& client, std::uint64_t sent) {
    std::vector<bool> confirmed(sent + 1);
    // All below it are confirmed.
    for (std::uint64_t next = 1; next <= sent;) {
        const auto event = client.next_event(30s);
        const auto& confirm = std::get<harness::Confirm>(event.value());
        confirmed.at(confirm.number) = true;
        while (next <= sent && (confirmed[next] || (confirm.multiple && next < confirm.number))) {
            ++next;
        }
    }
}

harness::QueueOptions of_type(const std::string& type) {
    return {.arguments = {{"x-queue-type", {type}}}};
}

}  // namespace transfer_tests
