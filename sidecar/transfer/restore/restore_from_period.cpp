// The restore source for a period. A queue's count and gaps are unknown until it has been read, and
// no sandbox can stand in for the readers.
#include "sidecar/rabbitmq/queue/scan_memo.hpp"
#include "sidecar/transfer/restore/removed_in_period.hpp"
#include "sidecar/transfer/restore/restore_source.hpp"
#include "sidecar/transfer/restore/restored_copies.hpp"
#include "sidecar/transfer/source/period_queues.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class RestoreFromPeriod final : public RestoreSource {
public:
    RestoreFromPeriod(const SourceContext& job, Period period)
        : RestoreSource(job),
          period_(std::move(period)),
          stored_(job.repositories, job.files, reading_options()),
          queues_(stored_, job.repositories, period_, job.poll),
          originals_(queues_, period_.as_of ? Receipts() : Receipts::read(job.target)) {}

    QueueSource& queues() override { return originals_; }

    SourceName name_of(const QueueName&) const override {
        const Json key{period_.all_backups(),
                       to_text(period_.first_time()),
                       period_.until ? to_text(*period_.until) : "",
                       period_.consumed,
                       period_.as_of,
                       period_.entered_only,
                       period_.skips_retries};
        return {to_line(key), period_.first_time()};
    }

    QueueResult asked() const override {
        return {
            {}, QueueResult::Source::backups, period_.first_time(), period_.until.value_or(now())};
    }

    QueueSurvey survey(const TransferPlan& plan) override {
        if (plan.queues.size() > 1) {
            scans_.emplace();
        }
        QueueSurvey found;
        std::set<QueueName> unlogged;
        for (const auto& queue : plan.queues) {
            if (period_.consumed && queue.type == QueueType::classic &&
                !period_.logs(queue.move.from)) {
                unlogged.insert(queue.move.from);
            }
            warn_of_omissions(queue.move.from);
            found.readable.try_emplace(queue.move.from);
        }
        queues_.find_events(unlogged);
        auto metadata = job_.files.metadata();
        log_gaps_.append_range(find_undefined_queues(job_.repositories, period_,
                                                     job_.scope.selection, job_.scope.exclusion,
                                                     restorable_queues(metadata)));
        return found;
    }

    void survey_for_routing(const QueueName& queue, const MessageChoice&) override {
        warn_of_omissions(queue);
    }

    void begin_attempt(const TransferPlan& plan) override {
        auto& journal = *job_.journal;
        if (!journal.period()) {
            journal.write_period(period_);
        }
        // A completed queue is not read again, so it still lacks the backups that were skipped.
        const auto is_done = [&](const PlannedQueue& queue) {
            return !queue.to_declare && journal.find(queue.move.to).done;
        };
        if (journal.left_out().empty() || std::ranges::none_of(plan.queues, is_done)) {
            return;
        }
        for (const auto& queue : plan.queues) {
            if (is_done(queue)) {
                job_.account.add_gap(queue.move.from, journal.left_out());
            }
        }
        job_.fail(Error(ErrorCode::failed, "in an earlier run, " + journal.left_out(),
                        "When it can be read again, add --missing."));
    }

    // An earlier attempt has delivered the queue. Only reading it shows its gaps.
    void vouch(const QueueName& queue) override {
        for (const auto reader = queues_.open(queue, job_.poll); reader->next();) {
        }
    }

    Failures losses() const override { return log_gaps_; }

private:
    PeriodSource::Options reading_options() {
        return {.period = period_,
                .selection = job_.scope.selection,
                .filter = job_.request.messages,
                .left_out = [this](const Error& error) { leave_out(error); },
                .warning = [this](const std::string& text) { warn(text); },
                .allow_minority = job_.request.allow_minority,
                .gap = [this](const Error& error) { add_log_gap(error); },
                .result =
                    [this](QueueResult result) {
                        if (queues_.has_events(result.queue)) {
                            result.source = QueueResult::Source::undo_log;
                        }
                        job_.account.vouch(std::move(result));
                    }};
    }

    void leave_out(const Error& error) {
        if (job_.journal && job_.journal->left_out().empty()) {
            job_.journal->write_left_out(error.what());
        }
        if (is_first_report(error.what())) {
            job_.fail(error);
        }
    }

    void warn(const std::string& text) {
        if (is_first_report(text)) {
            job_.listener.warning(text);
        }
    }

    void add_log_gap(const Error& error) {
        if (is_first_report(error.what())) {
            log_gaps_.push_back(error);
        }
    }

    // A queue may be read several times, and queues share their backups.
    bool is_first_report(const std::string& text) { return reported_.insert(text).second; }

    // The message log has what the backup omits.
    void warn_of_omissions(const QueueName& queue) const {
        if (!period_.logs(queue)) {
            job_.gaps.warn_of_omissions(queue);
        }
    }

    Period period_;
    std::optional<ScanMemo> scans_;  // for several queues
    PeriodSource stored_;
    WithRemovedMessages queues_;
    WithoutRestoredCopies originals_;
    Failures log_gaps_;
    std::set<std::string> reported_;
};

}  // namespace

std::unique_ptr<RestoreSource> restore_from_period(const SourceContext& job, const Period& period) {
    return std::make_unique<RestoreFromPeriod>(job, period);
}

}  // namespace hot_backup
