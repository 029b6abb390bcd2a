#include "sidecar/backup/image.hpp"

#include "sidecar/backup/prompt_wakeup.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <limits>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

// What a stop takes for what is left: each file is looked up and opened, and what is written in
// place is read and compared, all from the page cache.
constexpr auto time_for_file = 12us;
constexpr std::uint64_t read_in_a_microsecond = 4000;
constexpr std::uint64_t copied_in_a_microsecond = 1000;
// Little enough: the VM takes as long to stop.
constexpr auto little_time = 3ms;
// What is read right after the stop, while the checkpoint is held.
constexpr std::uint64_t short_tails = std::uint64_t{64} << 20;
// A node that writes as fast as it is copied never comes to that. Then the stop takes what there
// is, as long as reading it costs some milliseconds at the most.
constexpr auto affordable_time = 6ms;
constexpr std::uint64_t affordable_tails = std::uint64_t{256} << 20;
constexpr double progress_made = 0.7;  // what is left of what was left before
constexpr std::uint64_t most_passes = 12;
constexpr std::uint64_t most_paced_passes = 5;
// So often the backup looks for a moment in which nobody changes metadata. Then writers have to
// wait for it.
constexpr std::uint64_t polite_attempts = 4;
// The plugin lets them wait no longer.
constexpr auto longest_lock = 1s;
// How long what is done before a stop serves the next attempts, too.
constexpr std::chrono::seconds prepared_for{3};
// The other nodes of a cluster wait for a repeated flush, possibly with the metadata locked.
constexpr auto longest_repeated_flush = 250ms;

// How long a checkpoint is held for a store that combines files.
constexpr auto longest_combine_wait = 2s;
// Between attempts, once the quick ones are used up.
constexpr std::chrono::milliseconds slow_retry = 5s;

// Why a stop was of no use. A stop that we give up ourselves costs the node a millisecond, so it is
// repeated until the backup's patience is over, and at least `quick` times. One that is late costs
// the node `max_pause`, so that count is all it gets. PausePolicy ends the `unsettled` ones.
struct Miss {
    enum Kind : std::size_t { committed, combining, moved_on, late, apart, unsettled, kinds };
    static constexpr std::array<std::uint64_t, kinds> quick{20, 1, 10, 6, 20, 3};
};

std::chrono::microseconds time_in_stop(const Remainder& left) {
    return left.files * time_for_file +
           std::chrono::microseconds(left.memory_bytes / read_in_a_microsecond);
}

// Of a pass that copies it, roughly.
std::chrono::microseconds time_to_copy(const Remainder& left) {
    return time_in_stop(left) +
           std::chrono::microseconds(left.tail_bytes / copied_in_a_microsecond);
}

bool is_little(const Remainder& left) {
    return time_in_stop(left) <= little_time && left.tail_bytes <= short_tails;
}

bool is_affordable(const Remainder& left) {
    return time_in_stop(left) <= affordable_time && left.tail_bytes <= affordable_tails;
}

bool is_progress(std::chrono::microseconds before, const Remainder& left) {
    return std::chrono::duration<double>(time_to_copy(left)) <= progress_made * before;
}

// A commit is in the log a moment before Mnesia counts it, and the plugin sees the count only.
bool has_changed(const MetadataLog& log) {
    struct stat status {};
    return !log.path.empty() &&
           (::stat(log.path.c_str(), &status) != 0 || status.st_ino != log.inode ||
            static_cast<std::uint64_t>(status.st_size) != log.size);
}

// One backup's way to its image.
class Taker {
public:
    Taker(Broker& broker, LiveCopy& copy, Pacer& pacer, const PausePolicy& policy,
          std::chrono::milliseconds patience, const ImageCalls& calls, CreationLog& log)
        : broker_(broker),
          copy_(copy),
          pacer_(pacer),
          policy_(policy),
          patience_(patience),
          calls_(calls),
          log_(log) {
        image_.cut.attempts = 0;
    }

