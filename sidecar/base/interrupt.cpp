#include "sidecar/base/interrupt.hpp"

#include "sidecar/base/error.hpp"

#include <unistd.h>
#include <atomic>
#include <chrono>
#include <csignal>
#include <string>

namespace hot_backup {
namespace {

using Clock = std::chrono::steady_clock;

// Limited, so that a signal still ends a report that waits for unreachable storage.
constexpr std::chrono::seconds postponement{5};

std::atomic<Clock::time_point> postponed_until{Clock::time_point::min()};

std::atomic<int> received_signal{0};
static_assert(std::atomic<int>::is_always_lock_free, "a signal handler may only touch it then");

void remember(int signal) {
    received_signal.store(signal);
    // Any thread may receive the signal, but the main thread's blocking call has to return.
    if (::gettid() != ::getpid()) {
        ::tgkill(::getpid(), ::getpid(), signal);
    }
}

}  // namespace

void catch_signals() {
    struct sigaction action {};
    action.sa_handler = remember;
    sigemptyset(&action.sa_mask);
    for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
        struct sigaction before {};
        sigaction(signal, nullptr, &before);
        if (before.sa_handler != SIG_IGN) {
            sigaction(signal, &action, nullptr);
        }
    }
    std::signal(SIGPIPE, SIG_IGN);
}

void throw_if_interrupted() {
    if (received_signal.load() != 0 && Clock::now() >= postponed_until.load()) {
        throw Error(ErrorCode::interrupted,
                    "interrupted by signal " + std::to_string(received_signal.load()),
                    "Run the command again.");
    }
}

bool was_signalled() {
    return received_signal.load() != 0;
}

void postpone_interrupts() {
    postponed_until.store(Clock::now() + postponement);
}

}  // namespace hot_backup
