#include "tests/capture/mutator_process.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/error.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/wait.hpp"

#include <sys/wait.h>

#include <chrono>
#include <csignal>
#include <thread>

namespace capture_test {

namespace {

using Clock = std::chrono::steady_clock;
using hot_backup::Error;
using hot_backup::ErrorCode;

constexpr std::chrono::seconds patience{60};

std::filesystem::path make_place(const std::filesystem::path& parent, std::uint64_t seed) {
    auto place = parent / std::to_string(seed);
    std::filesystem::create_directories(place);
    return place;
}

}  // namespace

MutatorProcess::MutatorProcess(const std::filesystem::path& parent, std::uint64_t seed,
                               std::uint64_t tiny_files)
    : place_(make_place(parent, seed)),
      control_(place_ / "control"),
      process_((control_->pause.store(mutator::idle),
                harness::built_path("tests/capture/capture_mutator")),
               {place_.string(), (place_ / "control").string(), std::to_string(seed),
                std::to_string(tiny_files)}) {
    harness::wait_for("the mutator's first tree", patience, [&] {
        check_alive();
        return control_->ready.load() == 1;
    });
}

void MutatorProcess::check_alive() {
    if (!process_.running()) {
        throw Error(ErrorCode::failed, "the mutator ended: " + process_.error_output());
    }
}

// Waits in far shorter steps than a test usually does: a round takes some milliseconds.
void MutatorProcess::wait_for_mutations(std::uint64_t number) {
    const std::uint64_t enough = control_->mutations.load() + number;
    const auto deadline = Clock::now() + patience;
    while (control_->mutations.load() < enough) {
        if (Clock::now() > deadline) {
            check_alive();
            throw Error(ErrorCode::failed, "the mutator makes no mutations");
        }
        std::this_thread::sleep_for(std::chrono::microseconds(100));
    }
}

void MutatorProcess::stop() {
    if (stopped_) {
        return;
    }
    process_.signal(SIGSTOP);
    // Returns once its last thread has stopped.
    siginfo_t state{};
    hot_backup::retry([&] {
        return ::waitid(P_PID, static_cast<id_t>(process_.pid()), &state,
                        WSTOPPED | WEXITED | WNOWAIT);
    });
    check_alive();
    stopped_ = true;
}

void MutatorProcess::resume() {
    process_.signal(SIGCONT);
    stopped_ = false;
}

mutator::BehaviourCounts MutatorProcess::counts() const {
    mutator::BehaviourCounts counts{};
    for (std::size_t index = 0; index < counts.size(); ++index) {
        counts.at(index) = control_->counts.at(index).load();
    }
    return counts;
}

}  // namespace capture_test
