// Three real nodes store their replicas once: in one repository, and in one destination for copies.
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/open.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/repository/old_description.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace sharing_cases {
namespace {

using namespace harness;
namespace fs = std::filesystem;

constexpr std::size_t message_size = 10'000;
constexpr std::size_t batch = 600;

CliResult succeed(std::vector<std::string> arguments, const fs::path& repository,
                  const ProcessOptions& options = {}) {
    arguments.insert(arguments.end(), {"--json", "--repository", repository});
    auto result = run_cli(arguments, options);
    INFO(result.output.substr(0, 2000) << result.error_output);
    REQUIRE(result.exit_code == 0);
    return result;
}

// In batches of messages.
double stored_in(const fs::path& repository) {
    return static_cast<double>(hot_backup::posix_file_system().used(repository / "packs")) /
           (batch * message_size);
}

void remove_shared_packs(const fs::path& repository) {
    for (const auto& pack :
         std::vector<fs::path>(fs::directory_iterator(repository / "packs"), {})) {
        if (hot_backup::is_shared_pack(pack.stem().native())) {
            fs::remove(pack);
        }
    }
}

struct Scene {
    Scene() {
        for (const std::string type : {"stream", "quorum"}) {
            AmqpClient(cluster.at(0).amqp_port())
                .declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
            publish(type);
        }
        roll_over({0, 1, 2});
    }

    void publish(const std::string& queue) {
        AmqpClient client(cluster.at(0).amqp_port());
        for (std::size_t n = 0; n < batch; ++n) {
            std::string body(message_size, '\0');
            std::ranges::generate(body, [&] { return static_cast<char>(random()); });
            client.publish("", queue, body);
        }
        ++batches[queue];
        // A majority confirms, and a stream's replica returns only seconds after its node.
        for (std::size_t node = 0; node < cluster.size(); ++node) {
            wait_for("the replica of " + queue, [&] { return has_caught_up(node, queue); });
        }
    }

    bool has_caught_up(std::size_t node, const std::string& queue) const {
        const auto& broker = cluster.at(node);
        if (queue == "quorum") {
            const auto written = [](const Broker& member) {
                return member
                    .eval("maps:get(last_written_index, ra:key_metrics({'%2F_quorum', node()})).")
                    .as_unsigned();
            };
            return written(broker) >= written(cluster.at(0));
        }
        std::uintmax_t bytes = 0;
        std::error_code absent;
        for (const auto& file :
             fs::recursive_directory_iterator(broker.data_directory() / "stream", absent)) {
            bytes += file.path().extension() == ".segment" ? file.file_size() : 0;
        }
        return bytes >= batches.at(queue) * batch * message_size;
    }

    // Moves the entries of the write-ahead log into segments.
    void roll_over(std::initializer_list<std::size_t> nodes) const {
        for (const auto node : nodes) {
            const auto& broker = cluster.at(node);
            broker.eval("ra_log_wal:force_roll_over(ra_log_wal).");
            wait_for("the segments", [&] {
                return std::ranges::none_of(
                    fs::directory_iterator(broker.data_directory() / "quorum" / broker.node()),
                    [](const auto& file) {
                        std::error_code gone;
                        return file.path().extension() == ".wal" &&
                               file.file_size(gone) > 1'000'000;
                    });
            });
        }
    }

    void set_on_all(const std::string& setting, const std::string& value) const {
        for (std::size_t node = 0; node < cluster.size(); ++node) {
            schedule_tests::set(cluster.at(node), setting, value);
        }
    }

    // Returns what it adds.
    double create(const fs::path& repository, std::vector<std::string> more = {}) const {
        const auto before = stored_in(repository);
        more.insert(more.begin(), {"create", "--cluster", "--node", cluster.at(1).node()});
        succeed(more, repository, cluster.at(1).client_options());
        return stored_in(repository) - before;
    }

    void round() const {
        REQUIRE(schedule_tests::run_now(cluster.at(0)) == "done");
        for (std::size_t node = 0; node < cluster.size(); ++node) {
            wait_for("the end of the round",
                     [&] { return schedule_tests::is_idle(cluster.at(node)); });
        }
    }

    void copy_round(const fs::path& copies) const {
        round();
        const auto id = hot_backup::open_repository(cluster.at(0).repository()).clusters().back();
        for (std::size_t node = 0; node < cluster.size(); ++node) {
            wait_for("the copy in " + copies.string(), [&] {
                return cluster.at(node).eval(
                           "case rabbit_hot_backup_last_copy:read() of {copied, Id, _} -> Id; _ -> "
                           "none end.") == erlang::binary(id);
            });
        }
    }

    double once() const { return static_cast<double>(batches.at("stream") + batches.at("quorum")); }

    void check(const fs::path& repository) const {
        succeed({"verify", "--all"}, repository);
        for (const auto& [queue, count] : batches) {
            CHECK(succeed({"messages", "latest", "--queue", queue}, repository)
                      .line("summary")
                      .at("messages") == count * batch);
        }
    }

    TempDir files;
    Cluster cluster{3};
    std::mt19937 random{1};
    std::map<std::string, std::size_t> batches;
};

Scene& scene() {
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        skip("this needs streams and the message log of RabbitMQ 3.13");
    }
    static Scene shared;
    return shared;
}

}  // namespace

