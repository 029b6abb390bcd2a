// Reading another node's repository, with the server called directly instead of through a broker.
#include "sidecar/relay/cluster_view.hpp"
#include "sidecar/relay/member_file_system.hpp"
#include "sidecar/relay/repository_server.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/pins.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace relay_cases {

using namespace hot_backup;
using namespace cli_test;
using Catch::Contains;

struct Served {
    harness::TempDir files;
    Path directory = files / "b";
    std::string id = make_backup(directory);
    std::optional<RepositoryServer> server{std::in_place, posix_file_system(), directory, 0U};
    std::size_t largest_reply = 0;
    MemberFileSystem member{"rabbit@b", directory, [this](const Json& request) {
                                auto reply = server->answer(request.dump());
                                largest_reply = std::max(largest_reply, reply.size());
                                return reply;
                            }};
    Repository remote = Repository::open(member, member.root());

    void restart(std::uint64_t rate = 0) { server.emplace(posix_file_system(), directory, rate); }
};

TEST_CASE_METHOD(Served, "relay: a file arrives in small blocks, at the configured rate") {
    std::string content;
    while (content.size() < 1'000'000) {
        content += std::to_string(content.size()) + '\n';
    }
    std::ofstream(directory / "large") << content;
    restart(GENERATE(3'000'000U, 2'000'000U));
    const auto begin = std::chrono::steady_clock::now();
    CHECK((read_whole(member, member.root() / "large") == content));
    CHECK(std::chrono::steady_clock::now() - begin >= std::chrono::milliseconds(200));
    CHECK(largest_reply < relay_block_size + 1000);
}

TEST_CASE_METHOD(Served, "relay: two versions of a file are never mixed") {
    std::ofstream(directory / "file") << std::string(100'000, 'a');
    const auto file = member.open(member.root() / "file", OpenMode::read);
    std::string byte = " ";
    restart();
    CHECK(file->read_at(30'000, byte) == 1);
    std::ofstream(directory / "new") << std::string(100'000, 'b');
    std::filesystem::rename(directory / "new", directory / "file");
    CHECK(file->read_at(60'000, byte) == 1);
    CHECK(byte == "a");
    restart();
    CHECK_THROWS_WITH(file->read_at(90'000, byte), Contains("was replaced"));
    CHECK_FALSE(member.is_called(member.root() / "file", *file));
}

TEST_CASE_METHOD(Served, "relay: nothing outside is served, and only pins are changed") {
    std::ofstream(files / "outside") << "text";
    std::filesystem::create_symlink(files / "outside", directory / "link");
    for (const Path& path : {Path("../outside"), Path("link"), files / "outside"}) {
        const Json request{{"action", "read"}, {"path", path.native()}, {"offset", 0}, {"size", 4}};
        CHECK_THAT(server->answer(request.dump()), Contains("is outside repository"));
    }
    CHECK_THROWS(decode_relay_reply(server->answer("{}"), "rabbit@b"));
    CHECK_THROWS_WITH(member.remove(remote.manifest_path(id)), Contains("cannot remove"));
    CHECK_THROWS_WITH(member.new_file(remote.manifest_path(id), Writers::one)->commit(),
                      Contains("cannot write"));
    CHECK(remote.list() == std::vector{id});
}

TEST_CASE_METHOD(Served, "relay: a pin holds on the other node until its task is released") {
    {
        BackupPin pin(remote, {id}, restore_pin_command);
        pin.persist("task");
        CHECK_FALSE(pin.failure());
    }
    CHECK(harness::run_cli({"delete", id, "-r", directory}).exit_code != 0);
    CHECK(member_of_directory(remote.directory()) == "rabbit@b");
    CHECK_FALSE(member_of_directory(directory));
    release_task_pins(member, remote.directory(), "task");
    CHECK(harness::run_cli({"delete", id, "-r", directory}).exit_code == 0);
}

TEST_CASE_METHOD(Served,
                 "relay: a node sees the backups that it missed, but not those it deleted") {
    const Path own = files / "a";
    const std::vector<std::string> ids{"20261123T000000.500Z", "20261124T000000.500Z",
                                       "20261125T000000.500Z"};
    for (const auto& cluster : ids) {
        std::vector parts{make_part(directory, cluster, "rabbit@b", true)};
        if (cluster != ids[1]) {
            parts.insert(parts.begin(), make_part(own, cluster, "rabbit@a", false));
            publish_parts(own, cluster, parts);
        }
        publish_parts(directory, cluster, parts);
    }
    REQUIRE(harness::run_cli({"delete", ids[2], "-r", own}).exit_code == 0);
    const ClusterView view(own, open_repository(own), {remote});
    CHECK(view.repository().list() == std::vector{ids[0], ids[1]});
    CHECK(view.repository().read_cluster(ids[1]).parts.size() == 1);
    CHECK(ClusterView(files / "none", {}, {remote}).repository().list() == ids);
}

}  // namespace relay_cases
