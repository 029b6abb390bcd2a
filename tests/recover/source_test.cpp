// Which broker `recover` replaces.
#include "sidecar/recover/recovery_source.hpp"
#include "tests/harness/paths.hpp"
#include "tests/recover/history.hpp"
#include "tests/repository/sample.hpp"

#include <catch2/catch.hpp>

namespace source_cases {

using namespace hot_backup;
using recover_tests::History;
using Kind = RecoverySource::Kind;

namespace {

struct Choice {
    Kind kind;
    std::set<std::string> backups = {};  // the chosen one, or the candidates

    bool operator==(const Choice&) const = default;
};

RecoveryTarget machine(const std::string& identity, const std::string& node = {}) {
    return {"rabbit@" + (node.empty() ? identity : node), {.id = identity}};
}

Choice choose(const History& history, const std::string& source,
              const RecoveryTarget& target = machine("new")) {
    const auto origins = read_origins(history.open()).readable;
    const auto successions = read_successions(history.open());
    const auto found = choose_recovery_source(origins, successions, source, target);
    Choice choice{found.kind};
    for (const auto* backup : found.candidates) {
        choice.backups.insert(backup->id);
    }
    if (found.backup != nullptr) {
        choice.backups.insert(found.backup->id);
    }
    if (found.succession != nullptr) {
        choice.backups.insert(found.succession->backup);
    }
    return choice;
}

}  // namespace

TEST_CASE("the first broker's name leads to its newest successor, whatever the target is called") {
    History history;
    const auto first = history.back_up("a");
    history.succeed(first, "b");
    history.succeed(history.back_up("b"), "c");
    const auto newest = history.back_up("c", "a");
    const std::string source = GENERATE("", "a", "rabbit@a", "b");
    const std::string name = GENERATE("a", "b", "new");
    CHECK(choose(history, source, machine("new", name)) == Choice{Kind::lost, {newest}});
    CHECK(choose(history, first) == Choice{Kind::lost, {first}});
}

TEST_CASE("a successor is found after its predecessor's backups have aged out") {
    History history;
    const auto first = history.back_up("a");
    history.succeed(first, "b");
    const auto newest = history.back_up("b");
    std::filesystem::remove(history.open().manifest_path(first));
    CHECK(choose(history, "a") == Choice{Kind::lost, {newest}});
    CHECK(choose(history, "unknown") == Choice{Kind::none});
}

TEST_CASE("a successor's backup from before the end of its restore is not followed") {
    History history;
    const auto last = history.back_up("a");
    history.back_up("b");
    history.succeed(last, "b");
    CHECK(choose(history, "a") == Choice{Kind::lost, {last}});
}

TEST_CASE("a broker that began after the last backup may be an unrecorded successor") {
    History history;
    const auto last = history.back_up("a");
    const auto later = history.back_up("b");
    const std::string source = GENERATE("", "a");
    CHECK(choose(history, source, machine("new", "a")) == Choice{Kind::ambiguous, {last, later}});

    INFO("unless it is the replacement itself, which has a schedule");
    CHECK(choose(history, source, machine("b")) == Choice{Kind::lost, {last}});
}

TEST_CASE("two brokers of one site are recovered one after the other") {
    History history;
    const auto other = history.back_up("z");
    const auto last = history.back_up("a");
    history.back_up("z");
    history.succeed(other, "y");
    history.back_up("y");
    history.back_up("empty", "empty", 0);
    CHECK(choose(history, "a") == Choice{Kind::lost, {last}});
    CHECK(choose(history, "").kind == Kind::ambiguous);
}

TEST_CASE("a predecessor that has outlived its successor's backups is not chosen silently") {
    History history;
    history.succeed(history.back_up("a"), "b");
    const auto successor = history.back_up("b");
    const auto returned = history.back_up("a");
    const std::string name = GENERATE("a", "b", "new");
    CHECK(choose(history, "a", machine("new", name)) ==
          Choice{Kind::ambiguous, {successor, returned}});
}

TEST_CASE("a target that has the data already is recognized") {
    History history;
    history.back_up("z");
    const auto last = history.back_up("a");
    history.back_up("z");
    const std::string source = GENERATE("", "a");
    CHECK(choose(history, source, machine("a")) == Choice{Kind::itself, {last}});

    auto restored = machine("a");
    restored.data.timeline = "later";
    CHECK(choose(history, source, restored) == Choice{Kind::restored, {last}});

    auto promoted = machine("standby");
    promoted.promoted_from = "a";
    CHECK(choose(history, source, promoted) == Choice{Kind::promoted});

    history.succeed(last, "b");
    CHECK(choose(history, source, machine("b")) == Choice{Kind::replaced, {last}});
    const auto newest = history.back_up("b");
    CHECK(choose(history, source, machine("b")) == Choice{Kind::replaced, {last}});
    CHECK(choose(history, source, machine("a")) == Choice{Kind::outdated, {newest}});

    INFO("the data of a promoted standby says so after a node restore too");
    auto rebuilt = machine("b");
    rebuilt.promoted_from = "a";
    rebuilt.data.timeline = "later";
    CHECK(choose(history, source, rebuilt) == Choice{Kind::restored, {newest}});
}

TEST_CASE("a successor that keeps its backups elsewhere is named until it has one here") {
    History history;
    auto succession = history.succession(history.back_up("a"), "b");
    succession.destination = "s3://elsewhere/copies";
    history.record(succession);
    const auto departs = [&] {
        const auto origins = read_origins(history.open()).readable;
        const auto successions = read_successions(history.open());
        return BrokerHistory(origins, successions).departure_of("a") != nullptr;
    };
    CHECK(departs());
    history.back_up("b");
    CHECK_FALSE(departs());
}

TEST_CASE("the record of version 3.0.0 is read, and a corrupt one is an error") {
    History history;
    history.back_up("a");
    const auto record = history.open().annotations() / "successor_sample";
    std::filesystem::create_directories(record.parent_path());
    std::filesystem::copy_file(harness::source_path("tests/recover/3.0.0.succession"), record);
    const auto successions = read_successions(history.open());
    REQUIRE(successions.size() == 1);
    CHECK(successions.front().is_complete);
    CHECK(successions.front().predecessor != successions.front().successor);
    CHECK(parse_succession(to_text(successions.front())) == successions.front());

    cli_test::flip_last_bit(record);
    CHECK(repository_test::error_of([&] { read_successions(history.open()); }).code() ==
          ErrorCode::damaged);
}

}  // namespace source_cases
