// Period queues: which queues a selection means in the backups of a period, which need not all have
// the same, and which backup gives their definitions.
#pragma once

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

    // By vhost and name; none if the backup has none.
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

// The newest backup of the period that has all queues that the selection means in any of them; for
// streams and logs, else the first later one or the earlier one. Error usage: there is
// none. Backups that cannot be read are passed over, and their error is thrown if no other has the
// queues.
std::string find_definitions(const std::vector<Repository>& repositories, const Period& period,
                             const Selection& selection, const Exclusion& exclusion = {});

// The selected queues that have messages of the period in the message log, defined or not.
std::set<QueueName> find_logged_queues(const std::vector<Repository>& repositories,
                                       const Period& period, const Selection& selection);
// An error for each of those that a restore with these definitions has to omit.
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
