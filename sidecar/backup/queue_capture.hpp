// Queue capture: gets what queues hold in memory into a backup, and records what it must contain.
// docs/internals/consistency.md, "The flush" and "Independent counts".
//
// The calls come in the order of their declarations; flush() once for each attempt to pause.
#pragma once

#include "sidecar/backup/census.hpp"
#include "sidecar/backup/creation_log.hpp"
#include "sidecar/backup/queue_statistics_file.hpp"
#include "sidecar/capture/live_copy.hpp"
#include "sidecar/contents/queue_flow.hpp"

namespace hot_backup {

class QueueCapture {
public:
    QueueCapture(Broker& broker, BackupWriter& writer, CreationLog& log, bool with_transient,
                 EarlierFiles earlier)
        : broker_(broker),
          writer_(writer),
          log_(log),
          with_transient_(with_transient),
          earlier_(std::move(earlier)) {}

    // The first call also stores the transient messages, if they are wanted.
    void flush();
    void count_after_pause();
    // `unsettled`: the dead letters at risk, if the pause has checked them.
    Coverage conclude(std::optional<std::uint64_t> unsettled, QueueStatisticsFile& statistics,
                      std::vector<std::string>& warnings) const;
    // At the last flush, of the queues whose leaders were on this node throughout the pause.
    std::map<QueueName, QuorumDepth> quorum_depths() const;

private:
    void store_transient();
    void store_transient(const QueueName& queue, const std::optional<OwnCount>& count);
    // Returns false if the export must be repeated without `reuse_chunks`.
    bool export_transient(const QueueName& queue, const FileEntry* earlier, bool reuse_chunks);
    OwnCount held_at_pause(const QueueName& queue, const OwnCount& before) const;

    Broker& broker_;
    BackupWriter& writer_;
    CreationLog& log_;
    bool with_transient_;
    EarlierFiles earlier_;
    std::optional<Census> flushed_;
    Census after_;
    std::optional<Timestamp> transient_read_;
    // Set only if a queue that dead-letters had transient messages, which no flush writes.
    std::optional<std::uint64_t> dead_lettered_at_export_;
    std::map<QueueName, OwnCount> transient_stored_;
    std::map<QueueName, std::string> transient_failed_;  // with the reason
};

}  // namespace hot_backup
