#include "sidecar/transfer/restore/best_source.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/contents/replay/logged_backup.hpp"
#include "sidecar/rabbitmq/message/message_properties.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

bool is_transient(const Message& message) {
    return BasicProperties::decode(message.properties).delivery_mode != 2;
}

// A queue's messages with the transient ones of an older backup, in the order of their arrival.
class WithOlderTransient final : public MessageSource {
public:
    WithOlderTransient(std::unique_ptr<MessageSource> newer, std::unique_ptr<MessageSource> older)
        : newer_(std::move(newer)), older_(std::move(older)) {
        next_newer_ = newer_->next();
        next_older_ = read_transient();
    }

    std::optional<Message> next() override {
        const bool is_older_first =
            next_older_ && (!next_newer_ || next_older_->received < next_newer_->received);
        return is_older_first ? std::exchange(next_older_, read_transient())
                              : std::exchange(next_newer_, newer_->next());
    }

    WorkDone work_done() const override { return newer_->work_done(); }

private:
    std::optional<Message> read_transient() {
        auto message = older_->next();
        while (message && !is_transient(*message)) {
            message = older_->next();
        }
        return message;
    }

    std::unique_ptr<MessageSource> newer_;
    std::unique_ptr<MessageSource> older_;
    std::optional<Message> next_newer_;
    std::optional<Message> next_older_;
};

// Throws if any of them cannot be read.
std::uint64_t read_through(MessageSource& messages) {
    std::uint64_t count = 0;
    while (messages.next()) {
        ++count;
    }
    return count;
}

}  // namespace

BestSource::BestSource(const SourceContext& job)
    : job_(job), history_(job.repositories, job.backup.id, job.open_copy, job.poll) {}

void BestSource::choose(const QueueName& queue, QueueSurvey& survey) {
    // The numbers of --message belong to one backup.
    if (job_.request.selector.empty() || job_.request.boot ||
        !job_.request.messages.numbers.empty()) {
        return;
    }
    auto choice = try_raft_log(queue);
    const auto defect = choice ? std::nullopt : find_defect(queue, survey);
    if (defect) {
        survey.readable.erase(queue);
        survey.unreadable.emplace(queue, *defect);
        choice = try_other_backup(queue, *defect);
    } else if (!choice && survey.readable.contains(queue) && job_.gaps.omits_requested(queue)) {
        choice = try_transient(queue);
    }
    if (!choice) {
        return;
    }
    survey.unreadable.erase(queue);
    survey.to_boot.erase(queue);
    survey.readable[queue] = {.messages = choice->messages};
    if (choice->backup) {
        job_.pin(choice->backup->repositories, choice->backup->set.id);
    }
    choices_.insert_or_assign(queue, std::move(*choice));
}

// The survey reads only a queue's index, and so does not miss the packs with its messages.
std::optional<Error> BestSource::find_defect(const QueueName& queue, const QueueSurvey& survey) {
    if (const auto unreadable = survey.unreadable.find(queue);
        unreadable != survey.unreadable.end()) {
        return unreadable->second;
    }
    if (!lacks_packs_) {
        lacks_packs_ = lacks_packs(job_.backup);
    }
    try {
        if (*lacks_packs_ && survey.readable.contains(queue)) {
            read_through(*job_.files.open(queue));
        }
        return std::nullopt;
    } catch (const Error& error) {
        if (!is_about_backup(error)) {
            throw;
        }
        return error;
    }
}

// Null unless the request has a time between the chosen backup and a later one.
PeriodSource* BestSource::replay() {
    if (replay_) {
        return replay_->get();
    }
    replay_.emplace();
    const auto moment = job_.request.moment;
    auto period =
        moment && *moment > job_.backup.instant ? history_.period_at(*moment) : std::nullopt;
    if (period) {
        if (const auto& later = period->later; !later.empty()) {
            job_.pin(job_.repositories, later.front());
        }
        const auto spoil = [this](const Error&) { is_replay_intact_ = false; };
        *replay_ = std::make_unique<PeriodSource>(
            job_.repositories, job_.files,
            PeriodSource::Options{
                .period = std::move(*period),
                .selection = job_.scope.selection,
                .filter = {},
                .left_out = spoil,
                .warning = [](const std::string&) {},
                .gap = spoil,
                .result = [this](QueueResult result) { replayed_ = std::move(result); }});
    }
    return replay_->get();
}

