// Message matcher: checks the messages that a booted broker serves against those of a queue's
// files.
//
// Ready messages must come in the order of the files. Unacknowledged and delayed ones must come,
// but anywhere, since a boot requeues them. Waiting dead letters must not come. Memory: a digest
// for each unacknowledged or delayed message, and nothing for a ready one.
#pragma once

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/rabbitmq/message/message.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>

namespace hot_backup {

// The first message at which files and broker differ. Each side is null, or has its `number` (from
// 1), and the `bytes` and `digest` of its body. Where the bodies are equal, each also has
// `properties`, a digest of those with exchange and routing key.
struct MessageMismatch {
    Json expected;
    Json found;
};

class MessageMatcher {
public:
    using ReadMessage = std::function<Message(std::uint64_t position)>;

    // `read` gives the `count` messages of the files, in the order of QueueContents. With
    // `with_properties`, exchange, routing key and properties count too, for messages that the
    // broker serves without a conversion.
    MessageMatcher(ReadMessage read, std::uint64_t count, bool with_properties);

    // Checks the broker's next message. Returns whether all have matched so far.
    bool accept(const Message& message);
    // Call after the broker's last message. `open_end` allows trailing messages on either side.
    std::optional<MessageMismatch> finish(bool open_end) const;

private:
    struct Fingerprint {
        std::uint64_t position = 0;
        std::uint64_t bytes = 0;
        Digest body;
        std::optional<Digest> properties;
    };
    using DigestBytes = decltype(Digest::bytes);
    using Key = std::pair<DigestBytes, std::optional<DigestBytes>>;

    static Fingerprint fingerprint(const Message& message, std::uint64_t position,
                                   bool with_properties);
    static Key key_of(const Fingerprint& message);
    Fingerprint expect(const Message& message, std::uint64_t position) const;
    void load_ready(std::uint64_t position);
    bool take(const Key& key);

    ReadMessage read_;
    bool with_properties_;
    std::uint64_t ready_end_;
    std::optional<Fingerprint> next_ready_;
    std::multimap<Key, std::uint64_t> requeued_;  // positions of those that have not come yet
    std::uint64_t served_ = 0;
    std::optional<Fingerprint> unexpected_;
};

}  // namespace hot_backup
