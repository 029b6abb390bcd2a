// The command line is killed, stopped or interrupted at any moment of a backup.
#include "sidecar/base/descriptor.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/service_watch.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <poll.h>
#include <sys/inotify.h>

#include <csignal>
#include <optional>
#include <utility>

namespace killed_create_cases {

using namespace harness;
using namespace integration;
using namespace std::chrono_literals;

namespace {

void check_nothing_is_left(const Broker& broker, const std::filesystem::path& repository) {
    wait_until_idle(broker);
    if (std::filesystem::exists(repository / "repository.json")) {
        check_listed_is_whole(repository);
    }
    check_next_backup(broker, repository);
}

}  // namespace

TEST_CASE("create killed at any moment leaves nothing that the next one does not clean up") {
    Broker& broker = loaded_broker();
    const TempDir files;
    const auto repository = files / "repository";
    const CliResult whole = create_backup(broker, files / "measured");
    REQUIRE(whole.exit_code == 0);
    ServiceWatch service(broker);
    const auto kill_now = [&](RunningCreate& create) {
        create.signal(SIGKILL);
        create.wait();
        check_nothing_is_left(broker, repository);
    };
    for (const char* phase : {"checkpoint", "metadata", "publishing"}) {
        INFO(phase);
        RunningCreate create(broker, repository);
        create.wait_for_phase(phase);
        kill_now(create);
    }
    for (const auto delay : sample_of_delays(whole.wall)) {
        CAPTURE(delay.count());
        RunningCreate create(broker, repository);
        create.wait_at_most(delay);
        kill_now(create);
    }
    service.finish();
}

TEST_CASE("create killed in the stream left a pack, and the job failed") {
    Broker& broker = loaded_broker();
    const TempDir files;
    const auto repository = files / "repository";
    RunningCreate create(broker, repository);
    create.stop_in_stream();
    CHECK(has_checkpoint(broker));
    create.signal(SIGKILL);
    create.wait();
    wait_until_idle(broker);
    CHECK(history(broker).front().state == "failed");
    CHECK(listed(repository).empty());
    CHECK_FALSE(std::filesystem::is_empty(repository / "packs"));
    check_next_backup(broker, repository);
}

TEST_CASE("a create that stands still in the stream loses its checkpoint") {
    Broker& broker = loaded_broker();
    const TempDir files;
    const auto repository = files / "repository";
    ServiceWatch service(broker);
    std::optional<StallTimeout> soon(std::in_place, broker);
    RunningCreate create(broker, repository);
    create.stop_in_stream();
    CHECK(has_checkpoint(broker));
    wait_until_idle(broker);
    soon.reset();
    CHECK(history(broker).front().error_code == "stalled");

    // The slot is free again; the repository is still its own.
    check_next_backup(broker, files / "other");
    check_one_error(create_backup(broker, repository), 11);

    create.signal(SIGCONT);
    check_one_error(create.wait(), 1);
    CHECK(listed(repository).empty());
    CHECK(std::filesystem::is_empty(repository / "packs"));
    check_next_backup(broker, repository);
    service.finish();
}

TEST_CASE("create stopped for a while at any moment succeeds or says why not", "[any_release]") {
    Broker& broker = loaded_broker();
    const TempDir files;
    const auto repository = files / "repository";
    const CliResult whole = create_backup(broker, files / "measured");
    ServiceWatch service(broker);
    for (const auto delay : sample_of_delays(whole.wall)) {
        CAPTURE(delay.count());
        const StallTimeout soon(broker);
        RunningCreate create(broker, repository);
        create.wait_at_most(delay);
        create.signal(SIGSTOP);
        wait_for("the end of the checkpoint", 15s, [&] { return !has_checkpoint(broker); });
        create.signal(SIGCONT);
        const Result& result = create.wait();
        if (result.exit_code != 0) {
            check_one_error(result, 1);
            CHECK(listed(repository).empty());
        }
        check_nothing_is_left(broker, repository);
    }
    service.finish();
}

TEST_CASE("create interrupted by a signal publishes nothing and ends with 130") {
    Broker& broker = loaded_broker();
    const TempDir files;
    const auto repository = files / "repository";
    for (const int number : {SIGINT, SIGTERM}) {
        INFO("signal " << number);
        RunningCreate create(broker, repository);
        create.stop_in_stream();
        create.signal(number);
        create.signal(SIGCONT);
        CHECK_THAT(check_one_error(create.wait(), 130), Catch::Contains("interrupted"));
        wait_until_idle(broker);
        CHECK(history(broker).front().state == "cancelled");
        CHECK(listed(repository).empty());
        CHECK(std::filesystem::is_empty(repository / "packs"));
        CHECK_FALSE(std::filesystem::exists(repository / "lock"));
    }
}

TEST_CASE("create terminated after it has published reports its backup", "[any_release]") {
    Broker& broker = loaded_broker();
    const TempDir files;
    const auto repository = files / "repository";
    RunningCreate create(broker, repository);
    create.stop_in_stream();
    // The rest of the command takes milliseconds, which polling would miss.
    const hot_backup::Descriptor watch(::inotify_init1(IN_CLOEXEC));
    REQUIRE(::inotify_add_watch(watch.number(), (repository / "manifests").c_str(), IN_MOVED_TO) >=
            0);
    create.signal(SIGCONT);
    pollfd published{.fd = watch.number(), .events = POLLIN, .revents = 0};
    REQUIRE(::poll(&published, 1, 120'000) == 1);
    create.signal(SIGTERM);
    const Result& result = create.wait();
    INFO(result.error_output);
    CHECK(result.exit_code == 0);
    CHECK(listed(repository).size() == 1);
    check_nothing_is_left(broker, repository);
}

TEST_CASE("create terminated at any moment leaves nothing", "[any_release]") {
    Broker& broker = loaded_broker();
    const TempDir files;
    const auto repository = files / "repository";
    const CliResult whole = create_backup(broker, files / "measured");
    for (const auto delay : sample_of_delays(whole.wall)) {
        CAPTURE(delay.count());
        RunningCreate create(broker, repository);
        create.wait_at_most(delay);
        create.signal(SIGTERM);
        const Result& result = create.wait();
        // Before the program has set up its handlers the signal ends it the plain way.
        if (result.exit_code != 0 && result.exit_code != 128 + SIGTERM) {
            check_one_error(result, 130);
            CHECK(listed(repository).empty());
        }
        check_nothing_is_left(broker, repository);
    }
}

}  // namespace killed_create_cases
