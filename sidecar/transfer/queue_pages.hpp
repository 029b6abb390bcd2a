// Pages of a queue in a sandbox, in any order and any number of times.
//
// Reading a queue empties it. So each message goes into a file on its way, and what was read before
// comes from there. The queue is read no further than somebody has looked.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/storage/file_system.hpp"

#include <functional>

namespace hot_backup {

struct PageWish {
    std::uint64_t from = 1;  // the number of a message
    std::uint64_t count = 20;
    std::string text = {};  // as in MessageChoice
};

class QueuePages {
public:
    using Source = std::function<std::optional<Message>()>;

    // `file` is empty, and open for reading and writing.
    QueuePages(Source source, std::unique_ptr<OpenFile> file)
        : source_(std::move(source)), file_(std::move(file)) {}

    // `messages`, with the beginnings of their bodies, and `next`: where to go on, or null behind
    // the last one. A search ends early when `goes_on`, which is asked after each message, says no.
    OrderedJson page(const PageWish& wish, const std::function<bool()>& goes_on);

private:
    // Reads the queue up to the message. False: it has fewer.
    bool reach(std::uint64_t number, const std::function<bool()>& goes_on);
    // Moves the offset behind it.
    Message read(std::uint64_t& offset);

    Source source_;
    std::unique_ptr<OpenFile> file_;
    std::uint64_t size_ = 0;
    std::uint64_t messages_ = 0;
    std::vector<std::uint64_t> offsets_;  // of the first message of each hundred
    bool ended_ = false;
};

}  // namespace hot_backup