    Image take() {
        copy_paced();
        converge();
        for (;;) {
            back_off();
            wait_for_store(LiveCopy::Clock::time_point::max());
            prepare_stop();
            const bool lock = flush_and_wait();
            checkpoint_begun_ = LiveCopy::Clock::now();
            image_.checkpoint = broker_.begin_checkpoint(lock);
            catch_up_with_checkpoint();
            if (const auto miss = stop_while_checkpoint_holds()) {
                broker_.end_checkpoint();
                recover(*miss);
            } else {
                break;
            }
        }
        calls_.after_stop();
        copy_.finish([this](const PassProgress& progress) { report("tails", progress); });
        return image_;
    }

private:
    // Waits for the pause budget, while nothing in the broker is held.
    void back_off() {
        const auto time = policy_.backoff(LiveCopy::Clock::now());
        if (time == 0ms) {
            return;
        }
        const auto warning =
            "scheduled backups have used their pause budget (2 % of a minute), which delays this "
            "one by " +
            std::to_string(std::chrono::ceil<std::chrono::seconds>(time).count()) +
            " s. Check the node's disk and load, or back up less often";
        broker_.log_warning(warning);
        image_.warnings.push_back(warning);
        report("waiting for the pause budget", {});
        broker_.wait(time);
        converge();
    }

    // What may take a while: it must not come between the checkpoint and the stop.
    void prepare_stop() {
        if (prepared_ && LiveCopy::Clock::now() - *prepared_ < prepared_for) {
            return;
        }
        if (calls_.before_stop) {
            calls_.before_stop();
        }
        prepared_ = LiveCopy::Clock::now();
        catch_up();
    }

    // Returns whether writers of metadata have to wait for the stop.
    bool flush_and_wait() {
        const auto begin = LiveCopy::Clock::now();
        calls_.flush();
        const auto flush_time = LiveCopy::Clock::now() - begin;
        catch_up();
        const auto ready = LiveCopy::Clock::now();
        const bool lock = wait_until_ready();
        if (calls_.ready && flush_time < longest_repeated_flush &&
            LiveCopy::Clock::now() - ready > flush_time) {
            calls_.flush();
        }
        return lock;
    }

    bool wait_until_ready() {
        if (!calls_.ready) {
            return misses_.at(Miss::committed) >= polite_attempts;
        }
        for (;;) {
            const auto left = copy_.remainder();
            const auto answer = calls_.ready(left);
            if (answer.go) {
                return answer.lock;
            }
            catch_up();
        }
    }

    // Copies most of what is new at the pacer's speed. Unpaced passes follow, so a stop finds no
    // more left than without it.
    void copy_paced() {
        if (pacer_.has_expired()) {
            return;
        }
        auto left = copy_.remainder();
        for (std::uint64_t round = 1; round <= most_paced_passes; ++round) {
            const auto rate = pacer_.rate_for(
                left.memory_bytes + left.tail_bytes - left.known_bytes, Pacer::Clock::now());
            if (!rate) {
                return;
            }
            log_.paced(*rate);
            pacer_.begin_pass(*rate);
            left = pass(Pace::steady).remainder;
            pacer_.end_pass();
        }
    }

    // Copies until a stop would be short, and soon over.
    void converge() {
        Pace pace = Pace::gentle;
        auto before = std::chrono::microseconds::max();
        Remainder left;
        for (std::uint64_t round = 1; round <= most_passes; ++round) {
            left = pass(pace).remainder;
            if (is_little(left)) {
                return;
            }
            if (!is_progress(before, left)) {
                if (pace == Pace::prompt && is_affordable(left)) {
                    return;
                }
                pace = Pace::prompt;
            }
            before = time_to_copy(left);
        }
        if (left.tail_bytes > affordable_tails) {
            cut_.reason = std::to_string(left.tail_bytes >> 20) + " MiB of new data";
            give_up(Miss::moved_on, {});
        }
    }

