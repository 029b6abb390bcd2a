// The settings, both spools and the fence outlast an upgrade from 1.3.0 and the migration to
// Khepri, but not a reset.
#include "sidecar/base/timestamp.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/skip.hpp"

#include <catch2/catch.hpp>

#include <array>

namespace data_files_cases {
namespace {

namespace fs = std::filesystem;
using Catch::Contains;
using harness::AmqpClient;

// The message log has the last two, and would serve their undo.
constexpr std::array queues{"classic", "quorum", "logged.classic", "logged.quorum"};

harness::BrokerOptions options_for(const std::string& store) {
    harness::skip_without_store(store);
    return {
        .configuration = "hot_backup.undo_log = true\nhot_backup.message_log.queues = ^logged\n",
        .metadata_store = store};
}

// A node with a fence, a runtime setting, and purged messages that only its spools have.
struct PurgedNode {
    harness::Broker node;
    std::string since;
    erlang::Term settings;

    explicit PurgedNode(const std::string& store) : node(options_for(store)) {
        harness::set_hot_backup(node, "retention.keep_last", "9");
        settings = approved_settings();
        harness::write_file(files() / "hot_backup_fence", "lost@localhost 1 fenced\n");
        declare_queues();
        publish("backed-up");
        run("create");
        since = hot_backup::to_text(hot_backup::now());
        publish("spooled");
        for (const auto* queue : queues) {
            AmqpClient(node.amqp_port()).purge_queue(queue);
        }
    }

    fs::path files() const { return node.data_directory() / "rabbitmq_metadata"; }
    erlang::Term approved_settings() const {
        return node.call("rabbit_hot_backup_runtime_settings", "current", {});
    }
    bool has_fence() const {
        return node.eval("erlang:get_cookie(lost@localhost) =/= erlang:get_cookie().")
            .is_atom("true");
    }

    std::string run(const std::string& command) const {
        const auto result =
            node.shell("TMPDIR=$HOME rabbitmq-hot-backup " + command, harness::default_deadline);
        CAPTURE(command, result.output, result.error_output);
        REQUIRE(result.exit_code == 0);
        return result.output + result.error_output;
    }

    void declare_queues() const {
        harness::await_undo_log(node, "#{problem := none, spool_bytes := B} when B > 0");
        for (const std::string queue : queues) {
            const auto* type = queue.ends_with("classic") ? "classic" : "quorum";
            AmqpClient(node.amqp_port())
                .declare_queue(queue, {.arguments = {{"x-queue-type", {type}}}});
        }
    }

    void publish(const std::string& body) const {
        for (const auto* queue : queues) {
            AmqpClient(node.amqp_port()).publish("", queue, body);
        }
    }

    void check_nothing_is_lost() const {
        CHECK(approved_settings() == settings);
        CHECK(has_fence());
        run("create");
        for (const std::string queue : {"classic", "quorum"}) {
            CAPTURE(queue);
            CHECK_THAT(run("messages --since " + since + " --queue logged." + queue),
                       Contains("spooled") && Contains(": complete"));
            CHECK_THAT(run("undo --verbose " + queue), Contains("from the undo log"));
            AmqpClient client(node.amqp_port());
            CHECK(client.get(queue) == "backed-up");
            CHECK(client.get(queue) == "spooled");
        }
    }

    void restart_with(const std::string& plugins) {
        node.stop();
        harness::write_file(node.directory() / "enabled_plugins", '[' + plugins + "].\n");
        node.start();
    }

    std::string own_names_in_data_directory() const {
        std::string names;
        for (const auto& entry : fs::directory_iterator(node.data_directory())) {
            const std::string name = entry.path().filename();
            names += name.find("hot_backup") == std::string::npos ? "" : name + ' ';
        }
        return names;
    }
};

}  // namespace

TEST_CASE("an upgrade from 1.3.0 keeps the data files, and a reset without the plugin ends them") {
    PurgedNode site("khepri");
    auto& node = site.node;
    node.stop();
    for (const auto* name : {"hot_backup_settings", "hot_backup_spool", "hot_backup_fence"}) {
        fs::rename(site.files() / name, node.data_directory() / name);
    }
    node.start();
    CHECK(site.own_names_in_data_directory().empty());
    site.check_nothing_is_lost();

    site.publish("before-reset");
    AmqpClient(node.amqp_port()).purge_queue("classic");
    site.restart_with("");
    harness::stop_app(node);
    node.eval("ok = rabbit_db:reset().", harness::default_deadline);
    CHECK(node.call("rabbit_mnesia", "mnesia_and_msg_store_files", {}) == erlang::list({}));
    harness::start_app(node);

    site.restart_with("rabbitmq_hot_backup");
    CHECK(site.approved_settings() == node.eval("{0, #{}}."));
    CHECK_FALSE(site.has_fence());
    CHECK_FALSE(fs::exists(site.files() / "hot_backup_fence"));
    site.declare_queues();
    site.run("create");
    // A reset leaves the files of quorum queues, so the spool may have links to those.
    const auto search = "find " + (site.files() / "hot_backup_spool").string() +
                        " -type f -links 1 -exec grep -l before-reset {} +";
    CHECK(node.shell(search, harness::default_deadline).output.empty());
    site.publish("after-reset");
    for (const std::string queue : {"classic", "quorum"}) {
        AmqpClient client(node.amqp_port());
        client.purge_queue(queue);
        site.run("undo " + queue);
        CHECK(client.get(queue) == "after-reset");
        CHECK(client.get(queue) == std::nullopt);
    }
}

TEST_CASE("the migration to Khepri keeps the data files") {
    harness::skip_without_store("khepri");
    PurgedNode site("mnesia");
    site.node.eval("ok = rabbit_feature_flags:enable(khepri_db).", harness::default_deadline);
    site.node.stop();
    site.node.start();
    site.check_nothing_is_lost();
}

}  // namespace data_files_cases
