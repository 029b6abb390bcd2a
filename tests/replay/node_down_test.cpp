// Replays, undos and the history while one of three nodes is down.
#include "tests/replay/undo_support.hpp"

namespace node_down_cases {

using namespace replay_tests;

TEST_CASE("a node that is down neither hides the end of a period nor deletes its queues",
          "[undo]") {
    auto& absent = site().nodes().back();
    LoggedQueue away("classic", {}, &absent);
    away.publish(5);
    auto queues = both_types();
    site().back_up();
    site().await_links();
    absent.stop();
    for (auto& queue : queues) {
        queue.await_depth(0);
        const auto bodies = queue.publish(5);
        queue.purge();
        check_exactly(queue.restored(), bodies);
        undo_expecting(0, {queue.name});
        CHECK(drain(queue.name) == bodies);
    }
    CHECK_THAT(undo({away.name, "--no-backup"}).line("error").at("message"),
               Catch::Contains("lacks the nodes"));
    CHECK_THAT(site().run({"history", "--deleted", "--since", away.since}).output,
               !Catch::Contains(away.name));
    site().start_stopped_nodes();
    site().back_up();
    const auto history = site().run({"history", "--queue", away.name, "--since", away.since});
    CHECK(history.line("fall").is_null());
    CHECK_THAT(history.output, Catch::Contains(R"("node_absent":true)"));

    INFO("the node that was down learns of the undo from the others");
    const auto again =
        site().run({"undo", queues.front().name, "--node", absent.node(), "--no-backup"});
    CHECK(again.line("summary").at("already_undone") == 1);
    away.await_depth(5);
    away.purge();
    CHECK(undo_expecting(0, {away.name}) == 5);
}

}  // namespace node_down_cases