    // The same for what changed since, as long as there is progress.
    void catch_up() {
        auto before = std::chrono::microseconds::max();
        for (auto left = copy_.remainder(); !is_little(left) && is_progress(before, left);) {
            before = time_to_copy(left);
            left = pass(Pace::prompt).remainder;
        }
    }

    // Mnesia takes its time to activate one. Where metadata changes all the time, each moment until
    // the stop counts more than what the stop has to read.
    void catch_up_with_checkpoint() {
        if (misses_.at(Miss::committed) == 0) {
            catch_up();
        } else if (!is_affordable(copy_.remainder())) {
            pass(Pace::prompt);
        }
    }

    Pass pass(Pace pace) {
        const auto begin = CreationLog::Clock::now();
        const auto phase = "copy " + std::to_string(++image_.cut.passes);
        const auto passed =
            copy_.pass([&](const PassProgress& progress) { report(phase, progress); }, pace);
        log_.passed(image_.cut.passes, passed, begin);
        return passed;
    }

    // Only what moves is told: the plugin takes silence for a disk that stands still, and ends the
    // session when that lasts.
    void report(const std::string& phase, const PassProgress& progress) {
        broker_.poll();
        if (phase != phase_ || progress.done != done_) {
            phase_ = phase;
            done_ = progress.done;
            calls_.listener(phase, progress.done, progress.total);
        }
    }

    // Stops the node, again where the message store was just combining files: that passes in
    // milliseconds, and is mostly known before. The nodes of a cluster agree upon each stop anew.
    // Nothing when the image is taken.
    std::optional<Miss::Kind> stop_while_checkpoint_holds() {
        const auto deadline = LiveCopy::Clock::now() + longest_combine_wait;
        for (;;) {
            // A part of a cluster backup has to keep its appointment with the others.
            if (!wait_for_store(deadline) && !calls_.ready) {
                return Miss::combining;
            }
            const auto stop = stop_once();
            if (stop.outcome == Stop::Outcome::held) {
                image_.instant = stop.instant;
                image_.dead_letters_at_risk = stop.dead_letters_at_risk;
                image_.checkpoint.activation_us =
                    stop.store_us.value_or(image_.checkpoint.activation_us);
                image_.cut.acquisition_us = stop.acquisition_us;
                image_.cut.hold_us = stop.hold_us;
                image_.cut.pause_us = stop.pause_us;
                image_.cut.files = cut_.files;
                image_.cut.memory_bytes = cut_.memory_bytes;
                image_.cut.tail_bytes = cut_.tail_bytes;
                log_.checkpoint(image_.checkpoint);
                log_.stopped(image_.cut);
                return std::nullopt;
            }
            if (cut_.outcome == Cut::Outcome::captured) {
                copy_.forget_cut();
            }
            const auto miss = miss_of(stop);
            count(miss, stop);
            if (miss != Miss::combining || calls_.ready || LiveCopy::Clock::now() >= deadline ||
                policy_.backoff(LiveCopy::Clock::now()) > 0ms) {
                return miss;
            }
            wait_for_combine();
        }
    }

    // Whether the message store has stopped combining files by the deadline.
    bool wait_for_store(LiveCopy::Clock::time_point deadline) {
        while (const auto file = copy_.combine_in_flight()) {
            if (LiveCopy::Clock::now() >= deadline) {
                return false;
            }
            cut_.reason = *file;
            count(Miss::combining, {});
            wait_for_combine();
        }
        return true;
    }

    void wait_for_combine() {
        wait_after(Miss::combining, std::chrono::milliseconds(std::min<std::uint64_t>(
                                        20, 3 + misses_.at(Miss::combining))));
    }

    void wait_after(Miss::Kind miss, std::chrono::milliseconds time) {
        const auto begin = LiveCopy::Clock::now();
        broker_.wait(time);
        waited_.at(miss) += LiveCopy::Clock::now() - begin;
    }

