// The loss of one node of three leaves a gap only in that node's classic queues.
#include "tests/harness/administration.hpp"
#include "tests/replay/logged_queue.hpp"

#include <catch2/catch.hpp>

namespace failover_cases {

using namespace replay_tests;

TEST_CASE("a quorum queue has no gap when a node is killed, misses backups and returns") {
    auto& victim = site().nodes().at(2);
    for (int round = 0; round < rounds(); ++round) {
        // The victim leads one quorum queue, and follows the other.
        auto queues = both_types();
        queues.emplace_back("quorum", harness::AmqpTable(), &site().front());
        LoggedQueue stranded("classic", {}, &victim);
        harness::sync_metadata(victim);
        stranded.pass();
        traffic(queues);
        site().back_up();

        const auto start = hot_backup::now();
        traffic(queues);
        stranded.pass();
        traffic_during(queues, [&] { victim.kill9(); });
        for (const auto& queue : queues) {
            queue.purge();
        }
        for (int backup = 0; backup < 2; ++backup) {
            INFO("while the node is down");
            traffic(queues);
            site().back_up();
            check_printed(queues);
            stranded.check(stranded.printed(), Interval{start, hot_backup::now()});
        }
        traffic(queues);
        const auto waiting = queues[1].publish(5);
        const auto while_down = moment();
        queues[1].purge();

        site().start_stopped_nodes();
        const Interval at_risk{start, hot_backup::now()};
        stranded.purge();
        stranded.pass();
        traffic(queues);
        site().back_up();
        for (const auto& queue : queues) {
            queue.check(queue.restored());
        }
        check_exactly(queues[1].printed({"--as-of", while_down}), waiting);
        stranded.check(stranded.printed(), at_risk);
        queues.push_back(stranded);
        check_recovery(queues);
    }
}

}  // namespace failover_cases
