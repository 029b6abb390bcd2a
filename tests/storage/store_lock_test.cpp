// Locks in a store: never two have one, whatever comes in between.
#include "sidecar/storage/object/store_lock.hpp"

#include "sidecar/base/error.hpp"
#include "tests/harness/wait.hpp"
#include "tests/storage/memory_store.hpp"

#include <catch2/catch.hpp>

#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <condition_variable>
#include <random>

namespace store_lock_cases {

using namespace hot_backup;
using namespace storage_test;
using namespace std::chrono_literals;

namespace {

const std::string place = "lock.claims/";

// Lets one thread at a time go on to its next call, by the numbers of `random`: when all have come
// to one, or have ended.
class Turns {
public:
    Turns(unsigned threads, unsigned seed) : running_(threads), random_(seed) {}

    void wait() {
        std::unique_lock lock(mutex_);
        const auto ticket = ++tickets_;
        waiting_.push_back(ticket);
        choose();
        changed_.wait(lock, [&] { return chosen_ == ticket; });
        chosen_ = 0;
    }
    void end() {
        const std::lock_guard lock(mutex_);
        --running_;
        choose();
    }

private:
    void choose() {
        if (chosen_ == 0 && !waiting_.empty() && waiting_.size() == running_) {
            const auto number =
                std::uniform_int_distribution<std::size_t>(0, waiting_.size() - 1)(random_);
            chosen_ = waiting_[number];
            waiting_.erase(waiting_.begin() + static_cast<std::ptrdiff_t>(number));
            changed_.notify_all();
        }
    }

