// How the default user and vhost take the state of a backup. seeds_test.cpp has real brokers.
#include "sidecar/recover/seeded_state.hpp"

#include <catch2/catch.hpp>

namespace seeded_cases {

using namespace hot_backup;
using erlang::atom;
using erlang::binary;
using erlang::tuple;
using Terms = std::vector<erlang::Term>;

namespace {

DefinitionSet::value_type user(const std::string& name, const std::string& hash,
                               const std::string& tags) {
    const auto properties = erlang::map({{"password_hash", binary(hash)}, {"tags", binary(tags)}});
    return {{Category::users, {}, name}, {{}, tuple({atom("user"), binary(name), properties})}};
}

DefinitionSet::value_type permission(const std::string& pattern) {
    return {{Category::permissions, "/", "guest", "guest"},
            {{}, tuple({atom("permission"), binary(pattern)})}};
}

DefinitionSet::value_type vhost(const std::string& type,
                                const std::string& description = "Default virtual host") {
    const Json metadata{{"description", description}, {"default_queue_type", type}};
    const auto term = erlang::map({{"default_queue_type", binary(type)}});
    return {{Category::vhosts, {}, "/"},
            {{{"name", "/"}, {"metadata", metadata}}, tuple({atom("vhost"), binary("/"), term})}};
}

struct NewBroker {
    DefinitionSet live{user("guest", "new", "administrator"), permission(".*"), vhost("classic")};
    Seeds seeds{.vhost = "/",
                .queue_type = {},
                .user = "guest",
                .has_seeded_password = true,
                .is_password_common = true};
    SeedWishes wishes;

    SeedChanges take(const DefinitionSet& backup) const {
        return plan_seed_changes(backup, live, seeds, wishes);
    }
};

bool changes_nothing(const SeedChanges& changes) {
    return changes.declarations.empty() && !changes.removes_permission && !changes.removes_user &&
           !changes.removes_vhost;
}

}  // namespace

TEST_CASE("the seeded user, its permission and the vhost take the backup's state") {
    const auto guest = user("guest", "old", "administrator");
    const auto changes = NewBroker().take({guest, permission("^app"), vhost("quorum")});
    REQUIRE(changes.declarations.size() == 3);
    CHECK(changes.declarations[0] == guest.second.declaration);
    CHECK(changes.declarations[1] == permission("^app").second.declaration);
    CHECK(changes.declarations[2].element(0)->is_atom("vhost_metadata"));
    CHECK(changes.kept.empty());
    CHECK(NewBroker().take({guest, vhost("classic")}).removes_permission);
}

TEST_CASE("what production had deleted is deleted, after another administrator is declared") {
    const auto admin = user("admin", "old", "monitoring,administrator");
    NewBroker broker;
    const auto changes = broker.take({admin, user("app", "old", "")});
    CHECK(changes.declarations == Terms{admin.second.declaration});
    CHECK(changes.removes_user);
    CHECK(changes.removes_vhost);

    SECTION("but no vhost that is in use") {
        broker.seeds.has_queues_in_vhost = true;
        CHECK_FALSE(broker.take({admin}).removes_vhost);
    }
    SECTION("and nothing if the backup may have it in a record that cannot be read") {
        broker.wishes.is_backup_complete = false;
        CHECK(changes_nothing(broker.take({admin})));
    }
}

TEST_CASE("the last administrator stays one") {
    const auto app = user("app", "old", "management");
    const auto deleted = NewBroker().take({app, vhost("classic")});
    CHECK(changes_nothing(deleted));
    CHECK(deleted.kept.size() == 1);

    const auto demoted =
        NewBroker().take({app, user("guest", "old", "monitoring"), permission(".*")});
    CHECK(demoted.declarations ==
          Terms{user("guest", "old", "administrator,monitoring").second.declaration});
    CHECK(demoted.kept.size() == 1);
}

TEST_CASE("a platform's own user, and whatever somebody has changed, stay as they are") {
    NewBroker broker;
    const DefinitionSet without_seeds{user("admin", "old", "administrator")};
    SECTION("a generated password") {
        broker.seeds.is_password_common = false;
        CHECK(changes_nothing(broker.take(without_seeds)));
        CHECK(changes_nothing(broker.take({user("guest", "old", ""), vhost("classic")})));
        CHECK(broker.take(without_seeds).kept.size() == 1);
    }
    SECTION("a changed password and vhost") {
        broker.seeds.has_seeded_password = false;
        const auto changed = GENERATE(vhost("quorum"), vhost("classic", "ours"));
        broker.live.at(changed.first) = changed.second;
        CHECK(changes_nothing(broker.take(without_seeds)));
        CHECK(changes_nothing(broker.take({user("guest", "old", ""), vhost("stream")})));
    }
}

}  // namespace seeded_cases
