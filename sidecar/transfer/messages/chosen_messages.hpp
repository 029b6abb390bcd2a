// Chosen messages: reads a queue and returns the messages that a MessageChoice selects.
#pragma once

#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/transfer/messages/filter_caveats.hpp"

#include <chrono>
#include <functional>

namespace hot_backup {

class ChosenMessages final : public MessageSource {
public:
    // `poll` is called regularly while messages are skipped. The reader outlives the object.
    ChosenMessages(MessageSource& reader, const MessageChoice& choice, std::function<void()> poll);

    // Throws like the reader and ContentFilter.
    std::optional<Message> next() override;
    WorkDone work_done() const override { return reader_.work_done(); }
    // The position of the last message that was read, selected or not.
    std::uint64_t number() const { return reader_.number_in_queue().value_or(number_); }
    const FilterCaveats& caveats() const noexcept { return caveats_; }

private:
    MessageSource& reader_;
    std::vector<NumberRange> numbers_;
    ContentFilter filter_;
    MakeMessageTest make_test_;
    FilterCaveats caveats_;
    std::function<void()> poll_;
    std::chrono::steady_clock::time_point next_poll_;
    std::uint64_t number_ = 0;
    std::size_t range_ = 0;  // the first one that does not end before the message
};

}  // namespace hot_backup
