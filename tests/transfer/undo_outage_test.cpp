// Undo across a backup that lacks a node's undo log, as when the node restarts between two
// continuous backups. The backups are written by hand, and hold no messages.
#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/undo/events/removal_search.hpp"
#include "sidecar/undo/log/removal_file.hpp"
#include "sidecar/undo/plan/queue_event_choice.hpp"
#include "tests/definitions/snapshot_builder.hpp"
#include "tests/repository/cluster_sample.hpp"
#include "tests/repository/memory_file_system.hpp"

#include <catch2/catch.hpp>

namespace undo_outage_cases {
namespace {

using namespace hot_backup;
using erlang::atom;
using erlang::Term;

const QueueName orders{"/", "orders"};

Timestamp second(int number) {
    return repository_test::sample_time() + std::chrono::seconds(number);
}

Term queue_on(const std::string& node, bool is_quorum = false) {
    using snapshot_builder::with;
    const auto record = with(snapshot_builder::queue(orders.vhost, orders.name), 6,
                             erlang::tuple({atom("%2F_orders"), atom(node)}));
    return is_quorum ? with(record, 19, atom("rabbit_quorum_queue")) : record;
}

LoggedRemoval purge_at(int time) {
    return {.queue = orders, .time = second(time), .log = "1", .position = 7, .messages = 61};
}

LoggedRemoval deletion_at(int time, bool is_quorum = false) {
    auto deletion = purge_at(time);
    deletion.is_deletion = true;
    deletion.is_quorum = is_quorum;
    return deletion;
}

UndoTable table_from(int time, std::vector<LoggedRemoval> removals = {}) {
    return {.from = second(time), .removals = std::move(removals)};
}

// By node. None: the node took part in the backup, but its undo log did not respond.
using Tables = std::map<std::string, std::optional<UndoTable>>;

Tables quiet_from(int time) {
    return {{"r@a", table_from(time)}, {"r@b", table_from(time)}, {"r@c", table_from(time)}};
}

Tables without_last_node(int from) {
    auto tables = quiet_from(from);
    tables.erase("r@c");
    return tables;
}

Tables with_last_node(int from, std::optional<UndoTable> table) {
    auto tables = quiet_from(from);
    tables["r@c"] = std::move(table);
    return tables;
}

class ClusterHistory {
public:
    ClusterHistory() { repositories_.push_back(Repository::open_or_create(disk_, "/r")); }

    void back_up(int time, const std::vector<Term>& queues, const Tables& tables) {
        const auto& repository = repositories_.front();
        const Lock lock(disk_, repository.directory(), "create");
        const auto& id = ids_.emplace_back(next_backup_id(second(time), ""));
        std::vector<ClusterPart> parts;
        for (const auto& [node, table] : tables) {
            auto summary = repository_test::sample_part_summary(node, parts.empty(), id);
            summary.instant = second(time);
            parts.push_back(write_part(lock, std::move(summary), queues, table));
        }
        auto manifest = repository_test::sample_cluster(parts);
        manifest.summary.instant = second(time);
        repository.publish_cluster(lock, id, to_text(manifest, id));
    }

    BackupChain& chain() {
        return chain_ ? *chain_ : chain_.emplace(repositories_, ids_, [](std::uint64_t) {});
    }

    ChosenEvent last_event() {
        return choose_event(chain(), {.names = {orders}, .since = second(0)}, Receipts());
    }

private:
    ClusterPart write_part(const Lock& lock, Summary summary, const std::vector<Term>& queues,
                           const std::optional<UndoTable>& table) const {
        const auto& repository = repositories_.front();
        BackupWriter::Options options;
        options.cluster_backup = summary.part->cluster_backup;
        BackupWriter writer(repository, lock, summary.instant, options);
        const auto add = [&](std::string_view path, std::string_view bytes) {
            auto file =
                writer.add_file(std::string(path), std::string(path.substr(0, path.find('/'))));
            file.append(bytes);
            file.close();
        };
        // With the directory of its vhost, a classic queue without files is empty.
        const auto vhost_directory = Path(shared_store_directory(orders.vhost)).parent_path();
        writer.add_entry({"data/" + vhost_directory.string(), "directory", 0, Origin(), {}, ""});
        if (table) {
            for (std::size_t number = 0; number < table->removals.size(); ++number) {
                add(undo_removal_path(number), encode_removal_head({table->removals[number]}));
            }
            add(undo_table_path, encode_undo_table(*table));
        } else {
            summary.log = {{summary.instant, std::string(undo_needed_event), "it lacks the log"}};
        }
        if (summary.part->metadata) {
            std::vector records{
                snapshot_builder::in_table("rabbit_vhost", snapshot_builder::vhost(orders.vhost))};
            for (const auto& queue : queues) {
                records.push_back(snapshot_builder::in_table("rabbit_durable_queue", queue));
            }
            add(snapshot_path, snapshot_builder::chunk(records));
        }
        const auto published = writer.publish(summary, summary.instant);
        return repository_test::part_of(repository, writer, published);
    }