    Stop stop_once() {
        ++image_.cut.attempts;
        cut_ = Cut{};
        cut_.outcome = Cut::Outcome::late;
        committed_ = false;
        const PromptWakeup prompt;
        const auto begin = LiveCopy::Clock::now();
        const auto limit = policy_.limit(begin);
        const auto capture = [&] {
            cut_ = copy_.cut(LiveCopy::Clock::now() + limit);
            committed_ = has_changed(image_.checkpoint.log);
            return cut_.outcome == Cut::Outcome::captured && !committed_;
        };
        Stop stop;
        try {
            stop = broker_.stop(limit, capture, policy_.dead_letter_mode(begin));
        } catch (const std::exception&) {
            // The node may have been paused all the time.
            stop.pause_us = static_cast<std::uint64_t>(
                std::min<LiveCopy::Clock::duration>(limit, LiveCopy::Clock::now() - begin) / 1us);
            policy_.record(stop, begin, LiveCopy::Clock::now());
            throw;
        }
        policy_.record(stop, begin, LiveCopy::Clock::now());
        return stop;
    }

    Miss::Kind miss_of(const Stop& stop) const {
        switch (stop.outcome) {
            case Stop::Outcome::committed:
                return Miss::committed;
            case Stop::Outcome::unsettled:
                return Miss::unsettled;
            case Stop::Outcome::late:
                return Miss::late;
            default:
                break;
        }
        if (committed_) {
            return Miss::committed;
        }
        switch (cut_.outcome) {
            case Cut::Outcome::combine_in_flight:
                return Miss::combining;
            case Cut::Outcome::captured:
                return Miss::apart;
            case Cut::Outcome::late:
                return stop.outcome == Stop::Outcome::apart ? Miss::apart : Miss::late;
            default:
                return Miss::moved_on;
        }
    }

    void count(Miss::Kind miss, const Stop& stop) {
        const auto misses = ++misses_.at(miss);
        if (misses <= Miss::quick.at(miss)) {
            log_.missed(reason_of(miss));
        }
        if (miss != Miss::unsettled && misses >= Miss::quick.at(miss) &&
            (miss == Miss::late || waited_.at(miss) >= patience_)) {
            give_up(miss, stop);
        }
    }

    std::string reason_of(Miss::Kind miss) const {
        switch (miss) {
            case Miss::committed:
                return "metadata changed during the attempt";
            case Miss::combining:
                return "the message store is compacting its files";
            case Miss::late:
                return "the pause exceeded max_pause";
            case Miss::unsettled:
                return "a dead letter was in transit";
            case Miss::apart:
                return "the pauses of the cluster nodes did not overlap";
            default:
                return "too much data changed: " + cut_.reason;
        }
    }

    // What has to change before the next stop can be better, and a while for the node to recover.
    void recover(Miss::Kind miss) {
        if (miss == Miss::combining) {
            wait_for_combine();
            converge();
            return;
        }
        // The store has rested in between. One that combines files again and again, as under heavy
        // load, is no reason to give up; one that never ends is.
        misses_.at(Miss::combining) = 0;
        waited_.at(Miss::combining) = {};
        if (miss == Miss::unsettled) {
            return;
        }
        if (misses_.at(miss) >= Miss::quick.at(miss)) {
            wait_after(miss, std::min(slow_retry, patience_));
            converge();
            return;
        }
        if (miss == Miss::committed) {
            // The window between checkpoint and stop is a few milliseconds: what counts is to find
            // one without a commit.
            wait_after(miss, std::chrono::milliseconds(1 + 2 * misses_.at(miss)));
            if (misses_.at(miss) % 5 == 0) {
                pass(Pace::gentle);
            }
            return;
        }
        if (miss != Miss::apart) {
            wait_after(miss, 50ms * (1 << std::min<std::uint64_t>(misses_.at(miss), 5)));
        }
        converge();
    }

