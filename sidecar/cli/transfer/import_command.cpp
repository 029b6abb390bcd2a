#include "sidecar/broker/broker_snapshot.hpp"
#include "sidecar/cli/messages_arguments.hpp"
#include "sidecar/cli/transfer/polled_input.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/transfer/amqp/amqp_target.hpp"
#include "sidecar/transfer/messages/message_input.hpp"
#include "sidecar/transfer/messages/properties_json.hpp"
#include "sidecar/transfer/restore/amqp_limitations.hpp"
#include "sidecar/transfer/restore/audit_log.hpp"
#include "sidecar/transfer/restore/journaled_delivery.hpp"

#include <deque>
#include <filesystem>
#include <new>
#include <string>

namespace hot_backup {
namespace {

QueueName find_queue_of(TransferTarget& target, const ImportArguments& wanted) {
    if (target.plugin() == nullptr) {
        return find_amqp_queue(target, wanted.queue, wanted.vhost);
    }
    BrokerSnapshot stored(*target.plugin());
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    return choose_queue(snapshot, wanted.queue, QueueHome::node, wanted.vhost);
}

// One run of the command.
class Import final : MessageSource, DeliveryListener {
public:
    Import(const ImportArguments& arguments, Output& output)
        : wanted_(arguments),
          output_(output),
          input_(open_input()),
          target_(connect_to_target(arguments.target)),
          queue_(find_queue_of(*target_, wanted_)),
          delivery_(*target_, journal_, queue_, Destination::queue, *this),
          audit_(*target_, queue_, delivery_.transport().type()) {}

    void run() {
        log_import(*target_, wanted_.file, queue_);
        if (target_->plugin() == nullptr) {
            print_limitations(amqp_message_limitations(), output_);
        }
        try {
            delivery_.run(*this, "the input", audit_);
        } catch (const Error& error) {
            print_warnings();
            throw_with_progress(error);
        }
        print_warnings();
        if (wanted_.from > 1 && number_ <= wanted_.from) {
            output_.warning("nothing to import from message " + std::to_string(wanted_.from) +
                            " on: the input has " + plural(number_ - 1, "message", "messages"));
        }
        output_.line("imported " + plural(confirmed_, "message", "messages") + " into " +
                     printable(describe(queue_)));
        OrderedJson summary{{"node", target_->identity().node},
                            {"vhost", queue_.vhost},
                            {"queue", queue_.name},
                            {"messages", confirmed_},
                            {"transient", transient_}};
        const auto audit = audit_.finish();
        print_audit(queue_, audit, summary, output_);
        output_.summary(summary);
        throw_if_lost(queue_, audit, "import the dropped messages again");
    }

private:
    void blocked(const std::vector<std::string>& alarms) override {
        print_blocked(target_->identity().node, alarms, output_);
    }

    void refused(const std::string& reason) override {
        throw Error(ErrorCode::failed,
                    input_->place(number_) + ": the broker refused it: " + reason,
                    "Change that message or the broker's limit.");
    }

    std::unique_ptr<MessageInput> open_input() {
        if (std::error_code ignored;
            wanted_.file != "-" && std::filesystem::is_directory(wanted_.file, ignored)) {
            return open_dump_directory(wanted_.file);
        }
        const auto file = std::make_shared<PolledInput>(wanted_.file, [this] { poll(); });
        return open_json_input([file] { return file->read(); },
                               wanted_.body_directory
                                   ? std::optional<BodyDirectory>(*wanted_.body_directory)
                                   : std::nullopt);
    }

    void adding(const Message& message) override {
        bytes_ += message.size();
        transient_ += drops_transient_messages() && !is_persistent(message.properties) ? 1U : 0U;
        places_.push_back(input_->place(number_));
    }

    void added() override {
        ++number_;
        output_.progress("deliver to " + printable(queue_.name), bytes_, 0);
    }

    // Sends a partial batch while the input is slow.
    void poll() override {
        try {
            target_->poll();
            delivery_.transport().flush();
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
                } else if (auto message = input_->read(queue_.name, &edited_)) {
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
        delivery_.transport().finish();
        throw Error(error.code(), input_->place(number_) + ": " + error.what(), error.hint());
    }

    // Quorum queues and streams store every message. Over AMQP the type is unknown.
    bool drops_transient_messages() const { return !delivery_.transport().type().is_replicated(); }

    void print_warnings() {
        if (transient_ > 0) {
            output_.warning(
                plural(transient_, "message is", "messages are") +
                " transient: a classic queue loses transient messages when the broker restarts, "
                "and backups omit them by default. "
                "To make a message persistent, set \"delivery_mode\": 2 in its \"properties\"");
        }
        print_renamed(delivery_.transport().renamed(), queue_, output_);
        if (edited_ > 0) {
            output_.warning(plural(edited_, "message was", "messages were") +
                            " edited, and delivered as AMQP 0-9-1 without the stored form");
        }
        if (delivery_.transport().converted() > 0) {
            output_.warning(
                plural(delivery_.transport().converted(), "message was", "messages were") +
                " delivered as AMQP 0-9-1, because the node does not accept the "
                "stored form: fields that only AMQP 1.0 or MQTT has are lost");
        }
    }

    void confirmed(std::uint64_t position) override {
        for (; confirmed_ < position; ++confirmed_) {
            confirmed_place_ = std::move(places_.front());
            places_.pop_front();
        }
    }

    // What the queue has for certain, and what it may have.
    std::string progress() const {
        const auto doubtful = delivery_.entry().sent - confirmed_;
        const auto last = doubtful == 0 ? std::string() : places_.at(doubtful - 1);
        if (confirmed_ == 0) {
            return doubtful == 0 ? "has none of the messages"
                                 : "may have the messages up to " + last;
        }
        return "has the messages up to " + confirmed_place_ +
               (doubtful == 0 ? "" : ", and may have those up to " + last);
    }

    [[noreturn]] void throw_with_progress(const Error& error) const {
        const auto resume = " To resume, import the same input with --from " +
                            std::to_string(wanted_.from + confirmed_) + ".";
        throw Error(error.code(), std::string(error.what()) + "; the queue " + progress(),
                    error.hint() + (confirmed_ == 0 ? "" : resume));
    }

    const ImportArguments& wanted_;
    Output& output_;
    std::unique_ptr<MessageInput> input_;
    std::unique_ptr<TransferTarget> target_;
    QueueName queue_;
    std::uint64_t number_ = 1;    // of the message that is being read
    bool target_failed_ = false;  // while the input was awaited
    std::uint64_t transient_ = 0;
    std::uint64_t edited_ = 0;
    std::uint64_t bytes_ = 0;
    std::uint64_t confirmed_ = 0;     // messages that the queue has
    std::string confirmed_place_;     // of the last one
    std::deque<std::string> places_;  // of messages that are not confirmed
    Journal journal_;
    JournaledDelivery delivery_;
    QueueAudit audit_;
};

}  // namespace

ExitCode import_command(const ImportArguments& arguments, Output& output) {
    Import(arguments, output).run();
    return exit_done;
}

}  // namespace hot_backup
