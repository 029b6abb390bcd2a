#include "sidecar/transfer/restore/delayed_messages.hpp"
#include "tests/definitions/snapshot_builder.hpp"

#include <catch2/catch.hpp>

namespace delayed_count_cases {

namespace {

using namespace snapshot_builder;
using erlang::atom;

// The count for the exchange "later".
std::optional<std::uint64_t> counted(const std::vector<Term>& items, const std::string& version) {
    MemorySource source(chunk(items));
    hot_backup::Snapshot snapshot(source, hot_backup::SnapshotIndex::scan(source));
    const hot_backup::QueueName later{"/", "later"};
    std::vector<hot_backup::DelayedMessages> delayed{{.exchange = {later, later}}};
    hot_backup::count_in_metadata(delayed, snapshot, version);
    return delayed.front().messages;
}

Term waiting_in(std::string_view name, std::uint64_t due) {
    const auto key = erlang::tuple(
        {atom("delay_key"), erlang::integer(due), snapshot_builder::exchange("/", name)});
    return erlang::tuple({atom("rabbit_delayed_messagerabbit@a"), key, atom("body"), atom("ref")});
}

}  // namespace

TEST_CASE("delayed messages are counted in Mnesia's metadata") {
    const auto root = in_table("rabbit_vhost", vhost("/"));
    CHECK(counted({root}, "3.13.7") == 0U);
    CHECK(counted({root, waiting_in("later", 1), waiting_in("later", 2), waiting_in("other", 3)},
                  "3.13.7") == 2U);
}

TEST_CASE("the count of delayed messages is unknown with Khepri, on every release") {
    const std::string version = GENERATE("3.13.7", "4.0.9", "4.2.5");
    CAPTURE(version);
    CHECK_FALSE(counted({put({":rabbit_db_vhost", "/"}, vhost("/"))}, version).has_value());
}

}  // namespace delayed_count_cases
