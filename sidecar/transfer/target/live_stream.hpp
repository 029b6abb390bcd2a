// Live stream: reads the offsets of a target's stream, and writes its tracking.
// docs/internals/protocol.md, `stream_info` and `store_tracking`.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"
#include "sidecar/transfer/target/chunk_builder.hpp"

#include <map>
#include <span>

namespace hot_backup {

erlang::Term tracking_terms(std::span<const TrackingEntry> entries);

// All functions throw Error failed if the stream is gone or has no leader.
class LiveStream {
public:
    using Values = std::map<std::string, std::uint64_t>;
    struct Info {
        std::uint64_t first_offset = 0;
        std::uint64_t next_offset = 0;
        std::size_t filter_size = 0;
    };
    struct Tail : Info {
        Values notes;
        std::optional<std::uint64_t> last_message;  // its offset
    };

    // `target` outlives it.
    LiveStream(Broker& target, QueueName stream) : target_(target), stream_(std::move(stream)) {}

    Info info();
    Tail tail();
    // For each count N, the offset of the message that is followed by N messages, if it exists.
    std::vector<std::optional<std::uint64_t>> offsets_from_end(
        std::span<const std::uint64_t> counts);

    // Stores the entries whose names the stream does not track. Returns its values for the others.
    Values store_absent(std::span<const TrackingEntry> entries);
    // Stores the entries that differ, in order, then skips the offsets below `until`.
    void update(std::span<const TrackingEntry> entries, std::uint64_t until);

private:
    erlang::Map call(const std::string& operation,
                     std::vector<std::pair<std::string_view, erlang::Term>> arguments = {});
    erlang::Map info_from_end(std::span<const std::uint64_t> counts);

    Broker& target_;
    QueueName stream_;
};

}  // namespace hot_backup