    std::string hint_for_commits() const {
        const auto taken = LiveCopy::Clock::now() - checkpoint_begun_;
        if (taken > longest_lock) {
            return "The node is overloaded: the last attempt took " + std::to_string(taken / 1ms) +
                   " ms, and metadata changes are blocked for at most one second. Retry when CPU "
                   "and disk load are lower.";
        }
        return "Find what changes metadata continuously, such as a plugin that writes to a durable "
               "Mnesia table, and retry when it is less active.";
    }

    [[noreturn]] void give_up(Miss::Kind miss, const Stop& stop) const {
        const auto tries = std::to_string(misses_.at(miss));
        switch (miss) {
            case Miss::committed:
                throw Error(
                    ErrorCode::failed,
                    "metadata changed during each of " + tries + " attempts to pause the node",
                    hint_for_commits());
            case Miss::combining:
                throw Error(ErrorCode::failed,
                            "the message store was still compacting its files after " +
                                std::to_string(waited_.at(miss) / 1s) + " s" +
                                (cut_.reason.empty() ? "" : ": " + cut_.reason),
                            "Retry when fewer messages are being consumed.");
            case Miss::late:
                throw Error(ErrorCode::failed,
                            tries + " attempts to pause the node exceeded max_pause, " +
                                std::to_string(policy_.max_pause().count()) +
                                " ms (the last one took " +
                                std::to_string(stop.acquisition_us / 1000) +
                                " ms to suspend the schedulers" +
                                (cut_.reason.empty() ? ")" : "; " + cut_.reason + ")"),
                            "Allow a longer pause (--max-pause), or retry when the node's disk "
                            "load is lower.");
            case Miss::apart:
                throw Error(ErrorCode::failed,
                            "the cluster nodes could not be paused at the same time in " + tries +
                                " attempts",
                            "Allow a longer pause (max_pause), or retry when the load on the nodes "
                            "is lower.");
            default:
                throw Error(
                    ErrorCode::failed,
                    "the node writes faster than it can be copied: " + cut_.reason + " after " +
                        std::to_string(image_.cut.passes) + " passes",
                    "Retry when the write rate is lower, or raise the rate limit (--rate-limit).");
        }
    }

    Broker& broker_;
    LiveCopy& copy_;
    Pacer& pacer_;
    PausePolicy policy_;
    std::chrono::milliseconds patience_;
    const ImageCalls& calls_;
    CreationLog& log_;
    Image image_;
    Cut cut_;
    bool committed_ = false;  // the log has what the checkpoint has not
    std::optional<LiveCopy::Clock::time_point> prepared_;
    LiveCopy::Clock::time_point checkpoint_begun_;
    std::string phase_;
    std::uint64_t done_ = 0;
    std::array<std::uint64_t, Miss::kinds> misses_{};
    // The time spent waiting after each kind of miss. Copying, and waiting for other nodes, do not
    // count.
    std::array<LiveCopy::Clock::duration, Miss::kinds> waited_{};
};

// While the plugin is waited for, the kernel's queue of events must not run over.
class WatchWhileWaiting {
public:
    WatchWhileWaiting(Broker& broker, LiveCopy& copy) : broker_(broker) {
        broker_.on_wait([&copy] { copy.watch(); });
    }
    ~WatchWhileWaiting() { broker_.on_wait({}); }
    WatchWhileWaiting(const WatchWhileWaiting&) = delete;
    WatchWhileWaiting& operator=(const WatchWhileWaiting&) = delete;

private:
    Broker& broker_;
};

}  // namespace

Image take_image(Broker& broker, LiveCopy& copy, Pacer& pacer, const PausePolicy& policy,
                 std::chrono::milliseconds patience, const ImageCalls& calls, CreationLog& log) {
    const WatchWhileWaiting watching(broker, copy);
    return Taker(broker, copy, pacer, policy, patience, calls, log).take();
}

}  // namespace hot_backup
