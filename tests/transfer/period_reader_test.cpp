// The period reader on backups with constructed queue files.
#include "sidecar/contents/replay/period_reader.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "tests/definitions/snapshot_builder.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/rabbitmq/queue_file_builders.hpp"

#include <catch2/catch.hpp>

namespace period_reader_cases {
namespace {

using namespace hot_backup;

std::string stored_message(const std::string& body) {
    using namespace erlang;
    const auto content = tuple({atom("content"), Term(), atom("none"), binary(std::string(2, '\0')),
                                atom("rabbit_framing_amqp_0_9_1"), list({binary(body)})});
    std::string bytes;
    encode_message(tuple({atom("basic_message"), snapshot_builder::resource("/", "exchange", ""),
                          list({binary("q")}), content, binary(""), atom("true")}),
                   bytes);
    return bytes;
}

// The index of the queue "q" names the messages a, b and c. The shared store has those in `stored`.
// The idle queues are named "0", "1" and so on, and are empty.
void add_backup(const Repository& repository, int minute, const std::string& stored,
                int idle_queues = 0) {
    using namespace snapshot_builder;
    const Lock lock(posix_file_system(), repository.directory(), "create");
    const auto time =
        parse_timestamp("2026-11-22T07:00:00Z").value() + std::chrono::minutes(minute);
    BackupWriter writer(repository, lock, time);
    const auto add_file = [&](std::string_view path, const char* kind, std::string_view text) {
        auto file = writer.add_file(std::string(path), kind);
        file.append(text);
        file.close();
    };
    const auto definition = [](const std::string& name) {
        return in_table("rabbit_durable_queue",
                        with(queue("/", name, erlang::list({})), 6, some_pid()));
    };
    std::vector records{in_table("rabbit_vhost", vhost("/")), definition("q")};
    for (int number = 0; number < idle_queues; ++number) {
        records.push_back(definition(std::to_string(number)));
    }
    add_file(snapshot_path, "metadata", chunk(records));

    FileEntry directory;
    directory.path = "data/" + queue_files::vhost_directory;
    directory.path.pop_back();
    directory.kind = "directory";
    writer.add_entry(directory);
    add_file("data/" + queue_files::queue_directory + "0.qi", "data",
             queue_files::ClassicSegment().add_shared('a').add_shared('b').add_shared('c').index);
    std::string store;
    for (const char id : stored) {
        store += queue_files::shared_message(id, stored_message({id}));
    }
    add_file("data/" + queue_files::shared_store + "0.rdq", "data", store);

    Summary summary;
    summary.node = "n";
    summary.rabbitmq_version = "3.12.0";
    summary.instant = time;
    writer.publish(summary);
}

}  // namespace

TEST_CASE("a period follows the shared store while a queue's index stays the same") {
    const harness::TempDir files;
    const std::vector repositories{Repository::open_or_create(posix_file_system(), files / "r")};
    int minute = 0;
    for (const auto* stored : {"ab", "abc", "abc", "bc", "bc"}) {
        add_backup(repositories.front(), minute++, stored);
    }
    const QueueName name{"/", "q"};
    PeriodReader reader(repositories, {.backups = repositories.front().list()},
                        {[&](Snapshot&, const auto&) { return std::vector{name}; },
                         {},
                         [](const Error& error) { FAIL(error.what()); },
                         [](std::uint64_t) {}});
    std::string bodies;
    while (const auto message = reader.next()) {
        bodies += message->body;
    }
    REQUIRE(bodies == "abc");
    CHECK(reader.last_seen(name, 0).backup == 2);
    CHECK(reader.last_seen(name, 2).backup == 4);
    CHECK(reader.last_seen(name, 2).position == 1);
}

TEST_CASE("an idle classic queue costs a period nothing for each backup") {
    constexpr int backups = 20;
    constexpr int idle_queues = 50;
    const harness::TempDir files;
    const std::vector repositories{Repository::open_or_create(posix_file_system(), files / "r")};
    for (int minute = 0; minute < backups; ++minute) {
        add_backup(repositories.front(), minute, minute % 2 == 0 ? "ab" : "bc", idle_queues);
    }
    std::set<QueueName> names{{"/", "q"}};
    for (int number = 0; number < idle_queues; ++number) {
        names.insert({"/", std::to_string(number)});
    }
    int steps = 0;
    PeriodReader reader(
        repositories, {.backups = repositories.front().list()},
        {[&](Snapshot&, const auto&) { return std::vector(names.begin(), names.end()); },
         {},
         [](const Error& error) { FAIL(error.what()); },
         [&](std::uint64_t bytes) { steps += bytes == 0 ? 1 : 0; }});
    std::string bodies;
    while (const auto message = reader.next()) {
        bodies += message->body;
    }
    CHECK(bodies == "abc");
    CHECK(reader.last_seen({"/", "q"}, 0).backup == backups - 2);
    CHECK(steps <= idle_queues + 4 * backups);
}

}  // namespace period_reader_cases
