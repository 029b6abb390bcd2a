// Message screen: decodes and tests a queue's messages on the spare cores, ahead of its reader.
//
// It only rules messages out, by the reader's own test. The reader reads every other one itself, so
// matches and errors are the same as without it.
#pragma once

#include "sidecar/base/ordered_work.hpp"
#include "sidecar/base/spare_cores.hpp"
#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

namespace hot_backup {

class MessageScreen {
public:
    // Called by any thread.
    using Decode = std::function<Message(std::string_view stored)>;

    // The contents outlive it.
    MessageScreen(QueueContents& contents, Decode decode, MakeMessageTest make_test,
                  unsigned threads = spare_cores())
        : contents_(contents),
          decode_(std::move(decode)),
          make_test_(std::move(make_test)),
          work_(threads) {}

    // Whether the test rejects this message. Positions must not decrease. Screening starts after a
    // long sequential run, and pauses while many messages match.
    bool rules_out(std::uint64_t position);

private:
    struct Batch {
        std::uint64_t first = 0;
        std::string bytes;
        std::vector<std::size_t> ends;  // in `bytes`
        std::vector<bool> rejected;     // may be shorter than `ends`
        MessageTest test;
    };

    void submit();
    std::optional<std::string_view> read_ahead(std::uint64_t position);
    void test_batch(Batch& batch) const;

    QueueContents& contents_;
    Decode decode_;
    MakeMessageTest make_test_;
    std::uint64_t asked_ = 0;      // the last position queried
    std::uint64_t run_begin_ = 0;  // ahead of the reader while screening is paused
    std::uint64_t submitted_ = 0;  // the position after the last batch
    Batch finished_;
    Batch spare_;
    std::deque<Batch> pending_;
    OrderedWork work_;
};

}  // namespace hot_backup
