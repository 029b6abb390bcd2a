#include "sidecar/transfer/restore/wanted_messages.hpp"

#include "sidecar/transfer/source/dead_letters_first.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::unique_ptr<MessageSource> open_in_delivery_order(QueueSource& source,
                                                      const PlannedQueue& queue,
                                                      const ReadingRules& rules, const Poll& poll) {
    if (rules.keep_deadlines && queue.settings.at_least_once && rules.choice.numbers.empty() &&
        source.kind() == QueueSource::Kind::files) {
        return std::make_unique<DeadLettersFirst>(source, queue.move.from, poll);
    }
    return source.open(queue.move.from, poll);
}

}  // namespace

WantedMessages::WantedMessages(QueueSource& source, const PlannedQueue& queue,
                               const ReadingRules& rules, const Poll& poll)
    : reader_(open_in_delivery_order(source, queue, rules, poll)),
      chosen_(*reader_, rules.choice, poll),
      skipped_(queue.skipped),
      poll_(poll) {
    if ((rules.only_missing || queue.only_missing) && !skipped_) {
        missing_.emplace(chosen_, read_live_messages(queue, source, rules), poll);
    }
}

std::optional<Message> WantedMessages::next() {
    constexpr std::uint64_t messages_between_polls = 1000;
    if (missing_) {
        return missing_->next();
    }
    while (auto message = chosen_.next()) {
        if (!is_skipped(++number_)) {
            return message;
        }
        if (++left_out_ % messages_between_polls == 0) {
            poll_();
        }
    }
    return std::nullopt;
}

bool WantedMessages::is_skipped(std::uint64_t number) {
    if (!skipped_) {
        return false;
    }
    const auto& ranges = skipped_->numbers;
    while (range_ < ranges.size() && ranges[range_].last < number) {
        ++range_;
    }
    return range_ < ranges.size() && ranges[range_].first <= number;
}

std::optional<PresentCounts> WantedMessages::present() const {
    if (missing_) {
        return missing_->present();
    }
    if (left_out_ == 0) {
        return std::nullopt;
    }
    const auto restored = std::min(left_out_, skipped_->restored_earlier);
    return PresentCounts{.messages = left_out_ - restored, .restored_earlier = restored};
}

LiveMessages read_live_messages(const PlannedQueue& queue, const QueueSource& source,
                                const ReadingRules& rules) {
    return read_live_messages(*rules.target.plugin(), queue.move, queue.type,
                              rules.rabbitmq_version, rules.choice.match_by,
                              source.kind() == QueueSource::Kind::sandbox);
}

}  // namespace hot_backup
