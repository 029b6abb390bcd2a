// The signs of a broker's life in its destination: arriving copies, and locks.
#include "sidecar/base/process_identity.hpp"
#include "sidecar/recover/signs_of_life.hpp"
#include "tests/recover/history.hpp"

#include <catch2/catch.hpp>

namespace locks_cases {

using namespace hot_backup;
using recover_tests::History;

namespace {

struct LostBroker {
    History history;
    std::string last = history.back_up("a");
    Repository repository = history.open();
    BackupOrigin newest = read_origin(repository, last);
    // The wait for a renewal takes minutes, so its announcement ends it.
    LifeQuestion question{repository, newest, {}, {}, [](const std::string& text) {
                              throw std::runtime_error(text);
                          }};

    std::filesystem::path lock(const std::string& host, const std::string& boot_id) const {
        auto path = history.path() / "lock";
        harness::write_file(path, to_line(Json{{"host", host}, {"boot_id", boot_id}}) + '\n');
        return path;
    }
};

}  // namespace

TEST_CASE("only a newer backup of the same broker is a sign of its life") {
    LostBroker broker;
    broker.history.back_up("z");
    CHECK(find_arriving_copy(broker.question, "@every 10s").empty());
    const auto arrived = broker.history.back_up("a");
    CHECK_THAT(find_arriving_copy(broker.question, "@hourly"), Catch::Contains(arrived));
}

TEST_CASE("a lost machine's lock is not removed before it has missed its renewals") {
    const LostBroker broker;
    const auto lock = broker.lock("a.example.com", "another boot");
    CHECK_THROWS_WITH(release_lost_locks(broker.question), Catch::Contains("has left a lock"));
    CHECK(std::filesystem::exists(lock));
}

TEST_CASE("the locks of other machines, and of this one under the old name, are left alone") {
    const LostBroker broker;
    const bool is_of_this_machine = GENERATE(false, true);
    const auto lock = is_of_this_machine ? broker.lock("a", this_process().boot_id)
                                         : broker.lock("z", "another boot");
    release_lost_locks(broker.question);
    CHECK(std::filesystem::exists(lock));
}

}  // namespace locks_cases
