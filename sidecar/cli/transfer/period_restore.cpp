#include "sidecar/cli/transfer/period_restore.hpp"

#include "sidecar/cli/moment.hpp"
#include "sidecar/transfer/period_queues.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

Selection selection_of(const Arguments& arguments) {
    const auto& wanted = arguments.transfer;
    return {wanted.queues, wanted.vhosts, arguments.all || wanted.everything};
}

}  // namespace

PeriodRestore::PeriodRestore(const std::vector<Repository>& repositories, Period period,
                             const Arguments& arguments, Output& output)
    : repositories_(repositories),
      period_(std::move(period)),
      arguments_(arguments),
      output_(output),
      origin_(read_origin(repositories.front(),
                          find_definitions(repositories, period_, selection_of(arguments)))) {}

void PeriodRestore::print() const {
    const auto& until = period_.until;
    output_.line("period from " + moment_text(*period_.since) +
                 (until ? " to " + moment_text(*until) : " until now") + ": " +
                 plural(period_.backups.size(), "backup", "backups") +
                 ", with the definitions of this one:");
    output_.message({{"message_type", "period"},
                     {"since", to_text(*period_.since)},
                     {"until", until ? OrderedJson(to_text(*until)) : OrderedJson()},
                     {"backups", period_.backups}});
}

Failures PeriodRestore::record_in(Journal& journal, const TransferPlan& plan) {
    journal_ = &journal;
    if (!journal.period()) {
        journal.write_period(period_);
    }
    // A queue that is done is not read again.
    if (!journal.left_out().empty() && std::ranges::any_of(plan.queues, [&](const auto& queue) {
            return !queue.to_declare && journal.find(queue.move.to).done;
        })) {
        return {Error(ErrorCode::failed, "in an earlier run, " + journal.left_out(),
                      "When it can be read again, remove the journal " + journal.path() +
                          " and add --missing.")};
    }
    return {};
}

std::unique_ptr<MessageSource> PeriodRestore::open(const PlannedQueue& queue,
                                                   std::function<void()> poll,
                                                   std::function<void(const Error&)> left_out) {
    auto period = period_;
    if (queue.type != "stream") {
        period.later.clear();
    }
    PeriodReader::Callbacks callbacks;
    callbacks.choose = [name = queue.move.from,
                        selection =
                            PeriodSelection(selection_of(arguments_))](Snapshot& metadata) mutable {
        auto chosen = selection.choose(metadata);
        std::erase_if(chosen, [&](const QueueName& other) { return other != name; });
        return chosen;
    };
    if (const auto& text = arguments_.transfer.messages.text; !text.empty()) {
        callbacks.accepts = [text](const Message& message) { return has_text(message, text); };
    }
    callbacks.left_out = [this, report = std::move(left_out)](const Error& error) {
        if (journal_ != nullptr && journal_->left_out().empty()) {
            journal_->write_left_out(error.what());
        }
        if (reported_.insert(error.what()).second) {
            report(error);
        }
    };
    callbacks.before_read = [call = std::move(poll)](std::uint64_t) { call(); };
    return std::make_unique<PeriodReader>(repositories_, std::move(period), std::move(callbacks));
}

}  // namespace hot_backup
