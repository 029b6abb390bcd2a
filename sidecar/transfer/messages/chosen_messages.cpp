#include "sidecar/transfer/messages/chosen_messages.hpp"

namespace hot_backup {

ChosenMessages::ChosenMessages(MessageSource& reader, const MessageChoice& choice,
                               std::function<void()> poll)
    : reader_(reader),
      numbers_(choice.numbers),
      filter_(choice),
      make_test_(message_tests(choice)),
      poll_(std::move(poll)) {}

std::optional<Message> ChosenMessages::next() {
    for (;;) {
        while (range_ < numbers_.size() && numbers_[range_].last <= number_) {
            ++range_;
        }
        if (!numbers_.empty() && range_ == numbers_.size()) {
            return std::nullopt;
        }
        if (!numbers_.empty() && number_ + 1 < numbers_[range_].first) {
            number_ += reader_.skip(numbers_[range_].first - number_ - 1);
        }
        const auto skipped = make_test_ ? reader_.skip_rejected(make_test_) : 0;
        number_ += skipped;
        if (skipped == 0) {
            auto message = reader_.next();
            if (!message) {
                return std::nullopt;
            }
            ++number_;
            if ((numbers_.empty() || numbers_[range_].first <= number_) &&
                caveats_.record(filter_.test(*message), number_)) {
                return message;
            }
        }
        // By time, because decoding a message takes anything from nanoseconds to a second.
        if (const auto time = std::chrono::steady_clock::now(); time >= next_poll_) {
            next_poll_ = time + std::chrono::milliseconds(20);
            poll_();
        }
    }
}

}  // namespace hot_backup
