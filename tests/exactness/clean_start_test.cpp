// Compares a clean start with RabbitMQ's crash recovery of the same files. Each vhost has the same
// messages and a different fault.
#include "sidecar/restore/clean_start.hpp"

#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "tests/exactness/examination.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <list>

namespace clean_start_cases {

using harness::AmqpClient;
using harness::Broker;
using namespace std::chrono_literals;
namespace fs = std::filesystem;

namespace {

const std::vector<std::string> vhosts{"intact", "incomplete", "corrupt", "unknown", "orphan"};
const std::vector<std::string> queues{"ready", "held", "priorities", "transient"};

void send_all(AmqpClient& client, const std::string& exchange, const std::string& key, int count,
              const std::function<bool(int)>& is_persistent) {
    for (int n = 0; n < count; ++n) {
        const bool is_shared = n % 3 == 0 && n < 600;
        client.send(exchange, key, std::to_string(n) + std::string(is_shared ? 9000 : 50, 'x'),
                    {.persistent = is_persistent(n), .priority = static_cast<std::uint8_t>(n % 4)});
    }
    client.commit();
}

// `consumer` keeps some deliveries unacknowledged.
void fill(const Broker& broker, const std::string& vhost, AmqpClient& consumer) {
    AmqpClient client(broker.amqp_port(), vhost);
    client.use_transactions();
    client.declare_queue("ready");
    client.declare_queue("held");
    client.declare_queue("transient");
    client.declare_queue("priorities", {.arguments = {{"x-max-priority", {std::int32_t{5}}}}});
    consumer.declare_queue("exclusive", {.exclusive = true});
    consumer.bind_queue("exclusive", "amq.fanout", "");
    for (const char* queue : {"ready", "held", "priorities"}) {
        client.bind_queue(queue, "amq.fanout", "");
    }
    send_all(client, "amq.fanout", "", 600, [](int n) { return n % 5 != 0; });
    // Segments 1 and 3 get only transient messages.
    const int backlog = vhost == "intact" ? 13'000 : 0;
    send_all(client, "", "ready", backlog, [](int n) { return n > 8000 && n < 9000; });
    send_all(client, "", "transient", backlog / 2, [](int) { return false; });
    consumer.consume("held", 100);
    for (int n = 0; n < 100; ++n) {
        const auto tag = consumer.next_delivery(30s).value().tag;
        if (n % 2 == 0) {
            consumer.acknowledge(tag);
        }
    }
    consumer.queue_length("held");
}

void add_faults(const fs::path& data) {
    const auto ready = [&](const char* vhost) {
        return data / hot_backup::classic_queue_directories(vhost, "ready", {}).front();
    };
    const fs::path store = data / hot_backup::shared_store_directory("incomplete");
    fs::resize_file(ready("incomplete") / "0.qs", fs::file_size(ready("incomplete") / "0.qs") / 2);
    REQUIRE(fs::remove(store / "1.rdq"));
    fs::resize_file(store / "2.rdq", 100'000);
    fs::copy_file(store / "0.rdq", store / "50.rdq");

    std::string content = harness::read_file(ready("corrupt") / "0.qs");
    content.at(content.find("301xxx")) = '4';
    harness::write_file(ready("corrupt") / "0.qs", content);

    harness::write_file(ready("unknown") / "0.new", "");
    fs::copy(ready("orphan"), ready("orphan").parent_path() / "DELETED");
}

tools::Image restore_with_faults(const Broker& broker, const fs::path& base) {
    const tools::Image image{base, broker.node()};
    const auto restored = harness::run_cli({"restore", "latest", "--crash-recovery", "--target-dir",
                                            image.data_directory(), "-r", broker.repository()});
    INFO(restored.error_output);
    REQUIRE(restored.exit_code == 0);
    add_faults(image.data_directory());
    return image;
}

// The queue's own counts, and then its deliveries up to a new message for the shared store.
std::vector<std::string> drain(const Broker& broker, const std::string& vhost,
                               const std::string& queue) {
    std::vector<std::string> seen{erlang::to_string(broker.eval(
        "{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<\"" + vhost + "\">>, queue, <<\"" +
        queue +
        "\">>)), rabbit_amqqueue:info(Q, [messages, message_bytes, messages_persistent])."))};
    const std::string last(9000, 'z');
    AmqpClient client(broker.amqp_port(), vhost);
    client.publish("", queue, last);
    client.consume(queue, 0, {.acknowledge = false});
    while (!seen.back().ends_with(last)) {
        const auto delivery = client.next_delivery(30s).value();
        seen.push_back((delivery.redelivered ? "again " : "first ") + delivery.properties +
                       delivery.body);
    }
    return seen;
}

}  // namespace

TEST_CASE("a clean start delivers what RabbitMQ's crash recovery delivers") {
    if (!exactness::expects_clean_start()) {
        harness::skip("this release always starts with a crash recovery");
    }
    const Broker broker(exactness::small_files());
    std::list<AmqpClient> consumers;
    for (const auto& vhost : vhosts) {
        harness::add_vhost(broker, vhost);
        fill(broker, vhost, consumers.emplace_back(broker.amqp_port(), vhost));
    }
    REQUIRE(harness::create_backup(broker, broker.repository()).exit_code == 0);
    const harness::TempDir crashed_files;
    const harness::TempDir clean_files;
    restore_with_faults(broker, crashed_files.path());
    const fs::path data = restore_with_faults(broker, clean_files.path()).data_directory();
    CHECK(hot_backup::prepare_clean_start(data, "4.99.0", {}).messages == 0);
    const auto prepared = hot_backup::prepare_clean_start(data, "4.2.5", {});
    CHECK(prepared.incomplete > 100);
    CHECK(prepared.skipped.size() == 2);

    const Broker crashed(
        {.hot_backup = false, .data = crashed_files.path(), .node = broker.node()});
    Broker clean({.hot_backup = false, .data = clean_files.path(), .node = broker.node()});
    CHECK(exactness::cleanly_started_vhosts(crashed).empty());
    CHECK(exactness::cleanly_started_vhosts(clean) ==
          std::vector<std::string>{"incomplete", "intact"});
    for (const auto& vhost : vhosts) {
        for (const auto& queue : queues) {
            const auto expected = drain(crashed, vhost, queue);
            const auto actual = drain(clean, vhost, queue);
            CAPTURE(vhost, queue, expected.front(), actual.front(), expected.size(), actual.size());
            CHECK((actual == expected));
            CHECK((expected.size() > 200) == (queue != "transient"));
        }
    }
    // A reference count that is too high would keep a file forever.
    for (const char* vhost : {"intact", "incomplete"}) {
        harness::wait_for("the deletion of the consumed store files", 60s, [&] {
            const fs::path store = data / hot_backup::shared_store_directory(vhost);
            return std::distance(fs::directory_iterator(store), {}) == 1;
        });
    }

    // The shutdown files are valid for one start only.
    AmqpClient(clean.amqp_port(), "intact").publish("", "ready", "after the restore");
    clean.kill9();
    clean.start();
    CHECK(exactness::cleanly_started_vhosts(clean).empty());
    const auto left = drain(clean, "intact", "ready");
    REQUIRE(left.size() == 3);
    CHECK(left[1].ends_with("after the restore"));
}

}  // namespace clean_start_cases
