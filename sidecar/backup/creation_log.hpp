// Creation log: the messages and timings written to a backup's log while it is created.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/capture/live_copy.hpp"
#include "sidecar/repository/backup_log.hpp"

#include <chrono>
#include <cstdint>
#include <string>

namespace hot_backup {

class CreationLog {
public:
    using Clock = std::chrono::steady_clock;

    void begun(const NodeIdentity& node, std::chrono::milliseconds max_pause,
               std::uint64_t rate_limit);
    // Another writer has the repository; and has it no more.
    void waiting(const Error& locked) { log_.add("wait", locked.what()); }
    void waited(Clock::time_point since);
    bool has_waited() const noexcept { return has_waited_; }
    void configuration(std::size_t files) {
        log_.add("configuration", std::to_string(files) + " configuration files");
    }
    void warning(const std::string& text) { log_.add("warning", text); }
    void paced(std::uint64_t rate);
    void passed(std::uint64_t number, const Pass& pass, Clock::time_point since);
    void counted(const MessageTotals& totals);
    void flushed(Clock::time_point since);
    void checkpoint(const Checkpoint& checkpoint);
    // A stop that was of no use, or one that was not even tried.
    void missed(const std::string& reason) { log_.add("stop", "attempt discarded: " + reason); }
    void stopped(const CutSummary& cut);
    void metadata(const MetadataSummary& metadata, std::uint64_t bytes);
    // Upon the node's newest backup, if there is one.
    void built(std::uint64_t unchanged_files, bool is_any) {
        if (is_any) {
            log_.add("pass",
                     std::to_string(unchanged_files) +
                         " files are unchanged since the previous backup and were not read");
        }
    }
    // Retention reads these three: manual_backup.hpp, undo_window.hpp.
    void manual();
    void undo_needed(const std::string& reason);
    void undo_quiet();
    void publishing() { log_.add("publish", "copy complete; syncing and publishing"); }

    std::vector<LogEvent> take() { return log_.take(); }

private:
    LogWriter log_;
    bool has_waited_ = false;
};

}  // namespace hot_backup