TEST_CASE(
    "a new shared repository stores replicas once, also if members write segments at different "
    "times") {
    const auto repository = scene().files / "shared";
    CHECK(scene().create(repository) < 1.3 * scene().once());
    CHECK(hot_backup::open_repository(repository).version() == 5);
    scene().publish("quorum");
    scene().cluster.at(2).stop();
    scene().cluster.at(2).start();
    scene().cluster.wait_until_whole();
    scene().roll_over({2});
    scene().create(repository);
    scene().roll_over({0, 1});
    CHECK(scene().create(repository) < 0.4);
    succeed({"prune", "--keep-last", "1"}, repository);
    CHECK(stored_in(repository) < 1.4 * scene().once());

    remove_shared_packs(repository);
    scene().create(repository);
    scene().check(repository);
}

TEST_CASE(
    "a backup upgrades an older repository and shares, and one node's setting keeps separate "
    "copies") {
    const auto repository = scene().files / "existing";
    schedule_tests::set(scene().cluster.at(2), "share_replicas", "false");
    CHECK(scene().create(repository) > 3 * scene().once());
    repository_test::write_old_description(hot_backup::open_repository(repository));
    schedule_tests::set(scene().cluster.at(2), "share_replicas", "true");
    CHECK(scene().create(repository, {"--full"}) < 1.4 * scene().once());
    CHECK(hot_backup::open_repository(repository).version() == 5);
    scene().check(repository);
}

TEST_CASE("the nodes' own repositories are complete, and their common copy stores replicas once") {
    const auto copies = scene().files / "copies";
    scene().set_on_all("copy_to", '"' + copies.string() + '"');
    scene().copy_round(copies);
    scene().publish("stream");
    scene().copy_round(copies);
    CHECK(stored_in(copies) < 1.4 * scene().once());
    scene().check(copies);
    for (std::size_t node = 0; node < 3; ++node) {
        const auto own = scene().cluster.at(node).repository();
        CHECK(stored_in(own) > scene().once());
        CHECK(hot_backup::open_repository(own).version() == 5);
        succeed({"verify", "--all"}, own);
    }

    fs::remove_all(copies / "packs");
    fs::create_directory(copies / "packs");
    for (std::size_t node = 0; node < 3; ++node) {
        succeed({"copy", "--to", copies}, scene().cluster.at(node).repository());
    }
    scene().check(copies);

    // Two nodes stop copying.
    scene().set_on_all("copy_to", "none");
    const auto complete = hot_backup::open_repository(copies).clusters().back();
    scene().round();
    succeed({"copy", "--to", copies}, scene().cluster.at(0).repository());
    const auto verified = harness::run_cli({"verify", "--all", "-r", copies});
    CHECK(verified.exit_code == 1);
    CHECK_THAT(verified.error_output, Catch::Contains("because parts are absent"));
    succeed({"prune", "--keep-last", "1"}, copies);
    CHECK(hot_backup::open_repository(copies).has_cluster(complete));
}

TEST_CASE("clones of a repository have its UUID, but share nothing") {
    const auto original = scene().files / "original";
    scene().create(original);
    const auto clone = [](std::size_t node) {
        return scene().files / ("clone-" + std::to_string(node));
    };
    for (std::size_t node = 0; node < 3; ++node) {
        fs::copy(original, clone(node), fs::copy_options::recursive);
        schedule_tests::set(scene().cluster.at(node), "repository",
                            '"' + clone(node).string() + '"');
    }
    scene().publish("stream");
    run_cli({"create", "--node", scene().cluster.at(0).node()},
            scene().cluster.at(0).client_options());
    for (std::size_t node = 0; node < 3; ++node) {
        succeed({"verify", hot_backup::open_repository(clone(node)).list_manifests().back()},
                clone(node));
    }
}

TEST_CASE("the message log of a quorum queue is stored once") {
    const auto repository = scene().files / "logged";
    scene().set_on_all("repository", '"' + repository.string() + '"');
    scene().cluster.at(0).rabbitmqctl({"set_hot_backup", "message_log.queues", "^quorum$"});
    scene().create(repository);
    scene().publish("quorum");
    scene().roll_over({0, 1, 2});
    const auto added = scene().create(repository);
    // Once in segments, and once in slices.
    CHECK(added > 2);
    CHECK(added < 2.8);
    scene().check(repository);
}

}  // namespace sharing_cases
