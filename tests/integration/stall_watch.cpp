#include "tests/integration/stall_watch.hpp"

#include "sidecar/base/descriptor.hpp"
#include "tests/harness/wait.hpp"
#include "tests/integration/support.hpp"

#include <catch2/catch.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <iostream>
#include <utility>

namespace integration {

using hot_backup::Timestamp;
using namespace std::chrono_literals;

namespace {

constexpr Duration tick = 5ms;
constexpr Duration period = 100ms;
constexpr Duration between_syncs = 50ms;

// Since the boot, for all CPUs: the eighth number of /proc/stat.
Duration stolen_time() {
    std::ifstream statistics("/proc/stat");
    std::string name;
    statistics >> name;
    std::array<std::int64_t, 8> clock_ticks{};
    for (auto& number : clock_ticks) {
        statistics >> number;
    }
    return Duration(1s) * clock_ticks.back() / ::sysconf(_SC_CLK_TCK);
}

std::string in_ms(Duration time) {
    return std::to_string(std::chrono::round<std::chrono::milliseconds>(time).count()) + " ms";
}

void check_margin(const std::string& what, const JudgedWait& wait) {
    std::cout << "[bound] " << what << ": " << wait << '\n';
    INFO(what << ": " << wait);
    CHECK(wait.margin().count() >= 0);
}

}  // namespace

std::ostream& operator<<(std::ostream& out, const JudgedWait& wait) {
    return out << in_ms(wait.length) << ", limit " << in_ms(wait.limit) << " + stalls "
               << in_ms(wait.stalls) << ", margin " << in_ms(wait.margin());
}

StallWatch::StallWatch()
    : syncer_([this](const std::stop_token& stop) { sync_repeatedly(stop); }),
      measurer_([this](const std::stop_token& stop) { measure(stop); }) {}

// How long each thread has run or waited for a CPU. Empty if the process has ended.
StallWatch::TimesByThread StallWatch::thread_times(pid_t process) {
    TimesByThread times;
    std::error_code ended;
    std::filesystem::directory_iterator thread("/proc/" + std::to_string(process) + "/task", ended);
    for (const decltype(thread) end; !ended && thread != end; thread.increment(ended)) {
        std::int64_t running_ns = 0;
        std::int64_t waiting_ns = 0;
        if (std::ifstream(thread->path() / "schedstat") >> running_ns >> waiting_ns) {
            times[thread->path().filename()] = {Duration(running_ns / 1000),
                                                Duration(waiting_ns / 1000)};
        }
    }
    return times;
}

void StallWatch::watch(const harness::Broker& broker) {
    const std::lock_guard lock(mutex_);
    Node& node = nodes_[broker.node()];
    if (node.process != broker.pid()) {
        node.process = broker.pid();
        node.threads = thread_times(node.process);
    }
}

void StallWatch::sync_repeatedly(const std::stop_token& stop) {
    const hot_backup::Descriptor file(
        ::open((files_ / "synced").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
    while (!stop.stop_requested()) {
        is_syncing_ = true;
        const bool is_synced =
            ::write(file.number(), ".", 1) == 1 && ::fdatasync(file.number()) == 0;
        is_syncing_ = false;
        if (!is_synced) {
            std::cout << "cannot sync a file, so a slow disk excuses no wait\n";
            return;
        }
        std::this_thread::sleep_for(between_syncs);
    }
}

void StallWatch::measure(const std::stop_token& stop) {
    Timestamp last = hot_backup::now();
    Duration stolen = stolen_time();
    while (!stop.stop_requested()) {
        const Timestamp begin = last;
        Duration late{};
        Duration syncing{};
        while (last - begin < period) {
            std::this_thread::sleep_for(tick);
            const Timestamp now = hot_backup::now();
            late += now - last - tick;
            syncing += is_syncing_ ? now - last : Duration();
            last = now;
        }
        const Duration stolen_before = std::exchange(stolen, stolen_time());
        record({begin, last, std::max({late, syncing, stolen - stolen_before})});
    }
}

void StallWatch::record(const Period& of_machine) {
    const std::lock_guard lock(mutex_);
    for (auto& [name, node] : nodes_) {
        Period& measured = node.periods.emplace_back(of_machine);
        TimesByThread earlier = std::exchange(node.threads, thread_times(node.process));
        for (const auto& [thread, times] : node.threads) {
            const Duration waited = times.waiting - earlier[thread].waiting;
            measured.busy += times.running - earlier[thread].running + waited;
            measured.starved = std::max(measured.starved, waited);
        }
    }
}

Duration StallWatch::stalls_between(const std::string& node, WaitKind kind, Timestamp begin,
                                    Timestamp end) const {
    harness::wait_for("the measurement of stalls", [&] {
        const std::lock_guard lock(mutex_);
        const auto& periods = nodes_.at(node).periods;
        return !periods.empty() && periods.back().end >= end;
    });
    const std::lock_guard lock(mutex_);
    Duration sum{};
    Duration busiest{};
    for (const Period& each : nodes_.at(node).periods) {
        if (each.end >= begin && each.begin <= end) {
            sum += kind == WaitKind::request ? std::max(each.stalls, each.starved) : each.stalls;
            busiest = std::max(busiest, each.busy);
        }
    }
    return sum + busiest;
}

JudgedWait StallWatch::closest(const std::string& node, WaitKind kind,
                               const std::vector<Wait>& waits, Duration limit) const {
    std::vector<JudgedWait> judged;
    judged.reserve(waits.size());
    for (const auto& [end, length] : waits) {
        judged.push_back({length, limit, stalls_between(node, kind, end - length, end)});
    }
    return judged.empty() ? JudgedWait{.limit = limit}
                          : std::ranges::min(judged, {}, &JudgedWait::margin);
}

void StallWatch::check(const std::string& what, const std::string& node, WaitKind kind,
                       const std::vector<Wait>& waits, Duration limit) const {
    Duration longest{};
    for (const Wait& wait : waits) {
        longest = std::max(longest, wait.length);
    }
    check_margin(what + " (" + std::to_string(waits.size()) + ", up to " + in_ms(longest) + ")",
                 closest(node, kind, waits, limit));
}

void StallWatch::check_recorded_pause(const std::string& node, Timestamp instant,
                                      Duration pause) const {
    const Duration stalls = stalls_between(node, WaitKind::pause, instant - pause, instant + pause);
    check_margin("recorded pause", {pause, max_pause, stalls});
}

PauseWatch::PauseWatch(const harness::Broker& broker) : broker_(broker) {
    probe(broker, "watch_pauses");
}

void PauseWatch::check(const StallWatch& stalls) const {
    const erlang::Term noticed = probe(broker_, "pauses");
    std::vector<Wait> pauses;
    for (const erlang::Term& pause : std::get<erlang::List>(noticed.value()).elements) {
        pauses.push_back({Timestamp(Duration(pause.element(0)->as_unsigned().value())),
                          Duration(pause.element(1)->as_unsigned().value())});
    }
    INFO(broker_.node());
    stalls.check("noticed pauses", broker_.node(), WaitKind::pause, pauses);
}

}  // namespace integration
