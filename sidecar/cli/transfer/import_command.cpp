#include "sidecar/base/random_uuid.hpp"
#include "sidecar/broker/broker_snapshot.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/transfer/line_reader.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/transfer/amqp/amqp_limitations.hpp"
#include "sidecar/transfer/amqp/amqp_target.hpp"
#include "sidecar/transfer/message_json.hpp"

#include <deque>
#include <new>
#include <stdexcept>
#include <string>

namespace hot_backup {
namespace {

QueueName find_queue_of(TransferTarget& target, const MessagesArguments& wanted) {
    if (target.plugin() == nullptr) {
        return find_amqp_queue(target, wanted.queue, wanted.vhost);
    }
    BrokerSnapshot stored(*target.plugin());
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    return choose_queue(snapshot, wanted.queue, QueueHome::node, wanted.vhost);
}

// One run of the command.
class Import {
public:
    Import(const Arguments& arguments, Output& output)
        : wanted_(arguments.messages),
          output_(output),
          target_(connect_to_target(arguments, arguments.transfer.into.empty()
                                                   ? arguments.node
                                                   : arguments.transfer.into)),
          queue_(find_queue_of(*target_, wanted_)),
          delivery_(target_->begin_delivery(random_uuid(), queue_, 0, callbacks())),
          audit_(*target_, queue_, delivery_->type()) {
        if (wanted_.body_directory) {
            bodies_.emplace(*wanted_.body_directory);
        }
    }

    void run() {
        if (target_->plugin() == nullptr) {
            print_limitations(amqp_message_limitations(), output_);
        }
        try {
            deliver_all();
        } catch (const Error& error) {
            if (const auto extent = delivery_->settle()) {
                sent_ = extent->sent;
            }
            warn_of_conversions();
            throw_with_progress(error);
        }
        warn_of_conversions();
        output_.line(plural(confirmed_, "message", "messages") + " into " +
                     printable(describe(queue_)));
        OrderedJson summary{{"node", target_->identity().node},
                            {"vhost", queue_.vhost},
                            {"queue", queue_.name},
                            {"messages", confirmed_}};
        const auto audit = audit_.finish();
        print_audit(queue_, audit, summary, output_);
        output_.summary(summary);
        throw_if_lost(queue_, audit, "import the dropped messages again");
    }

private:
    DeliveryCallbacks callbacks() {
        return {.sending = [this](std::uint64_t end) { sent_ = end; },
                .confirmed = [this](std::uint64_t position) { note_confirmed(position); },
                .blocked =
                    [this](const std::vector<std::string>& alarms) {
                        print_blocked(target_->identity().node, alarms, output_);
                    },
                .refused =
                    [this](const std::string& reason) {
                        throw Error(
                            ErrorCode::failed,
                            "line " + std::to_string(line_) + ": the broker refused it: " + reason,
                            "Change that line or the broker's limit.");
                    }};
    }

    void deliver_all() {
        const auto* hint = "Put large bodies into files of their own: see --body-dir.";
        try {
            deliver_lines();
        } catch (const std::length_error&) {
            refuse_line(Error(ErrorCode::failed, "it is longer than any message", hint));
        } catch (const std::bad_alloc&) {
            refuse_line(Error(ErrorCode::failed, "it is too long for the available memory", hint));
        }
        delivery_->finish();
    }

    void deliver_lines() {
        LineReader lines(wanted_.file, [this] { idle(); });
        for (; const auto line = lines.next(); ++line_) {
            if (auto message = read(*line)) {
                bytes_ += message->size();
                lines_.push_back(line_);
                audit_.add(*message);
                delivery_->add(std::move(*message));
                output_.progress("deliver to " + printable(queue_.name), bytes_, 0);
            }
        }
    }

    // Nobody waits for a message until others have come.
    void idle() {
        target_->poll();
        delivery_->flush();
    }

    std::optional<Message> read(const std::string& line) {
        try {
            return read_message(line, queue_.name, bodies_ ? &*bodies_ : nullptr, &edited_);
        } catch (const Error& error) {
            refuse_line(error);
        }
    }

    // What is wrong with a line is told when the queue has all before it.
    [[noreturn]] void refuse_line(const Error& error) {
        delivery_->finish();
        throw Error(error.code(), "line " + std::to_string(line_) + ": " + error.what(),
                    error.hint());
    }

    void warn_of_conversions() {
        print_renamed(delivery_->renamed(), queue_, output_);
        if (edited_ > 0) {
            output_.warning(plural(edited_, "message was", "messages were") +
                            " edited, and delivered as AMQP 0-9-1 without the stored form");
        }
        if (delivery_->converted() > 0) {
            output_.warning(plural(delivery_->converted(), "message was", "messages were") +
                            " delivered as AMQP 0-9-1, because the node does not accept the "
                            "stored form: what only AMQP 1.0 or MQTT can express is left out");
        }
    }

    void note_confirmed(std::uint64_t position) {
        for (; confirmed_ < position; ++confirmed_) {
            confirmed_line_ = lines_.front();
            lines_.pop_front();
        }
    }

    // What the queue has for certain, and what it may have.
    std::string progress() const {
        const auto doubtful = sent_ - confirmed_;
        const auto last = doubtful == 0 ? std::string() : std::to_string(lines_.at(doubtful - 1));
        if (confirmed_ == 0) {
            return doubtful == 0 ? "has none of the messages"
                                 : "may have the messages up to line " + last;
        }
        return "has the messages up to line " + std::to_string(confirmed_line_) +
               (doubtful == 0 ? "" : ", and may have those up to line " + last);
    }

    [[noreturn]] void throw_with_progress(const Error& error) const {
        throw Error(error.code(), std::string(error.what()) + "; the queue " + progress(),
                    error.hint() + (confirmed_ == 0 ? ""
                                                    : " Leave out what the queue has: `tail -n +" +
                                                          std::to_string(confirmed_line_ + 1) +
                                                          "` gives the lines behind it."));
    }

    const MessagesArguments& wanted_;
    Output& output_;
    std::unique_ptr<TransferTarget> target_;
    QueueName queue_;
    std::optional<BodyDirectory> bodies_;
    std::uint64_t line_ = 1;  // that is being read
    std::uint64_t edited_ = 0;
    std::uint64_t bytes_ = 0;
    std::uint64_t sent_ = 0;            // messages that were handed over
    std::uint64_t confirmed_ = 0;       // messages that the queue has
    std::uint64_t confirmed_line_ = 0;  // of the last one
    std::deque<std::uint64_t> lines_;   // of messages that are not confirmed
    std::unique_ptr<QueueDelivery> delivery_;
    QueueAudit audit_;
};

}  // namespace

ExitCode import_command(const Arguments& arguments, Output& output) {
    Import(arguments, output).run();
    return exit_done;
}

}  // namespace hot_backup
