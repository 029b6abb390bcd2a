// The steps of a round: above all, when it may delete.
#include "sidecar/controller/pacing.hpp"
#include "sidecar/controller/retry.hpp"
#include "tests/controller/scripted_node.hpp"

#include <catch2/catch.hpp>

namespace rounds_cases {
namespace {

using namespace controller_tests;
using Reason = UnverifiedPart::Reason;

const StepError job_failure{.message = "it failed", .job = 7};
const StepError deleted{.code = "not_found", .message = "it was deleted"};
const StepError postponed{.code = "later", .message = ""};
const StepError full_disk{.message = "403 QuotaExceeded", .cause = "no_space"};
const StepError bad_part{
    .message = "nothing was deleted: the part of b in backup new has not passed verification",
    .hint = "See that node's log, and verify the backup there."};

// One round, which creates the backup "new". Its copy fails at once, so that it shows as "probe".
struct OneRound {
    OneRound() {
        node.fixed_id = "new";
        node.configured.before_hook = "before";
        node.configured.after_hook = "after";
        node.configured.destination = "/copies";
        node.errors["probe"] = {job_failure, job_failure};
        node.delays = {{"verify", 1ms}, {"await", 1ms}};
    }

    Round round() { return {node.parts, copier, memory, node.complete(node.settings())}; }
    // The steps between the hooks, apart from the copy.
    Lines own_steps() {
        pass_time(loop, 1s);
        copies = std::erase(node.steps, "probe");
        std::erase_if(node.reported, [](const Failure& one) { return one.step == Step::copy; });
        std::erase(node.steps, "check space");
        return std::exchange(node.steps, {});
    }
    Lines back_up() {
        failures = node.complete(round().back_up()).failures;
        auto steps = own_steps();
        CHECK(node.reported.size() == failures.size());
        REQUIRE(steps.front() == "before");
        REQUIRE(steps.back() == "after");
        return {steps.begin() + 1, steps.end() - 1};
    }
    Lines follow() {
        failures = node.complete(round().follow("new", "b")).failures;
        return own_steps();
    }
    bool was_hook_told(const std::string& variable) const {
        return std::ranges::contains(node.hook_variables, "HOT_BACKUP_" + variable);
    }
    void expect_failure(Step step, const StepError& error) const {
        CHECK(failures == Failures{{"a", step, error}});
        CHECK(was_hook_told(step == Step::prune ? "OUTCOME=done" : "ERROR=" + error.text()));
    }
    void expect_success() const {
        CHECK(failures.empty());
        CHECK(copies == 1);
        CHECK(was_hook_told("OUTCOME=done"));
    }