    repository_test::MemoryFileSystem disk_;
    std::vector<Repository> repositories_;
    std::vector<std::string> ids_;
    std::optional<BackupChain> chain_;
};

void check_is_exact(const ChosenEvent& chosen, int time) {
    CHECK(chosen.event.is_recorded());
    CHECK(chosen.event.to == second(time));
    CHECK(chosen.event.messages == 61U);
    CAPTURE(chosen.doubts.empty() ? "" : chosen.doubts.front().cause);
    CHECK_FALSE(is_guess(chosen.event, chosen.doubts));
}

}  // namespace

TEST_CASE_METHOD(ClusterHistory, "a queue's former node that misses a backup leaves no doubt") {
    auto migration = deletion_at(14);
    migration.messages = 0;
    const auto accident = deletion_at(15, true);
    back_up(10, {queue_on("r@c")}, quiet_from(0));
    back_up(20, {}, {{"r@a", table_from(10, {accident})}, {"r@b", table_from(10, {accident})}});
    back_up(30, {}, with_last_node(20, table_from(10, {migration, accident})));

    check_is_exact(last_event(), 15);
}

TEST_CASE_METHOD(ClusterHistory, "a deletion that its node stores after an outage is one event") {
    const bool is_quorum = GENERATE(false, true);
    const bool is_declared_again = GENERATE(false, true);
    CAPTURE(is_quorum, is_declared_again);
    const auto queues = is_declared_again ? std::vector{queue_on("r@a")} : std::vector<Term>();
    back_up(10, {queue_on("r@c", is_quorum)}, quiet_from(0));
    back_up(20, queues, without_last_node(10));
    back_up(30, queues, without_last_node(20));
    back_up(40, queues, with_last_node(30, table_from(10, {deletion_at(15, is_quorum)})));

    check_is_exact(last_event(), 15);
    const auto survey = survey_removals(chain(), {.since = second(10)});
    CHECK(survey.removals.size() == 1);
    CHECK(survey.unobserved.empty());
    CHECK(survey.failures.empty());

    // The undo of a vhost searches only the interval in which the vhost vanished.
    const auto events = QueueRemovalSearch(chain(), orders).before(1).removals;
    REQUIRE(events.size() == 1);
    CHECK(events.front().is_recorded());
    CHECK(events.front().before == 0);
    CHECK(events.front().after == 3);
}

TEST_CASE_METHOD(ClusterHistory, "a backup without the undo log leaves no doubt about a purge") {
    auto silent = with_last_node(10, std::nullopt);
    if (GENERATE(false, true)) {
        silent["r@a"] = silent["r@b"] = std::nullopt;
    }
    back_up(10, {queue_on("r@c")}, quiet_from(0));
    back_up(20, {queue_on("r@c")}, silent);
    back_up(30, {queue_on("r@c")}, with_last_node(20, table_from(10, {purge_at(15)})));

    check_is_exact(last_event(), 15);
}

TEST_CASE_METHOD(ClusterHistory, "a node's next undo table covers only what it has observed") {
    back_up(10, {queue_on("r@c")}, quiet_from(0));
    back_up(20, {}, without_last_node(10));
    auto table = table_from(10);
    std::pair gap{second(10), second(20)};
    SECTION("the node is still down") {
        back_up(30, {}, without_last_node(20));
    }
    SECTION("it has lost its spool") {
        back_up(30, {}, with_last_node(20, table_from(25)));
    }
    SECTION("it has crashed") {
        table.gaps = {{{}, false, second(12), second(25), "crash"},
                      {{}, false, second(26), second(27), "another crash"}};
        back_up(30, {}, with_last_node(20, table));
        gap.first = second(12);
    }
    SECTION("it excludes the queue") {
        table.exclude = orders.name;
        back_up(30, {}, with_last_node(20, table));
    }

    const auto found = QueueRemovalSearch(chain(), orders).before(1);
    REQUIRE(found.unobserved.size() == 1);
    CHECK(found.unobserved.front().from == gap.first);
    CHECK(found.unobserved.front().to == gap.second);
    const auto chosen = last_event();
    CHECK_FALSE(chosen.event.is_recorded());
}

TEST_CASE_METHOD(ClusterHistory, "an event after a backup does not belong to the time before it") {
    back_up(10, {queue_on("r@c")}, quiet_from(0));
    back_up(20, {queue_on("r@c")}, with_last_node(10, std::nullopt));
    back_up(30, {queue_on("r@c")}, with_last_node(20, table_from(10, {purge_at(25)})));

    CHECK(QueueRemovalSearch(chain(), orders).before(1).removals.empty());
    check_is_exact(last_event(), 25);
}

}  // namespace undo_outage_cases