    std::mutex mutex_;
    std::condition_variable changed_;
    unsigned running_;
    unsigned tickets_ = 0;
    unsigned chosen_ = 0;
    std::vector<unsigned> waiting_;
    std::mt19937 random_;
};

}  // namespace

TEST_CASE("of writers that come at once one gets the lock, in every order of their steps") {
    constexpr unsigned writers = 3;
    for (unsigned seed = 0; seed < 60; ++seed) {
        CAPTURE(seed);
        const auto contents = std::make_shared<Contents>();
        Turns turns(writers, seed);
        std::atomic<int> holders = 0;
        std::atomic<int> together = 0;
        std::atomic<int> successes = 0;
        std::vector<std::jthread> threads;
        for (unsigned number = 0; number < writers; ++number) {
            threads.emplace_back([&] {
                {
                    MemoryStore store(contents, [&] { turns.wait(); });
                    if (const auto claim = StoreLock::make(store, place, {.undecided_for = 1min})) {
                        together += ++holders > 1 ? 1 : 0;
                        ++successes;
                        store.now();  // others go on meanwhile
                        store.now();
                        --holders;
                    }
                }
                turns.end();
            });
        }
        threads.clear();
        REQUIRE(together == 0);
        REQUIRE(successes >= 1);
        REQUIRE(contents->keys().empty());
    }
}

TEST_CASE("a lock is taken over when its claim was not renewed for long, and not before") {
    const auto contents = std::make_shared<Contents>();
    MemoryStore one(contents);
    MemoryStore other(contents);
    const auto held = StoreLock::make(one, place, {});
    REQUIRE(held);
    contents->pass(9min);
    CHECK_FALSE(StoreLock::make(other, place, {}));
    CHECK(contents->keys().size() == 1);
    contents->pass(2min);
    CHECK(StoreLock::make(other, place, {}));
}

TEST_CASE("a holder that /proc hides keeps its lock") {
    const auto contents = std::make_shared<Contents>();
    MemoryStore store(contents);
    const auto held = StoreLock::make(store, place, {});
    REQUIRE(held);
    contents->pass(5s);
    const auto holder = "/proc/" + std::to_string(::getpid()) + "/stat";
    const pid_t child = ::fork();
    if (child == 0) {
        if (::unshare(CLONE_NEWUSER | CLONE_NEWNS) != 0 ||
            ::mount("/dev/null", holder.c_str(), "", MS_BIND, "") != 0) {
            ::_exit(2);
        }
        ::_exit(StoreLock::make(store, place, {}) ? 1 : 0);
    }
    int status = 0;
    REQUIRE(::waitpid(child, &status, 0) == child);
    CHECK(status == 0);
}

TEST_CASE("a claim is renewed while its holder works") {
    const auto contents = std::make_shared<Contents>();
    MemoryStore store(contents);
    const auto held = StoreLock::make(store, place, {.renewed_every = 5ms});
    REQUIRE(held);
    for (int round = 0; round < 7; ++round) {
        contents->pass(3min);
        harness::wait_for("a renewal", 10s, [&] {
            return store.list(place, {}).objects.front().written == store.now();
        });
    }
    CHECK(held->confirm());
    contents->pass(5s);
    CHECK_FALSE(StoreLock::make(store, place, {}));
}

TEST_CASE("who cannot renew a claim knows that it is lost") {
    const auto contents = std::make_shared<Contents>();
    std::atomic<bool> cut_off = false;
    MemoryStore store(contents, [&] {
        if (cut_off) {
            throw Error(ErrorCode::failed, "the store cannot be reached");
        }
    });
    const auto held = StoreLock::make(store, place, {.renewed_every = 5ms, .held_for = 1s});
    REQUIRE(held);
    cut_off = true;
    harness::wait_for("the loss", 20s, [&] { return !held->is_held(); });
    // It is not taken back when the store is there again.
    cut_off = false;
    contents->pass(11min);
    CHECK(StoreLock::make(store, place, {}));
    CHECK_FALSE(held->is_held());
}

TEST_CASE("a claim that cannot be read counts until it is old") {
    const auto contents = std::make_shared<Contents>();
    MemoryStore store(contents);
    for (const char* text : {"", "{", "[]", "{\"pid\":1}", "\xff\xfe"}) {
        contents->put(place + "0", text);
        contents->pass(5s);
        CHECK_FALSE(StoreLock::make(store, place, {}));
    }
    contents->pass(10min);
    CHECK(StoreLock::make(store, place, {}));
}

TEST_CASE("a holder that is paused before any request of a renewal never regains its lock") {
    const int paused_at = GENERATE(3, 4, 5, 6);  // taking the lock needs two requests
    const auto contents = std::make_shared<Contents>();
    if (GENERATE(false, true)) {
        contents->undeletable = [](const std::string&) { return true; };
    }
    MemoryStore other(contents);
    std::atomic<int> requests = 0;
    std::atomic<bool> taken_over = false;
    MemoryStore store(contents, [&] {
        if (++requests == paused_at) {
            contents->pass(11min);
            taken_over = StoreLock::make(other, place, {}) != nullptr;
        }
    });
    const auto held =
        StoreLock::make(store, place, {.renewed_every = 1ms, .clock = [] { return 0ms; }});
    REQUIRE(held);
    harness::wait_for("the loss", 30s, [&] { return !held->is_held(); });
    CHECK(taken_over);
    CHECK_FALSE(held->confirm());
}

TEST_CASE("a holder tells an expired claim from a gateway whose clock is ahead") {
    const auto contents = std::make_shared<Contents>();
    contents->response_skew = GENERATE(0min, 11min);
    MemoryStore store(contents);
    const auto held = StoreLock::make(store, place, {});
    CHECK(held->confirm());
    contents->pass(11min);
    CHECK_FALSE(held->confirm());
}

TEST_CASE("a holder notices a suspend by its own clock") {
    MemoryStore store(std::make_shared<Contents>());
    auto time = 0ms;
    const auto held = StoreLock::make(store, place, {.clock = [&] { return time; }});
    time += 3min;
    CHECK(held->confirm());
    time += 2min;
    CHECK_FALSE(held->confirm());
}

TEST_CASE("a claim that was abandoned during an outage blocks nobody afterwards") {
    const auto contents = std::make_shared<Contents>();
    std::atomic<bool> refused = false;
    MemoryStore store(contents, [&] {
        if (refused) {
            throw Error(ErrorCode::failed, "access denied");
        }
    });
    const bool in_background = GENERATE(false, true);
    AbandonedClaims abandoned(store, in_background ? 1ms : 1h);
    auto held = StoreLock::make(store, place, {}, {}, nullptr, &abandoned);
    refused = true;
    held.reset();
    REQUIRE(contents->keys().size() == 1);
    refused = false;
    if (in_background) {
        harness::wait_for("its removal", 30s, [&] { return contents->keys().empty(); });
    } else {
        CHECK(StoreLock::make(store, place, {}, {}, nullptr, &abandoned));
    }
}

}  // namespace store_lock_cases
