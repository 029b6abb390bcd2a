// Message printer: prints the messages that the options of `messages` select, one a line.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/cli/transfer/messages_command.hpp"
#include "sidecar/rabbitmq/message/message_source.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/messages/body_directory.hpp"

namespace hot_backup {

class MessagePrinter {
public:
    // Creates the directory of --body-dir. Both arguments outlive the printer.
    MessagePrinter(const MessagesArguments& wanted, Output& output);

    // Returns how many were printed. `place` is where the queue is: "the backup".
    std::uint64_t print(MessageSource& reader, const QueueName& queue,
                        const std::string& place) const;

private:
    const MessagesArguments& wanted_;
    Output& output_;
    std::optional<BodyDirectory> bodies_;
};

}  // namespace hot_backup
