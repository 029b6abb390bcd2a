// Message input: the sources that `import` reads, one message at a time.
#pragma once

#include "sidecar/base/work_done.hpp"
#include "sidecar/rabbitmq/message/message.hpp"
#include "sidecar/transfer/messages/body_directory.hpp"
#include "sidecar/transfer/messages/json_splitter.hpp"
#include "sidecar/transfer/messages/message_json.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace hot_backup {

class MessageInput {
public:
    virtual ~MessageInput() = default;

    // Moves to the next entry; false at the end. Error failed: the input cannot be read further.
    virtual bool advance() = 0;
    // The current entry, as read_message() returns it. After an error the input can still advance.
    virtual std::optional<Message> read(const std::string& queue, InputChanges* changes) = 0;
    // Where the current entry or the error is: "line 4", "message 2 (line 17)" or "msg-0003".
    // `number`: its number among the messages.
    virtual std::string place(std::uint64_t number) const = 0;
    // Lets read() reject huge headers without parsing all of them.
    void limit_properties(PropertyLimit limit) noexcept { limit_ = limit; }
    // The progress, if the input knows its message count.
    virtual WorkDone work_done() const { return {}; }

protected:
    PropertyLimit limit() const noexcept { return limit_; }

private:
    PropertyLimit limit_;
};

// JSON objects, or arrays of them. `bodies`: the directory of {"$file": NAME}.
std::unique_ptr<MessageInput> open_json_input(JsonSplitter::Source source,
                                              std::optional<BodyDirectory> bodies);

// The files that rabbitmq-dump-queue writes, in numerical order: msg-0000 is a body, and with -full
// msg-0000-headers+properties.json has the rest. Or those of `rabtap --saveto`. Error failed: there
// are none, or one is missing.
std::unique_ptr<MessageInput> open_dump_directory(const Path& directory);

}  // namespace hot_backup
