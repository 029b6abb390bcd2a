// Message spool: reads a queue of a sandbox in any order and any number of times.
//
// Consuming a queue empties it, so each message is also written to a file, which serves repeated
// reads. The queue is consumed only up to the highest requested position.
#pragma once

#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

class MessageSpool {
public:
    // `file` is empty, and open for reading and writing.
    MessageSpool(std::unique_ptr<MessageSource> source, std::unique_ptr<OpenFile> file)
        : source_(std::move(source)), file_(std::move(file)) {}

    // `position` counts from 0. Returns nothing past the last message.
    std::optional<Message> read(std::uint64_t position);

private:
    void append(const Message& message);

    std::unique_ptr<MessageSource> source_;
    std::unique_ptr<OpenFile> file_;
    std::uint64_t size_ = 0;
    std::vector<std::uint64_t> offsets_;  // of each message
};

}  // namespace hot_backup
