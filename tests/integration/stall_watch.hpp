// Bounds for waiting times that hold on a busy machine. A wait may exceed its limit only by the
// stalls that were measured during that very wait.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/temp_dir.hpp"

#include <atomic>
#include <chrono>
#include <iosfwd>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace integration {

using Duration = std::chrono::microseconds;

// The documented default.
inline constexpr std::chrono::milliseconds max_pause{250};

struct Wait {
    hot_backup::Timestamp end;
    Duration length{};
};

// A request passes through many threads of the broker, and each may wait for a CPU.
enum class WaitKind { pause, request };

struct JudgedWait {
    Duration length{};
    Duration limit{};
    Duration stalls{};

    Duration margin() const { return limit + stalls - length; }
};
std::ostream& operator<<(std::ostream& out, const JudgedWait& wait);

// Measures stalls with three witnesses that a backup's pause does not affect: a thread of the test
// that notes how late it wakes up, another one that syncs a file on the brokers' disk, and the
// kernel's account of the time that the hypervisor withheld. They often see the same stall, so the
// largest of them counts in each period of a tenth of a second.
//
// The broker also has work to catch up with, and its threads can wait much longer for a CPU than
// those do. So the kernel's account of the time that they ran or waited to run is added, but only
// for the worst period: a paused node spins, and the sum would excuse a pause of any length.
// For a request, the longest time that one of them waited to run is also a stall of its period.
class StallWatch {
public:
    StallWatch();
    explicit StallWatch(const harness::Broker& broker) : StallWatch() { watch(broker); }

    // Must be called again after the broker's restart.
    void watch(const harness::Broker& broker);

    // The one of these waits that has the smallest margin.
    JudgedWait closest(const std::string& node, WaitKind kind, const std::vector<Wait>& waits,
                       Duration limit) const;
    // Asserts that no wait exceeds the limit and its stalls, and prints the figures.
    void check(const std::string& what, const std::string& node, WaitKind kind,
               const std::vector<Wait>& waits, Duration limit = max_pause) const;
    // The same for the pause that a backup has recorded, which contains its instant.
    void check_recorded_pause(const std::string& node, hot_backup::Timestamp instant,
                              Duration pause) const;

private:
    struct Period {
        hot_backup::Timestamp begin;
        hot_backup::Timestamp end;
        Duration stalls{};
        Duration busy{};     // the sum for the broker's threads
        Duration starved{};  // the longest wait of one of them for a CPU
    };
    struct ThreadTimes {
        Duration running{};
        Duration waiting{};
    };
    using TimesByThread = std::map<std::string, ThreadTimes>;
    struct Node {
        pid_t process = 0;
        TimesByThread threads;
        std::vector<Period> periods;
    };

    static TimesByThread thread_times(pid_t process);
    Duration stalls_between(const std::string& node, WaitKind kind, hot_backup::Timestamp begin,
                            hot_backup::Timestamp end) const;
    void sync_repeatedly(const std::stop_token& stop);
    void measure(const std::stop_token& stop);
    void record(const Period& of_machine);

    harness::TempDir files_;
    std::atomic<bool> is_syncing_ = false;
    mutable std::mutex mutex_;
    std::map<std::string, Node> nodes_;
    std::jthread syncer_;  // the threads are last: they use the members above
    std::jthread measurer_;
};

// The times for which a node did not run, as a process inside it notices them.
class PauseWatch {
public:
    explicit PauseWatch(const harness::Broker& broker);
    // Ends the watch, and asserts that no pause exceeded `max_pause`.
    void check(const StallWatch& stalls) const;

private:
    const harness::Broker& broker_;
};

}  // namespace integration
