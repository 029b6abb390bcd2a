// Dead letters first: reorders a quorum queue whose deadlines are kept. Its waiting dead letters
// are read last, but only the head of a queue expires.
#pragma once

#include "sidecar/transfer/source/queue_source.hpp"

namespace hot_backup {

class DeadLettersFirst final : public MessageSource {
public:
    // Reads the queue twice. `source` outlives it.
    DeadLettersFirst(QueueSource& source, QueueName queue, Poll poll)
        : source_(source),
          queue_(std::move(queue)),
          poll_(std::move(poll)),
          reader_(source_.open(queue_, poll_)) {}

    std::optional<Message> next() override {
        for (;;) {
            auto message = reader_->next();
            ++number_;
            if (message ? (message->state == MessageState::dead_letter) == is_first_pass_
                        : !is_first_pass_) {
                return message;
            }
            if (!message) {
                reader_ = source_.open(queue_, poll_);
                is_first_pass_ = false;
                number_ = 0;
            }
        }
    }
    std::optional<std::uint64_t> number_in_queue() const override { return number_; }
    WorkDone work_done() const override {
        return is_first_pass_ ? WorkDone() : reader_->work_done();
    }

private:
    QueueSource& source_;
    QueueName queue_;
    Poll poll_;
    std::unique_ptr<MessageSource> reader_;
    bool is_first_pass_ = true;
    std::uint64_t number_ = 0;
};

}  // namespace hot_backup
