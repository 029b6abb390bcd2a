// Period queues: resolves a selection against the backups of a period, whose queues may differ, and
// chooses the backup that provides the definitions.
#pragma once

#include "sidecar/contents/queue_result.hpp"
#include "sidecar/contents/replay/period_reader.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"
#include "sidecar/transfer/source/exclusion.hpp"
#include "sidecar/transfer/source/queue_source.hpp"
#include "sidecar/transfer/source/selection.hpp"

namespace hot_backup {

// Applies a selection to one backup after the other.
class PeriodSelection {
public:
    explicit PeriodSelection(Selection selection);

    // The selected queues of one backup, ordered by vhost and name. May be empty.
    std::vector<QueueName> choose(Snapshot& metadata, const std::set<QueueName>& in_slices = {});
    // Error usage: a part of the selection has matched nothing in any backup so far.
    void throw_if_unmatched() const;

private:
    struct Part {
        Selection selection;
        bool matched = false;
        std::optional<Error> mismatch = {};
    };
    std::vector<Part> parts_;
};

// Returns the newest backup of the period that has every queue selected in any of its backups. For
// streams and logs, it falls back to the first suitable later backup, or the preceding one. Error
// usage: no backup qualifies. Unreadable backups are skipped, and their error is thrown if no other
// backup has the queues.
std::string find_definitions(const std::vector<Repository>& repositories, const Period& period,
                             const Selection& selection, const Exclusion& exclusion = {});

// The selected queues that have messages of the period in the message log, defined or not.
std::set<QueueName> find_logged_queues(const std::vector<Repository>& repositories,
                                       const Period& period, const Selection& selection);
// Returns an error for each logged queue that a restore with these definitions has to omit.
std::vector<Error> find_undefined_queues(const std::vector<Repository>& repositories,
                                         const Period& period, const Selection& selection,
                                         const Exclusion& exclusion,
                                         const std::set<QueueName>& defined);

// Provides each message of the period once, however many backups contain it.
class PeriodSource final : public QueueSource {
public:
    struct Options {
        Period period;
        Selection selection;
        // Only clear misses are omitted, so that ChosenMessages counts each caveat once.
        MessageChoice filter;
        std::function<void(const Error&)> left_out;  // a backup or queue cannot be read
        std::function<void(const std::string&)> warning;
        bool allow_minority = false;
        std::function<void(const Error&)> gap = {};  // as for PeriodReader
        std::function<void(QueueResult)> result = {};
    };

    // `definitions`: the backup of find_definitions(). It and the repositories outlive the source.
    PeriodSource(const std::vector<Repository>& repositories, BackupQueues& definitions,
                 Options options)
        : repositories_(repositories), definitions_(definitions), options_(std::move(options)) {}

    Kind kind() const override { return Kind::period; }
    std::optional<std::uint64_t> count(const QueueName&) override { return std::nullopt; }
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll& poll) override;
    bool had_other_type(const QueueName& stream, const Poll& poll) const override;

private:
    const std::vector<Repository>& repositories_;
    BackupQueues& definitions_;
    Options options_;
};

}  // namespace hot_backup