std::optional<BestSource::Choice> BestSource::try_raft_log(const QueueName& queue) {
    if (!job_.request.moment || !job_.files.has_type(queue, QueueType::quorum) ||
        replay() == nullptr) {
        return std::nullopt;
    }
    is_replay_intact_ = true;
    replayed_.reset();
    const auto messages = read_through(*replay()->open(queue, job_.poll));
    if (!is_replay_intact_ || !replayed_ || !replayed_->gaps.empty()) {
        return std::nullopt;
    }
    return Choice{Choice::Kind::raft_log, messages, *replayed_};
}

std::optional<BestSource::Choice> BestSource::try_other_backup(const QueueName& queue,
                                                               const Error& reason) {
    std::uint64_t messages = 0;
    const auto has_queue = [&](OpenedBackup& backup) {
        const auto reader = backup.files.open(queue);
        messages = lacks_packs(backup.set) ? read_through(*reader) : reader->counts().messages;
        return true;
    };
    const auto backup = history_.find_last(queue, job_.files, has_queue);
    if (!backup) {
        return std::nullopt;
    }
    auto result = backup->gaps.result_of(queue);
    if (backup->set.id == job_.backup.id) {
        job_.listener.warning(describe(queue) +
                              " is read from the off-site copy: " + reason.what());
    } else {
        result.gaps = report_older(queue, backup->set, "its messages", reason.what()).gaps;
    }
    return Choice{Choice::Kind::other_backup, messages, std::move(result), backup};
}

std::optional<BestSource::Choice> BestSource::try_transient(const QueueName& queue) {
    if (job_.files.open(queue)->counts().transient > 0) {
        return std::nullopt;
    }
    std::uint64_t messages = 0;
    const auto has_transient = [&](OpenedBackup& backup) {
        if (backup.gaps.omits_requested(queue)) {
            return false;
        }
        WithOlderTransient both(job_.files.open(queue), backup.files.open(queue));
        messages = read_through(both);
        return true;
    };
    const auto backup = history_.find_last(queue, job_.files, has_transient);
    if (!backup || messages == job_.files.open(queue)->counts().messages) {
        return std::nullopt;
    }
    auto result = report_older(queue, backup->set, "its transient messages",
                               "the newer backups could not include them");
    result.from = result.to = job_.backup.instant;
    return Choice{Choice::Kind::transient_of_other_backup, messages, std::move(result), backup};
}

QueueResult BestSource::report_older(const QueueName& queue, const BackupSet& backup,
                                     const std::string& what, const std::string& reason) {
    const auto cause = what + " are from backup " + backup.id + ", which is " +
                       span_text(job_.backup.instant - backup.instant) + " older than " +
                       job_.backup.id + ": " + reason;
    losses_.emplace_back(ErrorCode::failed, describe(queue) + ": " + cause,
                         "It lacks the messages that arrived after " + moment_text(backup.instant) +
                             ", and repeats those that were consumed since.");
    return {queue,
            QueueResult::Source::backup,
            backup.instant,
            backup.instant,
            {{backup.instant, job_.backup.instant, cause}}};
}

std::optional<QueueResult> BestSource::result_of(const QueueName& queue) const {
    const auto choice = choices_.find(queue);
    return choice != choices_.end() ? std::optional(choice->second.result) : std::nullopt;
}

SourceName BestSource::name_of(const QueueName& queue) const {
    const auto& chosen = job_.backup;
    const auto found = choices_.find(queue);
    if (found == choices_.end()) {
        return {chosen.id, chosen.instant, chosen.id};
    }
    if (found->second.kind == Choice::Kind::raft_log) {
        return {"as of " + to_text(*job_.request.moment), *job_.request.moment};
    }
    const auto& other = found->second.backup->set;
    if (found->second.kind == Choice::Kind::other_backup) {
        return {other.id, other.instant, other.id};
    }
    return {chosen.id + " and " + other.id, other.instant};
}

BackupQueues& BestSource::files_of(const QueueName& queue) {
    const auto found = choices_.find(queue);
    const bool is_other =
        found != choices_.end() && found->second.kind == Choice::Kind::other_backup;
    return is_other ? found->second.backup->files : job_.files;
}

std::optional<std::uint64_t> BestSource::count(const QueueName& queue) {
    const auto found = choices_.find(queue);
    return found != choices_.end() ? found->second.messages
                                   : job_.files.open(queue)->counts().messages;
}

std::unique_ptr<MessageSource> BestSource::open(const QueueName& queue, const Poll& poll) {
    const auto found = choices_.find(queue);
    if (found == choices_.end() || found->second.kind == Choice::Kind::other_backup) {
        return files_of(queue).open(queue);
    }
    if (found->second.kind == Choice::Kind::raft_log) {
        return replay()->open(queue, poll);
    }
    return std::make_unique<WithOlderTransient>(job_.files.open(queue),
                                                found->second.backup->files.open(queue));
}

}  // namespace hot_backup
