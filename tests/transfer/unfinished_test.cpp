// Backups with queues that are half declared, half deleted, lost or unreadable, beside a healthy
// one.
#include "tests/harness/cli.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <set>

namespace unfinished_cases {

using namespace transfer_tests;
using namespace std::chrono_literals;
using Catch::Contains;
using Names = std::set<std::string>;

struct Scene {
    harness::TempDir files;
    harness::Broker broker;

    // `expressions` see the queue's record as Q.
    erlang::Term with_queue(const std::string& name, const std::string& expressions) const {
        return broker.eval(R"({ok, Q} = rabbit_amqqueue:lookup({resource, <<"/">>, queue, <<")" +
                           name + "\"/utf8>>}), " + expressions + '.');
    }

    // Of a new quorum queue or stream with messages.
    std::filesystem::path directory_of_new(const std::string& name, const std::string& type) const {
        fill(broker, "/", name, type, 3);
        return with_queue(name, R"(iolist_to_binary(case amqqueue:get_pid(Q) of
            {Server, _} -> ra_env:server_data_dir(quorum_queues, ra_directory:uid_of(quorum_queues, Server));
            _ -> osiris_log:directory(amqqueue:get_type_state(Q))
        end))")
            .as<erlang::Binary>()
            ->bytes;
    }

    harness::CliResult run(std::vector<std::string> arguments, int exit_code) const {
        arguments.insert(arguments.end(), {"--repository", files / "repository", "--json"});
        auto result = harness::run_cli(arguments, {broker.client_environment()}, 5min);
        INFO(arguments.front() << ": " << result.output << result.error_output);
        REQUIRE(result.exit_code == exit_code);
        return result;
    }

    std::string back_up() const {
        return run({"create", "--node", broker.node(), "--cookie-file", broker.cookie_file()}, 0)
            .output;
    }

    // No sandbox can boot.
    harness::CliResult restore_into(const std::string& vhost, int exit_code) const {
        return run({"restore", "latest", "--vhost", "/", "--to-vhost", vhost, "--into",
                    broker.node(), "--cookie-file", broker.cookie_file(), "--scratch", files.path(),
                    "--rabbitmq-home", files / "absent"},
                   exit_code);
    }

    // The drill must pass.
    Names unfinished_in_drill() const {
        Names queues;
        for (auto line : run({"verify", "latest", "--boot", "--scratch", files.path()}, 0).lines) {
            if (line["aspect"] == "files" && line["found"] == "unfinished") {
                queues.insert(line["name"]);
            }
        }
        return queues;
    }
};

// Performs only the first step of each declaration and deletion.
void leave_unfinished(const Scene& scene) {
    const auto quorum = scene.directory_of_new("old quorum", "quorum");
    const auto stream = scene.directory_of_new("old stream", "stream");
    const auto declare = [](const std::string& name) {
        return R"(, Named = amqqueue:set_name(New, {resource, <<"/">>, queue, <<")" + name +
               "\">>}), {created, _} = rabbit_amqqueue:internal_declare(Named, false), ok";
    };
    scene.with_queue("old quorum",
                     "New = amqqueue:set_pid(Q, {unstarted, node()})" + declare("new quorum"));
    scene.with_queue("old stream",
                     R"(State = maps:put(name, "unstarted", amqqueue:get_type_state(Q)),
        New = amqqueue:set_type_state(amqqueue:set_pid(Q, none), State))" +
                         declare("new stream"));
    scene.with_queue("old quorum", "{ok, _} = ra:delete_cluster([amqqueue:get_pid(Q)])");
    scene.with_queue("old stream", R"(#{name := Id} = amqqueue:get_type_state(Q),
        {ok, _, _} = ra:process_command({rabbit_stream_coordinator, node()}, {delete_stream, Id, #{}}))");
    harness::wait_for("the files to be deleted", 60s,
                      [&] { return !exists(quorum) && !exists(stream); });
}

TEST_CASE("unfinished queues are empty, lost ones fail, and neither affects the others") {
    if (!harness::has_streams()) {
        harness::skip("this RabbitMQ has no streams");
    }
    const Scene scene;
    fill(scene.broker, "/", "orders", "classic", 5);
    leave_unfinished(scene);
    CHECK_THAT(scene.back_up(), !Contains("unknown file"));
    const auto complete = scene.restore_into("first", 0);
    CHECK(complete.line("summary")["messages"] == 5);
    CHECK_THAT(complete.output, Contains("old stream in vhost / was being declared or deleted"));
    CHECK(scene.unfinished_in_drill() ==
          Names{"new quorum", "new stream", "old quorum", "old stream"});

    remove_all(scene.directory_of_new("lost größe", "quorum"));
    remove_all(scene.directory_of_new("lost stream", "stream"));
    harness::write_file(scene.directory_of_new("unreadable", "quorum") / "1.new", "");
    CHECK_THAT(scene.back_up(), Contains("unknown file"));
    const auto partial = scene.restore_into("second", 1);
    CHECK(partial.line("summary")["messages"] == 5);
    CHECK(partial.line("summary")["not_restored"] == 3);
    for (const std::string queue : {"lost größe", "lost stream"}) {
        CHECK_THAT(
            partial.output,
            Contains(queue + " in vhost / of the backup was not restored: its files were missing"));
    }
}

}  // namespace unfinished_cases
