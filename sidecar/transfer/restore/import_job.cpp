#include "sidecar/transfer/restore/import_job.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/broker/broker_snapshot.hpp"
#include "sidecar/transfer/amqp/amqp_target.hpp"
#include "sidecar/transfer/messages/message_input.hpp"
#include "sidecar/transfer/messages/message_json.hpp"
#include "sidecar/transfer/messages/polled_input.hpp"
#include "sidecar/transfer/messages/properties_json.hpp"
#include "sidecar/transfer/restore/audit_log.hpp"
#include "sidecar/transfer/restore/earlier_delivery.hpp"
#include "sidecar/transfer/restore/journaled_delivery.hpp"
#include "sidecar/transfer/source/selection.hpp"

#include <deque>
#include <filesystem>
#include <new>
#include <string>

namespace hot_backup {
namespace {

QueueName find_queue_of(TransferTarget& target, const ImportRequest& wanted) {
    if (target.plugin() == nullptr) {
        return find_amqp_queue(target, wanted.queue, wanted.vhost);
    }
    BrokerSnapshot stored(*target.plugin());
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    return choose_queue(snapshot, wanted.queue, QueueHome::node, wanted.vhost);
}

// The plugin bypasses the checks that a publisher's connection makes.
void check_message_size(const Message& message, const MessageSizeLimits& limits) {
    constexpr std::size_t frame_overhead = 20;
    const auto [frame_max, max_size] = limits;
    if (frame_max > 0 && message.properties.size() + frame_overhead > frame_max) {
        throw_properties_too_large(frame_max);
    }
    // A stored form also contains the properties.
    const auto stored = message.stored ? message.stored->bytes.size() : 0;
    if (max_size > 0 && (message.body.size() > max_size || stored > max_size + frame_max)) {
        throw Error(ErrorCode::failed,
                    "the message has " + std::to_string(std::max(message.body.size(), stored)) +
                        " bytes, which exceeds the broker's max_message_size of " +
                        std::to_string(max_size),
                    "Change that message or the broker's limit.");
    }
}

// Changes whenever the file, or a file in the directory, is modified.
std::string input_version_of(const Path& path) {
    std::error_code ignored;
    const auto stamp = [&](const Path& file) {
        return static_cast<std::uint64_t>(
                   std::filesystem::last_write_time(file, ignored).time_since_epoch().count()) +
               std::filesystem::file_size(file, ignored);
    };
    std::uint64_t sum = 0;
    for (const auto& file : std::filesystem::directory_iterator(path, ignored)) {
        sum += file.path().extension() == ".journal" ? 0 : stamp(file.path());
    }
    return std::to_string(sum == 0 ? stamp(path) : sum);
}

// `file` stays empty for a directory, and must outlive the result.
std::unique_ptr<MessageInput> open_import_input(const ImportRequest& request,
                                                std::optional<PolledInput>& file,
                                                const std::function<void()>& poll) {
    if (std::error_code ignored;
        request.file != "-" && std::filesystem::is_directory(request.file, ignored)) {
        return open_dump_directory(request.file);
    }
    file.emplace(request.file, poll);
    return open_json_input([&file] { return file->read(); },
                           request.body_directory
                               ? std::optional<BodyDirectory>(*request.body_directory)
                               : std::nullopt);
}

// Visits a digest of each body, in a file or directory, until `visit` returns false. It also ends
// at invalid input, which the import reports.
void scan_bodies(const ImportRequest& request, const std::function<void()>& poll,
                 const std::function<bool(std::string)>& visit) {
    std::optional<PolledInput> file;
    try {
        const auto input = open_import_input(request, file, poll);
        input->limit_properties({.omits_all = true});
        for (; input->advance(); poll()) {
            if (const auto message = input->read(request.queue, nullptr);
                message && !visit(checksum(message->body).hex())) {
                break;
            }
        }
    } catch (const std::exception&) {
        throw_if_interrupted();
    }
}

std::vector<std::string> first_messages_of(const ImportRequest& request) {
    constexpr std::size_t most = 16;
    std::vector<std::string> digests;
    scan_bodies(
        request, [] {},
        [&](std::string digest) {
            digests.push_back(std::move(digest));
            return digests.size() < most;
        });
    return digests;
}

// Whether the path now has another batch: valid messages, but none of the first ones that were
// sent.
bool is_another_batch(const ImportRequest& request, const Journal& earlier, const QueueName& queue,
                      TransferTarget& target) {
    const auto context = earlier.context().value_or(JournalContext());
    auto sent = context.first_messages;
    if (sent.empty() || context.input_version == input_version_of(request.file)) {
        return false;
    }
    sent.resize(std::min<std::size_t>(sent.size(), earlier.find(queue).sent));
    bool is_new = false;
    scan_bodies(
        request, [&] { target.poll(); },
        [&](const std::string& digest) {
            is_new = !std::ranges::contains(sent, digest);
            return is_new;
        });
    return is_new;
}

Journal open_import_journal(const ImportRequest& request, TransferTarget& target,
                            const QueueName& queue, const WarningSink& warn) {
    std::error_code ignored;
    const auto status = std::filesystem::status(request.file, ignored);
    if (request.file == "-" || !(is_regular_file(status) || is_directory(status))) {
        return {};
    }
    const auto input = std::filesystem::canonical(request.file, ignored);
    if (input.empty()) {
        return {};  // a deleted file, such as /dev/stdin for a here-document
    }
    const auto cluster = target.identity().cluster;
    const auto path = request.scratch /
                      journal_name("import", {cluster, queue.vhost, queue.name, input.string()});
    const RestoreIdentity identity{"", input, cluster, "",
                                   "--from " + std::to_string(request.from)};
    // Another --from overrides the position of the interrupted import.
    if (const auto earlier = try_inspect_journal(path);
        earlier && request.from > 1 && earlier->identity().messages != identity.messages) {
        Journal::claim(path).remove();
    } else if (earlier && is_another_batch(request, *earlier, queue, target)) {
        warn(
            "an earlier import from this path was not completed. The input has other messages now, "
            "so it is imported from the start");
        Journal::claim(path).remove();
    } else if (earlier && earlier->identity().messages != identity.messages) {
        throw Error(
            ErrorCode::usage,
            "an import of this input with " + earlier->identity().messages + " was interrupted",
            "Add that option to resume it, or start over after " + discard_command(path) + ".");
    }
    return open_optional_journal(path, identity, warn);
}

class ImportJob final : MessageSource, DeliveryListener {
public:
    ImportJob(const ImportRequest& request,
              const std::function<std::unique_ptr<TransferTarget>()>& connect,
              ImportListener& listener)
        : wanted_(request),
          listener_(listener),
          input_(open_import_input(request, file_, [this] { poll(); })),
          target_(connect()),
          queue_(find_queue_of(*target_, wanted_)),
          journal_(open_import_journal(request, *target_, queue_, warn_)),
          delivery_(*target_, journal_, queue_, Destination::queue, *this),
          audit_(*target_, queue_, delivery_.transport().type()) {}

