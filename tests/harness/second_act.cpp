#include "tests/harness/second_act.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"

#include <nlohmann/json.hpp>

#include <map>

namespace harness {
namespace {

class SecondActRun {
public:
    SecondActRun(const Broker& broker, const SecondAct& act) : broker_(broker), act_(act) {}

    void run() {
        configure();
        prepare_queue(act_.quorum_queue, "quorum");
        // Without the log, nothing has a classic queue's newest messages.
        if (has_undo_log()) {
            prepare_queue(act_.classic_queue, "classic");
        }
        send_traffic("backed up");
        run_round();
        send_traffic("in no backup");
        purge_and_undo();
        const auto backup = run_round();
        for (const auto& [queue, bodies] : ledger_) {
            restore_from_copy(backup, queue, queue + ".rescued");
            expect_contents(queue + ".rescued", bodies);
            connect().delete_queue(queue + ".rescued");
        }
        for (const auto& [queue, bodies] : ledger_) {
            expect_contents(queue, bodies);
        }
    }

private:
    using Bodies = std::vector<std::string>;

    [[noreturn]] void fail(const std::string& text) const {
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                "second act on " + broker_.node() + ": " + text);
    }

    // Returns its standard output.
    std::string command(const std::string& arguments) const {
        const auto result = broker_.shell("rabbitmq-hot-backup " + arguments, default_deadline);
        if (result.exit_code != 0) {
            fail(arguments + '\n' + result.output + result.error_output);
        }
        return result.output;
    }

    AmqpClient connect() const {
        const Visit visit(broker_.host());
        return AmqpClient(broker_.amqp_port());
    }

    erlang::Term setting(const std::string& name, std::vector<erlang::Term> arguments = {}) const {
        return broker_.call("rabbit_hot_backup_settings", name, std::move(arguments));
    }

    bool has_undo_log() const { return broker_.version() >= hot_backup::RabbitmqVersion{3, 13, 0}; }

    void configure() const {
        if (setting("copy_to").is_atom("none")) {
            set_hot_backup(broker_, "copy_to", broker_.directory() / "copy");
        }
        if (setting("schedule", {erlang::atom("backup")}).is_atom("none")) {
            set_hot_backup(broker_, "schedule", "@yearly");
        }
        if (has_undo_log()) {
            set_hot_backup(broker_, "undo_log", "true");
            await_undo_log(broker_, "#{problem := none}");
        }
    }

    void prepare_queue(const std::string& queue, const std::string& type) {
        const auto name = erlang::tuple({erlang::binary("/"), erlang::binary(queue)});
        if (broker_.call("rabbit_hot_backup_queue_compat", "exists", {name}).is_atom("false")) {
            connect().declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
        }
        // An earlier consumer's messages may still be on their way back.
        wait_for(queue + " to be empty", [&] {
            take_all(queue);
            return depth_of(broker_, queue) == 0U;
        });
        ledger_.try_emplace(queue);
    }

    void send_traffic(const std::string& label) {
        auto client = connect();
        for (auto& [queue, bodies] : ledger_) {
            for (int number = 1; number <= 4; ++number) {
                bodies.push_back(label + ' ' + std::to_string(number));
                client.publish("", queue, bodies.back());
            }
            if (client.get(queue) != bodies.front()) {
                fail(queue + " does not deliver \"" + bodies.front() + '"');
            }
            bodies.erase(bodies.begin());
            await_depth(broker_, queue, bodies.size());
        }
    }

    // Returns the backup's ID.
    std::string run_round() const {
        const auto output = command("run-now --json");
        const auto last_line = output.substr(output.rfind('\n', output.size() - 2) + 1);
        return nlohmann::json::parse(last_line).at("round").at("backup");
    }

    void purge_and_undo() const {
        std::string arguments = "undo";
        for (const auto& [queue, bodies] : ledger_) {
            connect().purge_queue(queue);
            await_depth(broker_, queue, 0);
            arguments += ' ' + queue;
        }
        command(arguments);
    }

    // With separate destinations, `latest` may be a scheduled backup that has reached only one.
    void restore_from_copy(const std::string& backup, const std::string& queue,
                           const std::string& target) const {
        const auto copy = setting("copy_to");
        auto arguments = "restore " + (act_.other_copies.empty() ? "latest" : backup) + " --into " +
                         broker_.node() + " --queue " + queue + " --as " + target +
                         " --repository " + copy.as<erlang::Binary>()->bytes;
        for (const auto& other : act_.other_copies) {
            arguments += " --with " + other;
        }
        if (const auto key = setting("key_file"); !key.is_atom("none")) {
            arguments += " --key-file " + key.as<erlang::Binary>()->bytes;
        }
        command(arguments);
    }

    Bodies take_all(const std::string& queue) const {
        auto client = connect();
        Bodies bodies;
        while (auto body = client.get(queue)) {
            bodies.push_back(std::move(*body));
        }
        return bodies;
    }

    void expect_contents(const std::string& queue, const Bodies& expected) const {
        if (const auto found = take_all(queue); found != expected) {
            fail(queue + " has [" + hot_backup::joined(found, ", ") + "] instead of [" +
                 hot_backup::joined(expected, ", ") + ']');
        }
    }

    const Broker& broker_;
    const SecondAct& act_;
    std::map<std::string, Bodies> ledger_;  // what each queue must hold
};

}  // namespace

void second_act(const Broker& broker, const SecondAct& act) {
    SecondActRun(broker, act).run();
}

}  // namespace harness