    EventLoop loop;
    ScriptedNode node{loop};
    Notifier notifier{node.parts};
    Copier copier{node.parts, notifier, "instance"};
    RoundMemory memory;
    Failures failures;
    std::size_t copies = 0;
};

Failure failed_on(const std::string& node, Step step, const std::string& code) {
    return {node, step, {code, ""}};
}

}  // namespace

TEST_CASE_METHOD(OneRound, "retention follows a backup that is verified on every node") {
    SECTION("one node") {
        CHECK(back_up() == Lines{"back up", "verify new", "prune", "review list"});
        CHECK(was_hook_told("ID=new"));
        CHECK(was_hook_told("MANIFEST=path"));
        CHECK(node.logged == Lines{"new: hook before the backup, before: done, in 0.0 s",
                                   "new: hook after the backup, after: done, in 0.0 s"});
    }
    SECTION("a cluster") {
        node.members = {"b"};
        CHECK(back_up() ==
              Lines{"back up", "verify new", "await parts of new", "prune", "review list"});
    }
    SECTION("verification is disabled") {
        node.configured.verifies = false;
        memory.backlog = {"earlier"};
        CHECK(back_up() == Lines{"back up", "prune", "review list"});
    }
    SECTION("the backlog comes first, even if it was deleted") {
        node.configured.is_frequent = true;
        memory.backlog = {"earlier"};
        if (GENERATE(true, false)) {
            node.errors["verify earlier"] = {deleted};
        }
        CHECK(back_up() ==
              Lines{"back up", "verify earlier now", "verify new now", "prune", "review list"});
    }
    expect_success();
}

TEST_CASE_METHOD(OneRound, "a failed retention is a success for the hook") {
    node.errors["prune"] = {job_failure};
    CHECK(back_up() == Lines{"back up", "verify new", "prune", "review list"});
    expect_failure(Step::prune, job_failure);
}

TEST_CASE_METHOD(OneRound, "nothing is deleted after a failure") {
    SECTION("of the before hook") {
        const StepError error{.message = "the hook failed"};
        node.errors["before"] = {error};
        CHECK(back_up() == Lines{"review list"});
        expect_failure(Step::hook, error);
        CHECK(was_hook_told("ID="));
    }
    SECTION("of the backup") {
        node.errors["back up"] = {job_failure};
        CHECK(back_up() == Lines{"back up", "review list"});
        expect_failure(Step::backup, job_failure);
    }
    SECTION("of its verification") {
        const auto error = GENERATE(job_failure, deleted);
        node.errors["verify"] = {error};
        CHECK(back_up() == Lines{"back up", "verify new", "review list"});
        expect_failure(Step::verify, error);
    }
    SECTION("of the backlog's verification") {
        node.configured.is_frequent = true;
        memory.backlog = {"earlier"};
        node.errors["verify"] = {job_failure};
        CHECK(back_up() == Lines{"back up", "verify earlier now", "review list"});
        expect_failure(Step::verify, job_failure);
    }
    CHECK(copies == 0);
}

TEST_CASE_METHOD(OneRound, "nothing is deleted without rules, or before the verification") {
    SECTION("no retention") {
        node.members = {"b"};
        node.configured.has_retention = false;
        CHECK(back_up() == Lines{"back up", "verify new", "review list"});
    }
    SECTION("upkeep is not due") {
        node.configured.is_frequent = true;
        memory.upkeep_at = loop.now() + 1min;
        CHECK(back_up() == Lines{"back up", "verify new now"});
    }
    SECTION("another check runs") {
        node.errors["verify"] = {postponed};
        CHECK(back_up() == Lines{"back up", "verify new", "review list"});
        CHECK(memory.verifications.at(0).backup == "new");
    }
    SECTION("another check runs, and the schedule is frequent") {
        node.configured.is_frequent = true;
        memory.backlog = {"earlier"};
        node.errors["verify"] = {postponed};
        CHECK(back_up() == Lines{"back up", "verify earlier now", "review list"});
        CHECK(memory.backlog == std::set<std::string>{"earlier", "new"});
    }
    expect_success();
}

TEST_CASE_METHOD(OneRound, "nothing is deleted while another node's part is unverified") {
    const auto [is_frequent, reason, is_failure, wait] =
        GENERATE(table<bool, Reason, bool, std::chrono::seconds>({
            {false, Reason::later, true, 10min},
            {false, Reason::stopped, false, 0s},
            {true, Reason::later, false, 10s},
            {true, Reason::corrupt, true, 0s},
        }));
    node.members = {"b"};
    node.configured.is_frequent = is_frequent;
    node.unverified = {"b", reason};
    CHECK(back_up() == Lines{"back up", is_frequent ? "verify new now" : "verify new",
                             "await parts of new", "review list"});
    CHECK(std::chrono::floor<std::chrono::seconds>(loop.now().time_since_epoch()) == wait + 1s);
    if (is_failure) {
        expect_failure(Step::prune, bad_part);
    } else {
        expect_success();
        CHECK(std::ranges::contains(node.logged, "retention is postponed: " + bad_part.message));
    }
}

TEST_CASE_METHOD(OneRound,
                 "on a full disk, retention comes first, and the backup is retried once") {
    node.errors["back up"] = {full_disk};
    Lines expected{"back up", "list", "prune", "review list"};
    SECTION("with success") {
        expected.append_range(Lines{"back up", "verify new", "prune", "review list"});
        CHECK(back_up() == expected);
        expect_success();
    }
    SECTION("in vain") {
        node.errors["back up"].push_back(full_disk);
        expected.append_range(Lines{"back up", "review list"});
        CHECK(back_up() == expected);
        expect_failure(Step::backup, full_disk);
    }
    SECTION("unless no member has deleted anything") {
        node.prunable = 0;
        node.members = {"b"};
        expected.append_range(Lines{"make room on b", "review list"});
        CHECK(back_up() == expected);
        expect_failure(Step::backup, full_disk);
    }
    SECTION("only the cause decides") {
        node.errors["back up"] = {{.message = "/min_free_space", .cause = "repository_lost"}};
        CHECK(back_up() == Lines{"back up", "review list"});
    }
}

TEST_CASE_METHOD(OneRound, "room is made only behind a backup that is verified on every node") {
    node.listed.last_verified = "new";
    const auto make_room = [&](bool deletes) {
        CHECK(node.complete(round().make_room()) == deletes);
        return own_steps();
    };
    SECTION("all parts are verified") {
        CHECK(make_room(true) == Lines{"list", "await parts of new", "prune", "review list"});
    }
    SECTION("a part is unverified") {
        node.configured.is_frequent = true;
        node.unverified = {"b", Reason::later};
        CHECK(make_room(false) == Lines{"list", "await parts of new", "review list"});
        CHECK(node.reported.at(0).error == bad_part);
    }
    SECTION("no backup is verified") {
        node.listed.last_verified = "";
        node.prunable = 0;
        CHECK(make_room(false) == Lines{"list", "prune", "review list"});
    }
    SECTION("no retention") {
        node.configured.has_retention = false;
        CHECK(make_room(false) == Lines{"list", "review list"});
    }
}

TEST_CASE_METHOD(OneRound, "a member verifies, copies and prunes its part, unless it is shared") {
    const Lines all{"find part of b", "verify new", "await parts of new", "prune", "review list"};
    const auto rest_upkeep = [&](const char* coordinator, bool is_shared) {
        node.configured.is_frequent = true;
        memory.upkeep_at = loop.now() + 1min;
        memory.coordinator = coordinator;
        memory.is_shared = is_shared;
    };
    SECTION("its own repository") {
        memory.coordinator = "b";
        memory.is_shared = true;
        CHECK(follow() == all);
        CHECK(copies == 1);
    }
    SECTION("a drill does not delay the copy") {
        node.configured.is_drilling = true;
        node.delays["verify"] = 1min;
        TaskGroup group(loop);
        group.spawn([](OneRound& test) -> Task<> {
            co_await test.loop.sleep(1s);
            CHECK(test.node.lines_of("probe").size() == 1);
        }(*this));
        CHECK(follow() == all);
    }
    SECTION("a corrupt part") {
        node.errors["verify"] = {job_failure};
        CHECK(follow() == Lines{"find part of b", "verify new", "review list"});
        CHECK(failures == Failures{{"a", Step::verify, job_failure}});
        CHECK(copies == 0);
    }
    SECTION("a shared repository") {
        node.shares_repository = true;
        CHECK(follow() == Lines{"find part of b", "leave copies to b", "review list"});
        CHECK(copies == 0);
    }
    SECTION("a shared repository, whose coordinator has no destination") {
        node.shares_repository = true;
        node.do_members_copy = false;
        CHECK(follow() == Lines{"find part of b", "review list"});
        CHECK(copies == 1);
    }
    SECTION("known to be shared") {
        rest_upkeep("b", true);
        CHECK(follow() == Lines{"leave copies to b"});
    }
    SECTION("known not to be shared") {
        rest_upkeep("b", false);
        CHECK(follow() == Lines{"verify new now"});
    }
    SECTION("a new coordinator") {
        rest_upkeep("c", true);
        CHECK(follow() == Lines{"find part of b", "verify new now"});
    }
}

TEST_CASE_METHOD(OneRound, "a failed after hook refers to the job that has failed before it") {
    const StepError error{.message = "the hook failed"};
    node.errors["after"] = {error};
    if (GENERATE(true, false)) {
        node.errors["back up"] = {job_failure};
        back_up();
        CHECK(failures.at(1).error.job == job_failure.job);
    } else {
        back_up();
        CHECK(failures == Failures{{"a", Step::hook, error}});
    }
}

TEST_CASE("only a frequent schedule rests") {
    const Settings hourly{.node = "a"};
    const Settings frequent{.node = "a", .is_frequent = true};
    CHECK(rest_after_upkeep(hourly, 5s) == 0s);
    CHECK(rest_after_upkeep(frequent, 20ms) == 1s);
    CHECK(rest_after_upkeep(frequent, 5s) == 1min);
    CHECK(rest_after_backup(hourly, 90s) == 0s);
    CHECK(rest_after_backup(frequent, 900ms) == 0s);
    CHECK(rest_after_backup(frequent, 2s) == 3s);
    CHECK(rest_after_backup(frequent, 90s) == 1min);
    CHECK(patience_with_copies(hourly) == 0s);
    CHECK(patience_with_copies(frequent) == 1min);
}

TEST_CASE("retries are few, and leave room for the next round") {
    const RoundResult failed{
        "", {failed_on("a", Step::backup, "stalled"), failed_on("a", Step::hook, "failed")}};
    CHECK(plan_retry(failed, 0, 1h).value().delay == 60s);
    CHECK(plan_retry(failed, 1, 1h).value().delay == 180s);
    CHECK(plan_retry(failed, 2, 1h).value().delay == 600s);
    CHECK(plan_retry(failed, 2, 1h).value().copying_nodes.empty());
    CHECK_FALSE(plan_retry(failed, 3, 1h));
    CHECK_FALSE(plan_retry(failed, 0, 119s));
}

TEST_CASE("what will not pass is not retried") {
    const std::vector<RoundResult> results{{"new"},
                                           {"", {{"a", Step::backup, full_disk}}},
                                           {"", {failed_on("a", Step::hook, "failed")}},
                                           {"", {failed_on("a", Step::backup, "cancelled")}},
                                           {"", {failed_on("a", Step::backup, "mismatch")}},
                                           {"new", {failed_on("a", Step::prune, "failed")}},
                                           {"new", {failed_on("b", Step::copy, "damaged")}}};
    for (const auto& result : results) {
        CHECK_FALSE(plan_retry(result, 0, 1h));
    }
}

TEST_CASE("only the failed copies are repeated, unless the backup's ID is taken") {
    const auto corrupt = failed_on("d", Step::verify, "damaged");
    RoundResult failed{
        "new",
        {failed_on("c", Step::round, "failed"), corrupt, failed_on("b", Step::copy, "not_found")}};
    const auto retry = plan_retry(failed, 0, 1h).value();
    CHECK(retry.copying_nodes == std::set<std::string>{"b", "c"});
    CHECK(retry.remaining == Failures{corrupt});

    failed.failures.back().error.cause = "id_taken";
    CHECK(plan_retry(failed, 0, 1h).value().copying_nodes.empty());
}

TEST_CASE_METHOD(ControlledNode, "overlapping rounds have their own results") {
    node.members = {"b"};
    node.delays["await member"] = 1min;
    start();
    const auto first = controller->start_round().value();
    pass(1s);
    node.delays.clear();
    const auto second = controller->start_round().value();
    pass(1s);
    auto& rounds = controller->rounds();
    CHECK(rounds.is_open(first));
    CHECK(rounds.result(second).value().failures.empty());

    node.errors["await member"] = {job_failure};
    CHECK(node.complete(rounds.await_result(first)).value().failures.at(0).node == "b");
    CHECK_FALSE(rounds.result("other"));
    CHECK(node.complete(controller->await_part("other")).at(0).step == Step::round);
}

}  // namespace rounds_cases