    ImportResult run() {
        log_import(*target_, wanted_.file, queue_);
        listener_.started(*target_, queue_);
        input_->limit_properties({delivery_.transport().frame_max()});
        confirmed_ = delivery_.transport().position();
        confirmed_place_ = "message " + std::to_string(wanted_.from + confirmed_ - 1);
        ImportResult result{.queue = queue_, .earlier = confirmed_};
        record_input_version();
        if (journal_.has_entries()) {
            listener_.resuming(journal_.path());
            result.failure = check_earlier_attempts();
        }
        deliver();
        if (wanted_.from > 1 && number_ <= wanted_.from) {
            warn_("nothing to import from message " + std::to_string(wanted_.from) +
                  " on: the input has " + plural(number_ - 1, "message", "messages"));
        }
        result.messages = confirmed_;
        try {
            result.audit = audit_.finish();
        } catch (const Error& error) {
            throw_with_progress(error);
        }
        if (!result.failure) {
            journal_.remove();
        }
        return result;
    }

private:
    // An edited input can resume only if the delivered part is provably the same.
    void record_input_version() {
        if (journal_.path().empty()) {
            return;
        }
        const auto version = input_version_of(wanted_.file);
        const auto& context = journal_.context();
        if (context && context->input_version != version && !delivery_.can_verify_source()) {
            throw Error(
                ErrorCode::failed,
                "the input was modified after an import of it stopped at " + confirmed_place_,
                "To continue after that message, add " + from_option() + ". To start over, run " +
                    discard_command(journal_.path()) + ".");
        }
        journal_.write_context(
            {.input_version = version, .first_messages = first_messages_of(wanted_)});
    }

    std::optional<Error> check_earlier_attempts() {
        const auto& entry = delivery_.entry();
        if (entry.doubtful_end > entry.doubtful_begin) {
            warn_("messages " + std::to_string(wanted_.from + entry.doubtful_begin) + " to " +
                  std::to_string(wanted_.from + entry.doubtful_end - 1) +
                  " may be duplicated: they were in flight when an earlier run was interrupted");
        }
        const auto finding = check_earlier_delivery(
            queue_, {.position = confirmed_, .ahead = delivery_.transport().ahead()},
            target_->look_at_queues({queue_}).at(0), std::nullopt, warn_);
        if (!finding) {
            return std::nullopt;
        }
        return Error(ErrorCode::failed, *finding,
                     "Run " + discard_command(journal_.path()) +
                         ". If they were purged and not consumed, import them from a file that has "
                         "only those messages.");
    }

    void deliver() {
        try {
            delivery_.send(*this, "the input", audit_);
            delivery_.finish();
            journal_.sync();
        } catch (const Error& error) {
            report_notices();
            if (!journal_.has_entries()) {
                journal_.remove();
            }
            throw_with_progress(error);
        }
        report_notices();
    }

    void report_notices() {
        notices_.converted = delivery_.transport().converted();
        notices_.renamed = delivery_.transport().renamed();
        listener_.stopped(notices_);
    }

    void blocked(const std::vector<std::string>& alarms) override { listener_.blocked(alarms); }

