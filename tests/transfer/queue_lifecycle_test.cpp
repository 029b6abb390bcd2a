// The moments of a declaration and a deletion at which a test cannot stop a broker.
#include "sidecar/contents/queue_lifecycle.hpp"
#include "tests/rabbitmq/ra_file_builders.hpp"

#include <catch2/catch.hpp>

namespace queue_lifecycle_cases {

using namespace hot_backup;

TEST_CASE("a quorum queue without files is lost only if it had started and is not being deleted") {
    ra_files::Member member(7);
    auto& files = member.directory.files;
    const std::string system = "quorum/rabbit@a/";
    files[system + "names.dets"] = ra_names_file({{"UID", "%2F_q"}});
    const auto state = [&] {
        RaSystem queues(member.directory, "rabbit@a");
        return MemberLifecycles(member.directory, queues, "rabbit@a")
            .of_quorum_queue({"/", "größe"}, {"rabbit@a", {"rabbit@a"}, {}, "%2F_q"});
    };
    CHECK(state() == Lifecycle::present);

    SECTION("with a request to delete it") {
        member.append(ra_files::external(
            erlang::tuple({erlang::atom("$ra_cluster"), erlang::map({}), erlang::atom("delete"),
                           erlang::atom("await_consensus")})));
        member.apply({erlang::atom("garbage_collection")});
        CHECK(state() == Lifecycle::deleting);
        CHECK_NOTHROW(member.open());
        files.erase(system + "UID/config");
        CHECK(state() == Lifecycle::deleting);
    }
    SECTION("without its directory") {
        files.erase(system + "UID/config");
        CHECK(state() == Lifecycle::lost);
        files[system + "names.dets"] = ra_names_file({});
        CHECK(state() == Lifecycle::absent);
        files.erase(system + "names.dets");
        CHECK(state() == Lifecycle::lost);
    }
    SECTION("without log entries") {
        files.erase(ra_files::wal_path);
        CHECK(state() == Lifecycle::lost);
        files[ra_files::wal_path] = "RAWA\1";
        if (GENERATE(false, true)) {
            files[system + "UID/config"].clear();
        }
        CHECK(state() == Lifecycle::absent);
        files[system + "meta.dets"] = ra_meta_file({{"UID", {.term = 1, .applied = 5}}});
        CHECK(state() == Lifecycle::lost);
    }
}

}  // namespace queue_lifecycle_cases
