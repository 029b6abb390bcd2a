// Tap audit: proves from the counts in a spool's tap records that no message of a classic queue is
// missing, and records each period for which it cannot.
#pragma once

#include "sidecar/message_log/slice_builder.hpp"
#include "sidecar/message_log/spool.hpp"
#include "sidecar/message_log/tap_record.hpp"

namespace hot_backup {

class TapAudit {
public:
    // Both arguments must outlive the audit.
    TapAudit(const SealedSpool& spool, SliceBuilder& slice) : spool_(spool), slice_(slice) {}

    // Takes the records in the order in which they were written.
    void add(const TapRecord& record);
    // Records are missing at this point.
    void interrupt() { is_interrupted_ = true; }
    // Returns the runs that continue.
    std::map<std::uint64_t, SpoolCursor::Run> finish();

private:
    void count(const TapRecord& record);
    void restart(const TapRecord& record);
    Timestamp node_proven() const;
    void report(const QueueName& queue, Timestamp from, Timestamp to, const std::string& cause,
                bool is_fault = true);

    const SealedSpool& spool_;
    SliceBuilder& slice_;
    std::map<std::uint64_t, SpoolCursor::Run> runs_ = spool_.cursor.runs;
    Timestamp last_record_ = spool_.cursor.instant;
    bool is_new_spool_ = spool_.cursor.audited_tap == 0;
    bool is_stopped_ = false;
    bool is_interrupted_ = false;
    bool is_untapped_ = false;
    // Drops that are close together form one gap.
    struct Drops {
        QueueName queue;
        Timestamp from;
        Timestamp to;
        std::uint64_t messages = 0;
    };
    std::map<std::uint64_t, std::vector<Drops>> drops_;  // by run
};

}  // namespace hot_backup