    void refused(const std::string& reason) override {
        throw Error(ErrorCode::failed,
                    input_->place(number_) + ": the broker refused it: " + reason,
                    "Change that message or the broker's limit.");
    }

    void adding(const Message& message) override {
        bytes_ += message.size();
        notices_.transient +=
            drops_transient_messages() && !is_persistent(message.properties) ? 1U : 0U;
        places_.push_back(input_->place(number_));
    }

    void added() override {
        ++number_;
        listener_.progress(bytes_, file_ ? file_->work_done() : input_->work_done());
    }

    // Sends a partial batch while the input is slow.
    void poll() override {
        try {
            target_->poll();
            delivery_.transport().await_confirms();
        } catch (const Error&) {
            target_failed_ = true;
            throw;
        }
    }

    std::optional<Message> next() override {
        try {
            while (input_->advance()) {
                if (number_ < wanted_.from) {
                    number_ += is_message() ? 1U : 0U;
                    if (number_ % 1000 == 0) {
                        poll();
                    }
                } else if (auto message = input_->read(queue_.name, &notices_)) {
                    if (number_ - wanted_.from < delivery_.transport().position()) {
                        ++number_;  // of an earlier attempt: added() is not called
                    } else {
                        check_message_size(*message, delivery_.transport().size_limits());
                    }
                    return message;
                }
            }
            return std::nullopt;
        } catch (const Error& error) {
            if (target_failed_) {
                throw;
            }
            reject_input(error);
        } catch (const std::bad_alloc&) {
            reject_input(Error(ErrorCode::failed,
                               "the message is too large for the available memory",
                               "Put large bodies into separate files: see --body-dir."));
        }
    }

    // An invalid message counts too, so that --from can skip it.
    bool is_message() {
        try {
            return input_->read(queue_.name, nullptr).has_value();
        } catch (const Error&) {
            return true;
        }
    }

    // The error is reported once the queue has confirmed all earlier messages.
    [[noreturn]] void reject_input(const Error& error) {
        delivery_.transport().await_confirms();
        if (journal_.path().empty()) {
            delivery_.transport().end();
        }
        throw Error(error, input_->place(number_) + ": " + error.what(), error.hint());
    }

    // Quorum queues and streams store every message. Over AMQP the type is unknown.
    bool drops_transient_messages() const { return !delivery_.transport().type().is_replicated(); }

    void confirmed(std::uint64_t position) override {
        for (; confirmed_ < position; ++confirmed_) {
            confirmed_place_ = std::move(places_.front());
            places_.pop_front();
        }
    }

    // What the queue has for certain, and what it may have.
    std::string progress() const {
        const auto doubtful =
            std::min<std::uint64_t>(delivery_.entry().sent - confirmed_, places_.size());
        const auto last = doubtful == 0 ? std::string() : places_.at(doubtful - 1);
        if (confirmed_ == 0) {
            return doubtful == 0 ? "has none of the messages"
                                 : "may have the messages up to " + last;
        }
        return "has the messages up to " + confirmed_place_ +
               (doubtful == 0 ? "" : ", and may have those up to " + last);
    }

    std::string from_option() const {
        return "--from " + std::to_string(wanted_.from + confirmed_);
    }

    std::string resume_hint(const Error& error) const {
        if (delivery_.entry().sent == 0) {
            return error.hint();
        }
        const auto first = error.code() == ErrorCode::interrupted ? "" : error.hint() + " ";
        if (journal_.path().empty()) {
            return first + "This input has no journal: to resume, import it with " + from_option() +
                   ".";
        }
        // While it skips, the error may be that the input cannot resume.
        return bytes_ == 0 ? error.hint() : first + "The same command resumes the import.";
    }

    [[noreturn]] void throw_with_progress(Error error) const {
        try {
            throw_if_interrupted();  // Ctrl-C also truncates the output of a pipeline
        } catch (const Error& interruption) {
            error = interruption;
        }
        throw Error(error, std::string(error.what()) + "; the queue " + progress(),
                    resume_hint(error));
    }

    const ImportRequest& wanted_;
    ImportListener& listener_;
    WarningSink warn_ = [this](const std::string& text) { listener_.warning(text); };
    std::optional<PolledInput> file_;  // none: the input is a directory
    std::unique_ptr<MessageInput> input_;
    std::unique_ptr<TransferTarget> target_;
    QueueName queue_;
    std::uint64_t number_ = 1;    // of the message that is being read
    bool target_failed_ = false;  // while the input was awaited
    ImportNotices notices_;
    std::uint64_t bytes_ = 0;
    std::uint64_t confirmed_ = 0;     // messages that the queue has
    std::string confirmed_place_;     // of the last one
    std::deque<std::string> places_;  // of messages that are not confirmed
    Journal journal_;
    JournaledDelivery delivery_;
    QueueAudit audit_;
};

}  // namespace

ImportResult import_messages(const ImportRequest& request,
                             const std::function<std::unique_ptr<TransferTarget>()>& connect,
                             ImportListener& listener) {
    return ImportJob(request, connect, listener).run();
}

}  // namespace hot_backup
