// Compressed batches: finds stream messages that no AMQP consumer receives. A stream protocol
// client may write several messages as one compressed batch, which RabbitMQ stores unchanged. Up to
// 3.13 such a batch closes an AMQP consumer's channel; later releases skip it silently.
// Uncompressed batches are delivered message by message.
#pragma once

#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <optional>

namespace hot_backup {

struct CompressedBatches {
    std::uint64_t messages = 0;
    std::uint64_t first_offset = 0;
};

// What there is of them in the files of the stream in this directory; nothing when there is none.
// Reads all segments. The stream may be in use; what is written meanwhile is not looked at.
std::optional<CompressedBatches> find_compressed_batches(const Path& stream);

}  // namespace hot_backup
