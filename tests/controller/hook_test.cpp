// Hooks that do what they should, and hooks that do not. These are real processes, in real time.
#include "sidecar/controller/port/hook.hpp"
#include "tests/controller/scripted_node.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <csignal>
#include <thread>

namespace hook_cases {
namespace {

using namespace controller_tests;
namespace fs = std::filesystem;

Instant real_now() {
    return std::chrono::floor<Duration>(std::chrono::steady_clock::now());
}

struct Hooked {
    void write(const std::string& script) const {
        harness::write_file(path, "#!/bin/sh\n" + script + '\n');
        fs::permissions(path, fs::perms::owner_all);
    }
    Task<> execute(Duration timeout, Lines variables) {
        result = co_await execute_hook(loop, path, std::move(variables), timeout);
    }
    template <class Condition>
    void run_until(Condition&& holds) {
        for (auto next = loop.run(real_now()); !holds(); next = loop.run(real_now())) {
            std::this_thread::sleep_until(next);
        }
    }
    // Returns the error's message.
    std::string run(Duration timeout = 1min, const Lines& variables = {}) {
        TaskGroup group(loop);
        group.spawn(execute(timeout, variables));
        run_until([&] { return result.has_value(); });
        return result->outcome ? "" : result->outcome.error().message;
    }
    bool has_child() const { return fs::exists(child_file) && fs::file_size(child_file) > 1; }
    pid_t child() const { return std::stoi(harness::read_file(child_file)); }
    void await_end_of_child() const {
        harness::wait_for("the end of the hook's child",
                          [&] { return harness::program_name(child()) != "sleep"; });
    }

    harness::TempDir files;
    const std::string path = files / "hook";
    const fs::path child_file = path + ".child";
    EventLoop loop{real_now()};
    std::optional<HookResult> result;
};

}  // namespace

TEST_CASE_METHOD(Hooked, "a hook gets its variables, and runs in the root directory") {
    write(R"(pwd > $0.out; echo "$HOT_BACKUP_ID:$HOME" >> $0.out)");
    CHECK(run(1min, {"HOT_BACKUP_ID=20260102T030405.006Z", "HOME=a b"}).empty());
    CHECK(harness::read_file(path + ".out") == "/\n20260102T030405.006Z:a b\n");
    CHECK(result->level == LogLevel::debug);
}

TEST_CASE_METHOD(Hooked, "a hook that fails is named with its ending") {
    SECTION("an exit status") {
        write("echo no; exit 3");
        CHECK(run() == "the hook " + path + " exited with status 3");
        CHECK_FALSE(result->outcome.error().hint.empty());
        CHECK(result->report.ends_with("status 3\n    no"));
    }
    SECTION("a signal") {
        write("kill -9 $$");
        CHECK(run().ends_with("was killed by signal 9"));
    }
    SECTION("no file") {
        CHECK(run().ends_with("cannot be executed: no such file or directory"));
    }
}

TEST_CASE_METHOD(Hooked, "a hook that takes too long is killed with its children") {
    const bool is_deaf = GENERATE(false, true);
    write(is_deaf ? "trap '' TERM; sleep 1000 & echo $! > $0.child; while :; do wait; done"
                  : "sleep 1000 & echo $! > $0.child; wait");
    const auto began = real_now();
    CHECK(run(1s).ends_with("timed out after 1 s and was killed"));
    CHECK((real_now() - began < 6s) != is_deaf);
    await_end_of_child();
}

TEST_CASE_METHOD(Hooked, "only the end of endless output is kept") {
    write("exec cat /dev/zero");
    CHECK_FALSE(run(1s).empty());
    CHECK(result->report.size() < 10'000);
}

TEST_CASE_METHOD(Hooked, "output that is no text becomes text") {
    write(R"(printf '\377 a\033[31m\n')");
    CHECK(run().empty());
    CHECK(result->report.ends_with("\n    \uFFFD a?[31m"));
}

TEST_CASE_METHOD(Hooked, "what a hook means to leave running stays") {
    write("sleep 1000 > /dev/null 2>&1 & echo $! > $0.child");
    CHECK(run().empty());
    harness::wait_for("the child", [&] { return harness::program_name(child()) == "sleep"; });
    CHECK(::kill(child(), SIGTERM) == 0);
    await_end_of_child();
}

TEST_CASE_METHOD(Hooked, "a hook ends with the controller") {
    write("sleep 1000 & echo $! > $0.child; wait");
    {
        TaskGroup group(loop);
        group.spawn(execute(1h, {}));
        run_until([&] { return has_child() && harness::program_name(child()) == "sleep"; });
    }
    CHECK_FALSE(result);
    await_end_of_child();
}

}  // namespace hook_cases
